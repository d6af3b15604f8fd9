package io.herald.multijvm.integrations;

import java.nio.file.Files;
import java.nio.file.Path;

/** Locates the servers that Maven installs for the pipe tests. */
final class LogServers {
  private LogServers() {}

  /** A directory in the target of {@code log-servers}. */
  static Path path(String name) {
    Path path = Path.of("log-servers", "target", name).toAbsolutePath();
    if (!Files.isDirectory(path)) {
      throw new AssertionError("./mvnw -Pall -pl multi-jvm-tests/log-servers verify makes " + path);
    }
    return path;
  }
}
