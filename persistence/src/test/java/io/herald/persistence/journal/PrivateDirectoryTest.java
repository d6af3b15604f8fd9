package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PrivateDirectoryTest {
  @TempDir private Path root;

  private static String modeOf(Path directory) throws Exception {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(directory));
  }

  @Test
  void aNewDirectoryIsOwnerOnly() throws Exception {
    PrivateDirectory.create(root.resolve("above/new"));
    assertThat(modeOf(root.resolve("above/new"))).isEqualTo("rwx------");
    assertThat(modeOf(root.resolve("above"))).startsWith("rwxr");
  }

  @ParameterizedTest
  @CsvSource({
    "rwxr-xr-x, rwx------",
    "rwx--x--x, rwx------",
    "rwxr-x---, rwxr-x---",
    "rwx------, rwx------"
  })
  void aWorldReadableDirectoryIsRestricted(String before, String after) throws Exception {
    Path old = Files.createDirectory(root.resolve("old"));
    Files.setPosixFilePermissions(old, PosixFilePermissions.fromString(before));
    PrivateDirectory.create(old);
    assertThat(modeOf(old)).isEqualTo(after);
  }
}
