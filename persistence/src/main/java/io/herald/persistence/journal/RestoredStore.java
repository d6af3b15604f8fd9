package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.format.DataFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A data directory into which a backup is being restored. No node can start on it until {@link
 * #complete}. It keeps no record of its progress: when it is opened again, it reads where each log
 * ends. Blocking and not thread-safe.
 */
public final class RestoredStore implements AutoCloseable {
  /** The directory that exists at the mount point of an otherwise empty disk. */
  private static final String LOST_FOUND = "lost+found";

  private static final Storage DISK = new Storage.Disk();

  private final DataDirectory data;
  private final Map<String, RestoredLog> logs = new TreeMap<>();
  private final Set<String> unsynced = new TreeSet<>();
  private DataFormat allowed = DataFormat.V4;

  private RestoredStore(DataDirectory data) {
    this.data = data;
  }

  /**
   * Opens a directory that is new, empty, or left by an interrupted restore of the same site.
   *
   * @param site how the IDs of the site's points start
   * @param updates whether to accept a complete restore of that site that no node has used
   * @throws IOException with a message for the operator if the directory has other contents
   * @throws DataDirectoryException if another process is using it
   */
  public static RestoredStore open(Path directory, String site, boolean updates)
      throws IOException {
    checkUnused(directory, site, updates); // before creating a lock file in it
    var store = new RestoredStore(DataDirectory.openToRestore(directory));
    try {
      checkUnused(directory, site, updates); // another restore may have completed meanwhile
      store.begin(site);
      return store;
    } catch (IOException | RuntimeException failure) {
      store.close();
      throw failure;
    }
  }

  /** Whether a restore has begun in a directory, and has not completed. */
  public static boolean isIncomplete(Path directory) throws IOException {
    return FileStatus.exists(directory.resolve(DataDirectory.RESTORING));
  }

  private static void checkUnused(Path directory, String site, boolean updates) throws IOException {
    Set<String> names =
        FileStatus.listIfExists(directory).stream()
            .map(file -> file.getFileName().toString())
            .collect(Collectors.toSet());
    Path mark = directory.resolve(DataDirectory.RESTORING);
    if (names.contains(DataDirectory.RESTORING) && !site.startsWith(siteIn(mark))) {
      throw new IOException(
          directory
              + " has a restore of another site: check the backup's location, or use a new directory");
    }
    boolean isUpdatable =
        updates
            && !names.contains("raft")
            && RestoreMark.point(directory).filter(id -> id.startsWith(site)).isPresent();
    if (!isUpdatable
        && !names.contains(DataDirectory.RESTORING)
        && !Set.of(LOST_FOUND, DataDirectory.FORMAT_FILE, DataDirectory.LOCK).containsAll(names)) {
      throw new IOException(
          directory + " is not empty: specify a new directory or move its contents elsewhere");
    }
  }

  private static String siteIn(Path mark) throws IOException {
    try {
      return Files.readString(mark, StandardCharsets.ISO_8859_1).replace("\0", "");
    } catch (NoSuchFileException justCompleted) {
      return "";
    }
  }

  private void begin(String site) throws IOException {
    Files.writeString(mark(), site, StandardOpenOption.CREATE); // never empties an existing one
    FileSupport.syncDirectory(mark());
    DISK.syncDirectory(data.path());
    Set<String> clean = CleanMark.read(data.cleanMark()).clean();
    Files.deleteIfExists(data.cleanMark());
    Files.deleteIfExists(data.path().resolve(RestoreMark.FILE));
    DISK.syncDirectory(data.path());
    data.allow(allowed, DISK);
    PrivateDirectory.create(data.journal());
    PrivateDirectory.create(data.snapshots());
    for (String id : LogDirectories.persistenceIds(data.journal())) {
      RestoredLog.open(data, id, clean.contains(id)).ifPresent(log -> logs.put(id, log));
      if (!clean.contains(id)) {
        unsynced.add(id);
      }
    }
    deleteIncomplete();
  }

  private void deleteIncomplete() throws IOException {
    LogDirectories.persistenceIds(data.snapshots()).stream()
        .filter(LogMarker::isUsedBy) // its end was missing
        .forEach(logs::remove);
    Set<String> kept = logs.keySet().stream().map(EscapedName::of).collect(Collectors.toSet());
    for (Path parent : List.of(data.journal(), data.snapshots())) {
      for (Path directory : FileStatus.list(parent)) {
        if (!kept.contains(directory.getFileName().toString())) {
          DISK.deleteTree(directory);
        }
      }
    }
  }

  private Path mark() {
    return data.path().resolve(DataDirectory.RESTORING);
  }

  /** Durably lets the directory contain records of this format. Call it before adding any. */
  public void allow(DataFormat format) throws IOException {
    if (!allowed.isAtLeast(format)) {
      data.allow(format, DISK);
      allowed = format;
    }
  }

  /** The persistence IDs of the logs. */
  public Set<String> ids() {
    return Set.copyOf(logs.keySet());
  }

  /** Whether a log ends with this event. */
  public boolean endsWith(String persistenceId, long sequenceNr, long fingerprint) {
    RestoredLog log = logs.get(persistenceId);
    return log != null && log.endsWith(sequenceNr, fingerprint);
  }

  /** Whether a log can be extended, which a compressed one cannot. */
  public boolean canAppend(String persistenceId) {
    return logs.containsKey(persistenceId) && !logs.get(persistenceId).isCompressed();
  }

  /**
   * Replaces a log.
   *
   * @param deletedTo the highest sequence number before the first event
   * @param hasSnapshot whether the first record is a snapshot
   * @param blocks see {@link RecordBlocks}
   */
  public void replace(String persistenceId, long deletedTo, boolean hasSnapshot, ByteBuffer blocks)
      throws IOException {
    delete(persistenceId);
    var records = new RecordBlocks.Reader(blocks);
    if (blocks.hasRemaining() || deletedTo > 0) {
      RestoredLog log = RestoredLog.create(data, persistenceId, deletedTo);
      logs.put(persistenceId, log);
      try {
        if (hasSnapshot && records.next()) {
          log.writeSnapshot(records.header(), records.body());
        }
        log.append(records);
      } catch (IOException failure) {
        delete(persistenceId);
        throw failure;
      }
    }
  }

  /** Adds events to a log. After a failure, such as a full disk, the log is as it was or absent. */
  public void append(String persistenceId, ByteBuffer blocks) throws IOException {
    if (!logs.containsKey(persistenceId)) { // all of its earlier events were unreadable
      replace(persistenceId, 0, false, blocks);
    } else if (blocks.hasRemaining()) {
      unsynced.add(persistenceId);
      RestoredLog log = logs.get(persistenceId);
      Optional<RestoredLog.End> before = log.end().filter(any -> !log.isCompressed());
      try {
        log.append(new RecordBlocks.Reader(blocks));
      } catch (IOException failure) {
        if (before.isEmpty() || !truncates(log, before.get())) {
          delete(persistenceId);
        }
        throw failure;
      }
    }
  }

  private static boolean truncates(RestoredLog log, RestoredLog.End end) {
    try {
      log.truncate(end);
      return true;
    } catch (IOException failure) {
      return false;
    }
  }

  /** Adds an event that is not from the backup. Equal arguments give equal records. */
  public void append(String persistenceId, int serializerId, RecordFollower.Stored event)
      throws IOException {
    unsynced.add(persistenceId);
    logs.get(persistenceId).append(serializerId, event);
  }

  /** Makes a node treat the end of a segment as missing, as the original node does. */
  public void markEndMissing(String persistenceId) throws IOException {
    long next = logs.containsKey(persistenceId) ? logs.get(persistenceId).highest() + 1 : 1;
    Path marker = LogMarker.path(data, persistenceId, next);
    LogDirectories.create(DISK, marker.getParent(), persistenceId);
    DISK.create(marker).close();
    LogDirectories.syncId(DISK, marker.getParent(), persistenceId);
    DISK.syncDirectory(marker.getParent());
  }

  /** Compresses a log that has all of its events, if that saves space. */
  public void compress(String persistenceId) throws IOException {
    if (canAppend(persistenceId)) {
      unsynced.add(persistenceId);
      logs.get(persistenceId).compress();
    }
  }

  /**
   * Writes a log as a {@link LogBundle}, to a file that is deleted with the log. Equal records give
   * equal bytes.
   */
  public Path bundle(String persistenceId) throws IOException {
    unsynced.add(persistenceId); // a sync deletes the file if the log stays
    return logs.get(persistenceId).bundle();
  }

  public void delete(String persistenceId) throws IOException {
    unsynced.add(persistenceId);
    if (logs.containsKey(persistenceId)) {
      logs.remove(persistenceId).delete();
    }
  }

  /** The snapshot of a log, if it has one, and the events after it. */
  public List<RecordFollower.Stored> read(String persistenceId) throws IOException {
    try (var log = new OfflineLog(data.path(), persistenceId)) {
      List<RecordFollower.Stored> all = new ArrayList<>(log.snapshot().stream().toList());
      for (RecordFollower.Stored event = log.next(); event != null; event = log.next()) {
        all.add(event);
      }
      return all;
    }
  }

  /** Makes the changes so far durable, which leaves less for {@link #complete} to do. */
  public void sync() throws IOException {
    for (String id : unsynced) {
      if (logs.containsKey(id)) {
        logs.get(id).sync();
      }
    }
    unsynced.clear();
    DISK.syncDirectory(data.journal());
    DISK.syncDirectory(data.snapshots());
  }

  /**
   * Makes the directory usable by a node.
   *
   * @param point for the {@link RestoreMark}; it must start with the site
   * @param damaged the logs that lack records, which the next restore must not trust
   */
  public void complete(String point, Set<String> damaged) throws IOException {
    sync();
    Map<String, Long> highest = new HashMap<>();
    logs.forEach((id, log) -> highest.put(id, log.highest()));
    Set<String> clean = new TreeSet<>(logs.keySet());
    clean.removeAll(damaged);
    new CleanMark(clean, highest).write(DISK, data.cleanMark());
    RestoreMark.write(data.path(), point);
    Files.delete(mark());
    DISK.syncDirectory(data.path());
  }

  /** Lets the node trust its clock at once, if it agrees with this time of the original site. */
  public void confirmClock(long originalMillis) {
    NodeClock.saveIfConfirmedBy(originalMillis, data.path().resolve(DataDirectory.CLOCK));
  }

  /** Deletes all that the restore has written. */
  public void erase() throws IOException {
    data.erase();
    for (String name :
        List.of(RestoreMark.FILE, RestoreMark.FILE + ".tmp", "clean.tmp", DataDirectory.CLOCK)) {
      Files.deleteIfExists(data.path().resolve(name));
    }
    // Delete these files last and in this order, so that a crash leaves the directory either
    // empty or marked as an incomplete restore.
    for (Path last : List.of(mark(), data.path().resolve(DataDirectory.LOCK), data.formatFile())) {
      DISK.syncDirectory(data.path());
      Files.deleteIfExists(last);
    }
  }

  @Override
  public void close() {
    data.close();
  }
}
