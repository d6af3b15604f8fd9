package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SiteIdFileTest {
  @TempDir private Path data;

  @Test
  void theIdSurvivesARestart() {
    assertThat(SiteIdFile.of(data)).isEqualTo(SiteIdFile.of(data));
  }

  @Test
  void anUnreadableIdIsNotReplaced() throws IOException {
    Files.createDirectory(data.resolve(SiteIdFile.FILE));

    assertThatThrownBy(() -> SiteIdFile.of(data)).hasMessageContaining("cannot read " + data);
  }
}
