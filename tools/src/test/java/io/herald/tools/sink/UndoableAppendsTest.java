package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UndoableAppendsTest {
  @Test
  void aFailedWriteNeverRemovesTheLinesOfAnotherPipe(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("log");
    try (FileChannel channel = FileChannel.open(file, CREATE, APPEND)) {
      UndoableAppends appends = new UndoableAppends(channel);
      appends.write("own\n".getBytes(UTF_8));
      appends.keep();
      Files.writeString(file, "before\n", APPEND);
      appends.undo();
      appends.write("ha".getBytes(UTF_8));
      appends.write('l');
      appends.undo();
      assertThat(file).content().isEqualTo("own\nbefore\n");

      appends.write("unsynced\n".getBytes(UTF_8));
      Files.writeString(file, "during\n", APPEND);
      assertThatIOException().isThrownBy(appends::undo);
      assertThat(file).content().isEqualTo("own\nbefore\nunsynced\nduring\n");
    }
  }
}
