package io.herald.persistence.journal;

import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** Creates and lists the per-ID directories under {@code journal} and {@code snapshots}. */
final class LogDirectories {
  private static final String TEMPORARY = "~new~";

  private LogDirectories() {}

  /** Creates a log's directory. If its name is abbreviated, adds a file with the full ID. */
  static void create(Storage storage, Path directory, String persistenceId) throws IOException {
    if (!EscapedName.isAbbreviated(directory.getFileName().toString())) {
      // Do not create missing parent directories. If they are gone, the stored messages are
      // gone too, and the write must fail.
      if (!FileStatus.isDirectory(directory)) {
        storage.createDirectory(directory);
      }
      return;
    }
    // Rename the directory only when it is complete, so that it always has its ID file.
    Path temporary = directory.resolveSibling(RandomName.of(TEMPORARY));
    storage.createDirectory(temporary);
    try (Storage.File file = storage.create(temporary.resolve(EscapedName.ID_FILE))) {
      writeId(file, persistenceId);
    }
    storage.move(temporary, directory);
  }

  private static void writeId(Storage.File file, String persistenceId) throws IOException {
    byte[] id = EscapedName.escape(persistenceId).getBytes(StandardCharsets.US_ASCII);
    file.writeFully(ByteBuffer.wrap(id), 0);
  }

  /** Fsyncs the file with the full ID, which only a directory with an abbreviated name has. */
  static void syncId(Storage storage, Path directory, String persistenceId) throws IOException {
    if (EscapedName.isAbbreviated(directory.getFileName().toString())) {
      try (Storage.File file = storage.open(directory.resolve(EscapedName.ID_FILE))) {
        writeId(file, persistenceId); // rewritten, because an earlier fsync may have failed
        file.force();
      }
      storage.syncDirectory(directory);
    }
  }

  /**
   * Tracks which entries of a parent directory are durable, so that one fsync covers all entries
   * created before it. Each new entry increments a version. Thread-safe.
   */
  static final class Parent {
    private final AtomicLong version = new AtomicLong(1); // so the first sync always fsyncs
    private final AtomicLong durableVersion = new AtomicLong();

    /** Call this after creating an entry. Returns the first version that includes the entry. */
    long changed() {
      return version.incrementAndGet();
    }

    long version() {
      return version.get();
    }

    /** Fsyncs the directory, unless the entries of the wanted version are already durable. */
    void sync(long wanted, Storage storage, Path path) throws IOException {
      if (durableVersion.get() < wanted) {
        long covered = version.get();
        storage.syncDirectory(path);
        durableVersion.accumulateAndGet(covered, Math::max);
      }
    }
  }

  static List<String> persistenceIds(Path parent) throws IOException {
    var found = new ArrayList<String>();
    for (Path directory : FileStatus.list(parent)) {
      if (!directory.getFileName().toString().startsWith(TEMPORARY)) {
        EscapedName.persistenceIdOf(directory).ifPresent(found::add);
      }
    }
    return found;
  }
}
