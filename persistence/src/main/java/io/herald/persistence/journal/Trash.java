package io.herald.persistence.journal;

import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the directories of a persistence ID atomically, even if the process crashes: it writes an
 * intent file, moves the directories to the trash, removes the intent file and empties the trash.
 * An ID without snapshots has only one directory, so moving it is enough. That needs no space, so
 * it also works on a full disk.
 *
 * @param unfinished maps each name whose removal has failed to its trash entry, which the retry
 *     cleans up; thread-safe
 * @param leftovers temporary entries that could not be deleted; thread-safe
 */
record Trash(
    Storage storage, DataDirectory data, Map<String, Path> unfinished, Set<Path> leftovers) {
  static final String INTENT = "purge";
  private static final Logger log = LoggerFactory.getLogger(Trash.class);

  /** Finishes the purges that a crash interrupted and empties the trash. */
  void empty() throws IOException {
    // A later purge skips the directories that an interrupted one has removed without an fsync.
    storage.syncDirectory(data.journal());
    storage.syncDirectory(data.snapshots());
    for (Path entry : FileStatus.list(data.trash())) {
      Path intent = entry.resolve(INTENT);
      if (FileStatus.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)
          && FileStatus.isRegularFile(intent, LinkOption.NOFOLLOW_LINKS)) {
        String name = FileFormat.readString(intent);
        // The intent file names the log to purge. Ignore the file if it is incomplete, because
        // then no directory has been moved yet. Also ignore it if the name is a path, which could
        // lead outside the data directory.
        if (name.matches("(?!\\.+\n)[^/\\s\0]+\n")) {
          log.info("Finishing an interrupted deletion: {}", name.strip());
          move(entry, name.strip());
        }
      }
      storage.deleteTree(entry);
    }
  }

  /**
   * Deletes a temporary entry. If that fails, the next {@link #remove} tries again, because the
   * entry may have hard links that would keep the removed files on disk.
   */
  void discard(Path temporary) {
    try {
      storage.deleteTree(temporary);
    } catch (IOException e) {
      log.debug("Cannot delete {} yet", temporary, e);
      leftovers.add(temporary);
    }
  }

  /**
   * Durably removes the directories with this name. Their space is free on return.
   *
   * @param isReplaced whether a copy from another replica follows
   */
  void remove(String name, boolean isReplaced) throws IOException {
    List.copyOf(leftovers).stream().filter(leftovers::remove).forEach(this::discard);
    Path earlier = unfinished.get(name);
    if (earlier != null) { // what it has removed may not be durable
      for (Path directory : List.of(earlier, data.trash(), data.journal(), data.snapshots())) {
        if (FileStatus.exists(directory)) {
          storage.syncDirectory(directory);
        }
      }
      storage.deleteTree(earlier);
    }
    Path entry = data.trash().resolve(RandomName.of(""));
    unfinished.put(name, entry);
    if (isReplaced) {
      removeEventsFirst(name, entry);
    } else {
      remove(name, entry);
    }
    unfinished.remove(name);
  }

  /**
   * After a crash, a replica notices that events are missing, but not that a snapshot is. It would
   * then delete the events that the snapshot covers.
   */
  private void removeEventsFirst(String name, Path entry) throws IOException {
    for (Path parent : List.of(data.journal(), data.snapshots())) {
      if (FileStatus.exists(parent.resolve(name))) {
        removeDirectory(parent.resolve(name), entry);
      }
    }
  }

  private void removeDirectory(Path directory, Path entry) throws IOException {
    storage.move(directory, entry);
    storage.syncDirectory(data.trash());
    storage.syncDirectory(directory.getParent());
    storage.deleteTree(entry);
  }

  private void remove(String name, Path entry) throws IOException {
    Path journal = data.journal().resolve(name);
    Path snapshots = data.snapshots().resolve(name);
    if (!FileStatus.exists(journal) && !FileStatus.exists(snapshots)) {
      return;
    }
    boolean hasAllEvents =
        FileStatus.exists(journal) && !FileStatus.exists(journal.resolve(DeletionMark.FILE));
    if (hasAllEvents && FileStatus.exists(snapshots)) {
      // The log has all its events, so it does not need its snapshots. Delete them first. One
      // atomic rename then removes the log, which needs no new file and works on a full disk.
      storage.deleteTree(snapshots);
      storage.syncDirectory(data.snapshots());
    }
    if (!FileStatus.exists(snapshots)) {
      removeDirectory(journal, entry);
      return;
    }
    try {
      writeIntent(entry, name);
      move(entry, name);
    } catch (IOException e) {
      undo(entry, name, e);
      throw e;
    }
    storage.deleteTree(entry);
  }

  private void writeIntent(Path entry, String name) throws IOException {
    storage.createDirectory(entry);
    try (Storage.File file = storage.create(entry.resolve(INTENT))) {
      file.writeFully(ByteBuffer.wrap((name + "\n").getBytes(StandardCharsets.US_ASCII)), 0);
      file.force();
    }
    storage.syncDirectory(entry);
    storage.syncDirectory(data.trash());
  }

  /**
   * Rolls back a failed purge: deletes the file that announces it, and moves the directories back.
   * Otherwise the next startup would complete the purge and delete data written in the meantime.
   */
  private void undo(Path entry, String name, IOException cause) {
    try {
      storage.delete(entry.resolve(INTENT));
      storage.syncDirectory(entry);
      moveIfPresent(entry.resolve("journal"), data.journal().resolve(name));
      moveIfPresent(entry.resolve("snapshots"), data.snapshots().resolve(name));
      storage.syncDirectory(data.journal());
      storage.syncDirectory(data.snapshots());
      storage.deleteTree(entry);
    } catch (IOException e) {
      cause.addSuppressed(e);
    }
  }

  private void move(Path entry, String name) throws IOException {
    moveIfPresent(data.journal().resolve(name), entry.resolve("journal"));
    moveIfPresent(data.snapshots().resolve(name), entry.resolve("snapshots"));
    storage.syncDirectory(data.journal());
    storage.syncDirectory(data.snapshots());
    // Durably delete the record of this purge. A new log may now reuse the name, and the next
    // startup must not purge that log.
    Files.delete(entry.resolve(INTENT));
    storage.syncDirectory(entry);
  }

  private void moveIfPresent(Path from, Path to) throws IOException {
    if (FileStatus.exists(from)) {
      storage.move(from, to);
    }
  }
}
