package io.herald.persistence.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.protocol.file.FileStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;

/** Distinguishes the stores of independent nodes that share an archive. */
public final class StoreId {
  private static final String FILE = "archive-owner";

  private StoreId() {}

  /**
   * The ID of an independent node. It is the random content of {@code DIR/archive-owner}, which is
   * created if necessary and is not part of a backup.
   *
   * @throws UncheckedIOException if the file cannot be used
   */
  public static String ofNode(Path dataDirectory) {
    Path file = dataDirectory.resolve(FILE);
    try {
      if (!FileStatus.exists(file) || Files.size(file) == 0) {
        PrivateDirectory.replace(file, (UUID.randomUUID() + "\n").getBytes(UTF_8));
        PrivateDirectory.sync(dataDirectory);
      }
      return Files.readString(file).strip();
    } catch (IOException failure) {
      throw new UncheckedIOException(
          "cannot use " + file + ": " + FileErrors.describe(failure), failure);
    }
  }
}
