package io.herald.multijvm.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** The directory for the data and logs of a test run's nodes, under {@code target/nodes}. */
public final class WorkDirectory {
  private WorkDirectory() {}

  /** A new empty directory for data. */
  public static Path create() throws IOException {
    return Files.createTempDirectory(base(), "data-");
  }

  /** A new file for a node's output; kept after the run. */
  public static Path newLog(String program) throws IOException {
    return Files.createTempFile(base(), program + "-", ".log");
  }

  public static void delete(Path directory) throws IOException {
    List<Path> deepestFirst;
    try (Stream<Path> paths = Files.walk(directory)) {
      deepestFirst = paths.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path path : deepestFirst) {
      Files.deleteIfExists(path);
    }
  }

  /** This module's Maven build directory, which {@code clean} deletes. */
  static Path target() {
    return Path.of("target").toAbsolutePath();
  }

  /** The directory itself, which is created if necessary. */
  public static Path base() throws IOException {
    return Files.createDirectories(target().resolve("nodes"));
  }
}
