package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.config.Durability;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RestoreMarkTest {
  @TempDir private Path data;

  @Test
  void onlyOneShortLineIsAPoint() throws IOException {
    assertThat(RestoreMark.point(data)).isEmpty();
    RestoreMark.write(data, "p".repeat(100));
    assertThat(RestoreMark.point(data)).contains("p".repeat(100));
    for (String other : List.of("", " ", "p".repeat(101), "p\nq", "\0\0")) {
      assertThatIllegalArgumentException().isThrownBy(() -> RestoreMark.write(data, other));
      Files.writeString(data.resolve(RestoreMark.FILE), other);
      assertThat(RestoreMark.point(data)).isEmpty();
    }
  }

  @Test
  void aStandaloneStoreForgetsThePointButNotTheTime() throws Exception {
    DataDirectory.open(data).close();
    RestoreMark.write(data, "p");
    Files.setLastModifiedTime(data.resolve(RestoreMark.FILE), FileTime.fromMillis(5000));
    try (var open = RawStore.withoutForce(RawStore.settings(data, Durability.PROCESS))) {
      assertThat(RestoreMark.point(open.store().dataDirectory().path())).isEmpty();
      assertThat(RestoreMark.millis(data)).isEqualTo(5000);
    }
  }
}
