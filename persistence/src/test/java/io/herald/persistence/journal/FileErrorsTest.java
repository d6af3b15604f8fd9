package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.api.parallel.Resources;

@Isolated("changes what belongs to the whole JVM")
class FileErrorsTest {
  @Test
  void aFileInPlaceOfADirectoryIsReported(@TempDir Path directory) throws IOException {
    Path file = Files.createFile(directory.resolve("data"));
    Throwable failure = catchThrowable(() -> Files.createDirectories(file));
    assertThat(FileErrors.describe(failure)).isEqualTo(file + " is not a directory");
  }

  /** Java reports the user name as "?" if a container has no name for the user. */
  @Test
  @EnabledOnOs(OS.LINUX)
  @ResourceLock(Resources.SYSTEM_PROPERTIES)
  void aUserWithoutANameIsShownByNumericId() {
    String name = System.getProperty("user.name");
    String words = FileErrors.describe(new AccessDeniedException("/data/lock"));
    assertThat(words).isEqualTo("/data/lock: permission denied for user " + name);
    System.setProperty("user.name", "?");
    try { // here the user ID has a name
      assertThat(FileErrors.describe(new AccessDeniedException("/data/lock"))).isEqualTo(words);
    } finally {
      System.setProperty("user.name", name);
    }
  }
}
