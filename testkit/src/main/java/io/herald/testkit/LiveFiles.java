package io.herald.testkit;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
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

  /** The files under a directory that contain an ASCII text. */
  public static List<Path> containing(Path directory, String text) {
    return below(directory).filter(file -> content(file).contains(text)).toList();
  }

  private static String content(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1);
    } catch (NoSuchFileException gone) {
      return "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The size of a file; 0 if it is gone. */
  public static long bytes(Path file) {
    return file.toFile().length();
  }
}
