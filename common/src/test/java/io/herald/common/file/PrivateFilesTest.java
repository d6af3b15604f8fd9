package io.herald.common.file;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PrivateFilesTest {
  @TempDir private Path directory;

  @Test
  void onlyADirectoryWithTheSetgidBitSharesWithItsGroup() throws IOException {
    Files.setAttribute(directory, "unix:mode", 0755);
    assertThat(create("a/b/file")).isEqualTo("rw-------");
    assertThat(permissions(directory.resolve("a"))).isEqualTo("rwx------");

    Files.setAttribute(directory, "unix:mode", 02755);
    Path plain = Files.createFile(directory.resolve("plain")); // shows what the umask allows
    assertThat(create("shared")).isEqualTo(permissions(plain).substring(0, 6) + "---");
  }

  @Test
  void aTemporaryDirectoryThatAllUsersShareIsAvoided() throws IOException {
    Path ofJvm = Files.createDirectory(directory.resolve("tmp"));
    Files.setAttribute(ofJvm, "unix:mode", 0700);
    assertThat(PrivateFiles.temporaryDirectory(ofJvm, directory)).isEqualTo(ofJvm);

    Files.setAttribute(ofJvm, "unix:mode", 01777);
    assertThat(PrivateFiles.temporaryDirectory(ofJvm, directory))
        .isEqualTo(directory.resolve(".cache/herald/tmp"))
        .isDirectory();
    assertThat(PrivateFiles.temporaryDirectory(ofJvm, directory.resolve("no home")))
        .isEqualTo(Path.of("").toAbsolutePath());
  }

  private String create(String name) throws IOException {
    Path file = directory.resolve(name);
    PrivateFiles.createDirectories(file.getParent());
    PrivateFiles.open(file, CREATE, WRITE).close();
    return permissions(file);
  }

  private static String permissions(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }
}
