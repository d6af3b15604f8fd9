package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.format.LaterFormatException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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
}
