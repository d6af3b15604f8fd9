package io.herald.common.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class FileSupportTest {
  @Test
  @EnabledOnOs(OS.LINUX)
  void anUnsupportedOperationIsNamedWithItsPathAndARemedy() {
    assertThatThrownBy(() -> FileSupport.syncDirectory(Path.of("/proc")))
        .hasMessageContainingAll("cannot fsync the directory /proc", "use a local disk");
  }

  @Test
  void otherFailuresAreUnchanged(@TempDir Path directory) throws IOException {
    Path file = Files.createFile(directory.resolve("file"));
    assertThatThrownBy(() -> FileSupport.link(file, file))
        .isInstanceOf(FileAlreadyExistsException.class);
    var full = new IOException("No space left on device");
    assertThat(FileSupport.explained("fsync", file, full)).isSameAs(full);
  }
}
