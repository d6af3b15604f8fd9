package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.format.LaterFormatException;
import io.herald.tools.sink.LockProbe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PositionsTest {
  @ParameterizedTest
  @ValueSource(strings = {"herald-format 2\n?", "{\"formatVersion\":2}\n"})
  void aFileOfALaterReleaseIsRefusedAndKept(String text, @TempDir Path directory)
      throws IOException {
    Path file = Files.writeString(directory.resolve("positions"), text);
    try (var positions = new FilesInput.Positions(file)) {
      assertThatThrownBy(positions::read).isInstanceOf(LaterFormatException.class);
    }
    assertThat(file).content().isEqualTo(text);
  }

  @Test
  @Tag("long")
  void aSecondPipeInTheProcessDoesNotReleaseTheLock(@TempDir Path directory) throws Exception {
    Path file = directory.resolve("positions");
    try (var first = new FilesInput.Positions(file)) {
      assertThat(first.areNew()).isTrue();
      assertThatThrownBy(() -> new FilesInput.Positions(file)).hasMessageContaining("another pipe");
      assertThat(LockProbe.isLocked(directory.resolve("positions.lock"))).isTrue();
    }
  }
}
