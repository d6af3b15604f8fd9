package io.herald.testkit;

import java.io.File;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * Lists the files of a running store. {@code Files.walk} would throw if a file were deleted or
 * renamed concurrently.
 */
public final class LiveFiles {
  private LiveFiles() {}

  /** All files under a directory, excluding directories. */
  public static Stream<Path> below(Path directory) {
    File[] entries = directory.toFile().listFiles();
    return Stream.of(entries == null ? new File[0] : entries)
        .flatMap(entry -> entry.isFile() ? Stream.of(entry.toPath()) : below(entry.toPath()));
  }

  /** The size of a file; 0 if it is gone. */
  public static long bytes(Path file) {
    return file.toFile().length();
  }
}
