package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Creates and lists the directories of persistence ids below {@code journal} or {@code snapshots}.
 */
final class LogDirectories {
  private static final String TEMPORARY = "~new~";

  private LogDirectories() {}

  /** Creates the directory of a persistence id; for a long id together with its id file. */
  static void create(Storage storage, Path directory, String persistenceId) throws IOException {
    if (!EscapedName.isAbbreviated(directory.getFileName().toString())) {
      // Does not create the parents: if they are missing, so are the messages, and the write must
      // fail.
      if (!Files.isDirectory(directory)) {
        Files.createDirectory(directory);
      }
      return;
    }
    // A directory under its final name always has its id file: it is renamed when complete.
    Path temporary = Files.createTempDirectory(directory.getParent(), TEMPORARY);
    try (Storage.File file = storage.create(temporary.resolve(EscapedName.ID_FILE))) {
      writeId(file, persistenceId);
    }
    Files.move(temporary, directory, StandardCopyOption.ATOMIC_MOVE);
  }

  private static void writeId(Storage.File file, String persistenceId) throws IOException {
    byte[] id = EscapedName.escape(persistenceId).getBytes(StandardCharsets.US_ASCII);
    file.writeFully(ByteBuffer.wrap(id), 0);
  }

  /** Makes the directory of a persistence id durable, but not its files. */
  static void makeDurable(Storage storage, Path directory, String persistenceId)
      throws IOException {
    if (EscapedName.isAbbreviated(directory.getFileName().toString())) {
      try (Storage.File file = storage.open(directory.resolve(EscapedName.ID_FILE))) {
        writeId(file, persistenceId); // an earlier fsync may have failed
        file.force();
      }
      storage.syncDirectory(directory);
    }
    storage.syncDirectory(directory.getParent());
  }

  /** All persistence ids that have a directory here. */
  static List<String> persistenceIds(Path parent) throws IOException {
    var found = new ArrayList<String>();
    try (Stream<Path> directories = Files.list(parent)) {
      for (Path directory : (Iterable<Path>) directories::iterator) {
        if (!directory.getFileName().toString().startsWith(TEMPORARY)) {
          EscapedName.persistenceIdOf(directory).ifPresent(found::add);
        }
      }
    }
    return found;
  }
}
