package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.backup.Index.Entry;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.journal.PinnedLog;
import io.herald.persistence.journal.RecordFollower.Stored;
import io.herald.persistence.journal.RestoredStore;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Creates a data directory from a backup file, or brings one to a point of a {@link Destination} by
 * fetching only what it lacks. No node can start on it until it is complete. Blocking and not
 * thread-safe; every IOException has a message for the operator.
 */
public final class Restore implements AutoCloseable {
  private final RestoredStore store;
  private final String site;
  private final Set<String> topics;
  private final Map<String, Piece> applied = new HashMap<>(); // the last piece of each log
  private final Map<String, String> damage = new TreeMap<>();
  private final PointSink sink = new Writer();
  private PointReader reader; // null for a file
  private String standbyName; // null unless it follows or promotes a destination
  private RestoredArchive archive; // null if evicted segments stay in the directory
  private Point point; // null unless the directory is exactly at a point

  private Restore(Path directory, String site, boolean updates, Set<String> topics)
      throws IOException {
    this.store = RestoredStore.open(directory, Point.namePrefix(site), updates);
    this.site = site;
    this.topics = topics;
  }

  /**
   * Restores a backup file. On failure, the directory is left empty. If the process is killed, the
   * restore can be repeated.
   *
   * @param directory created if it does not exist
   * @param topics empty for all
   */
  public static PointCheck.Result run(
      InputStream backup, Path directory, Set<String> topics, Progress progress)
      throws IOException {
    return run(new BackupStream(backup), directory, topics, null, progress);
  }

  /**
   * Like the other {@code run}, for a backup that has a name.
   *
   * @param archive null if there is none. It gets the evicted segments, for which the file is read
   *     twice. A {@link FileCopy} lacks those, so the archive must have them: they are verified, or
   *     fetched if topics are selected
   */
  public static PointCheck.Result run(
      Path backup, Path directory, Set<String> topics, RestoredArchive archive, Progress progress)
      throws IOException {
    try (FileChannel file = FileChannel.open(backup)) {
      BackupStream stream = BackupStream.of(file);
      if (archive != null && !stream.isFileCopy()) {
        var check = new PointCheck(false);
        archive.useOwner(stream.read(check, progress).name());
        archive.expect(check.manifests());
        stream = BackupStream.of(file);
      }
      return run(stream, directory, topics, archive, progress);
    }
  }

  private static PointCheck.Result run(
      BackupStream stream,
      Path directory,
      Set<String> topics,
      RestoredArchive archive,
      Progress progress)
      throws IOException {
    try (var restore = new Restore(directory, stream.site(), false, topics)) {
      restore.archive = archive;
      try {
        restore.store.allow(stream.format());
        for (String id : restore.store.ids()) {
          restore.store.delete(id);
        }
        restore.point = stream.read(restore.sink, progress);
        if (archive != null && stream.isFileCopy()) {
          restore.readOmitted(progress);
        }
        return restore.complete();
      } catch (IOException | RuntimeException failure) {
        restore.store.erase();
        throw failure;
      }
    }
  }

  /** Reads the segments that the point leaves in the archive. */
  private void readOmitted(Progress progress) throws IOException {
    List<ListedSegment> omitted = check().omitted(point);
    long total = omitted.stream().mapToLong(ListedSegment::bytes).sum();
    long done = 0;
    var copy = new FileCopy(topics.isEmpty() ? new PointCheck(false) : sink, progress);
    for (ListedSegment segment : omitted) {
      try (LogSource records = archive.records(segment)) {
        copy.add(segment, records);
        if (!records.damage().isEmpty()) {
          damage.put(segment.id(), records.damage());
        }
      }
      done += segment.bytes();
      progress.advanced(done, total);
    }
  }

  /**
   * Starts or resumes a restore from a destination.
   *
   * @param updates whether to accept a complete restore of that site that no node has used
   * @throws io.herald.persistence.journal.DataDirectoryException if another process is using the
   *     directory
   */
  public static Restore open(
      Destination destination, Path directory, Set<String> topics, boolean updates)
      throws IOException {
    String site = destination.site();
    var restore = new Restore(directory, site, updates, topics);
    restore.reader = new PointReader(destination);
    restore.standbyName = updates ? destination.location() : null;
    return restore;
  }

  /** Puts evicted segments into an archive instead of the directory. Call it before any move. */
  public void evictTo(RestoredArchive target) {
    archive = target;
  }

  private boolean isWanted(String id) {
    return topics.isEmpty() || topics.contains(LogKind.topicOf(id));
  }

  /** The point that the directory is at; empty before the first one, or after a failure. */
  public Optional<Point> point() {
    return Optional.ofNullable(point);
  }

  /** Brings the directory to a point. After a failure, it can be called again. */
  public void moveTo(PointKey target, Progress progress) throws IOException {
    reader.moveTo(target);
    if (!reader.point().site().equals(site)) {
      throw new BackupException(
          BackupException.Kind.OTHER_SITE,
          "the backup now has site %s instead of %s; restore that into a new directory"
              .formatted(reader.point().site(), site));
    }
    store.allow(reader.index().format());
    point = null;
    Map<String, List<Entry>> logs = reader.index().logs();
    for (String id : store.ids()) {
      if (!logs.containsKey(id) || !isWanted(id)) {
        sink.deleted(id);
      }
    }
    applied.keySet().retainAll(logs.keySet());
    if (archive != null) {
      fetch(logs.keySet().stream().filter(LogKind.MANIFEST::has).toList(), progress);
      // A standby deletes objects as it advances, so a single restore must not share its owner.
      Point at = reader.point();
      archive.useOwner(standbyName == null ? at.name() : at.site() + " in " + standbyName);
      archive.moveTo(reader, store, this::fetch, sink, progress);
    }
    fetch(logs.keySet().stream().filter(id -> !archived().containsKey(id)).toList(), progress);
    store.sync();
    damage.clear();
    damage.putAll(reader.index().damage());
    damage.keySet().removeIf(id -> !isWanted(id));
    point = reader.point();
  }

  private void fetch(List<String> ids, Progress progress) throws IOException {
    Map<String, List<Entry>> logs = reader.index().logs();
    List<Entry> lacking = new ArrayList<>();
    ids.stream().filter(this::isWanted).forEach(id -> lacking.addAll(lacking(id, logs.get(id))));
    var unused = reader.read(lacking, sink, progress);
  }

  /** The objects of the segments that are in the archive instead of the directory. */
  private Map<String, ArchivedCopy> archived() {
    return archive == null ? Map.of() : archive.copies();
  }

  /** The entries after the last one that the directory ends with; all if there is none. */
  private List<Entry> lacking(String id, List<Entry> entries) {
    // A repaired log has the same end as the damaged one, so only the piece tells them apart.
    boolean wasDamaged = damage.containsKey(id);
    for (int count = entries.size(); count > 0; count--) {
      Piece piece = entries.get(count - 1).piece();
      boolean isThere =
          piece.equals(applied.get(id))
              || (!wasDamaged
                  && store.endsWith(id, piece.end().highest(), piece.end().fingerprint()));
      if (isThere && (count == entries.size() || store.canAppend(id))) {
        return entries.subList(count, entries.size());
      }
    }
    return entries;
  }

  /** Lets a node start on the directory, which must be at a point. */
  public PointCheck.Result complete() throws IOException {
    if (archive != null && reader != null) {
      archive.forgetListing();
      archive.moveTo(reader, store, this::fetch, sink, (bytes, total) -> {});
    }
    PointCheck check = check();
    Set<String> restored = store.ids();
    for (var manifest : check.manifests().entrySet()) {
      leaveArchive(manifest.getKey(), manifest.getValue(), restored);
    }
    for (String id : damage.keySet()) {
      if (damage.get(id).equals(PinnedLog.MISSING_END)) {
        store.markEndMissing(id);
      }
    }
    store.confirmClock(point.endedMillis());
    store.complete(point.name() + (archive == null ? "" : archive.fingerprint()), damage.keySet());
    return check.result(point);
  }

  private PointCheck check() throws IOException {
    var check = new PointCheck(false);
    check.add(store.ids(), damage);
    check.add(archived().keySet(), Map.of());
    for (String id : store.ids()) {
      if (LogKind.MANIFEST.has(id) || LogKind.TOPIC.has(id)) {
        check.replay(id, store.read(id));
      }
    }
    return check;
  }

  /**
   * Records where the segments are now, because the original site may delete its archived objects.
   * One that the backup lacks keeps referring to its object, which may still exist.
   */
  private void leaveArchive(String id, ManifestState manifest, Set<String> restored)
      throws IOException {
    for (Segment segment : manifest.segments()) {
      String log = PartitionId.of(id).segmentPersistenceId(segment.number());
      boolean isLocal = restored.contains(log) && !damage.containsKey(log);
      if (segment.isArchived() && (isLocal || archived().containsKey(log))) {
        var local = new ArchivedCopy(0, 0, 0, false, 0, segment.archived().loss());
        ArchivedCopy copy = archived().getOrDefault(log, local);
        var event = new ManifestEvent.SegmentArchived(segment.number(), segment.baseOffset(), copy);
        RecordSerializer serializer = StoredState.SERIALIZER;
        store.allow(DataFormat.OLDEST_WRITTEN);
        ByteBuffer payload = ByteBuffer.wrap(serializer.toBinary(event));
        store.append(id, serializer.identifier(), new Stored(serializer.manifest(event), payload));
      }
    }
  }

  @Override
  public void close() {
    store.close();
  }

  private final class Writer implements PointSink {
    @Override
    public void piece(Piece piece, ByteBuffer blocks) throws IOException {
      String id = piece.id();
      if (LogKind.of(id).isEmpty()) {
        throw new LaterFormatException("the backup has an unknown kind of log: " + id);
      } else if (!isWanted(id)) {
        return;
      }
      forget(id);
      write(piece, blocks);
      if (piece.isDamaged()) {
        damage.put(id, piece.damage());
      }
      applied.put(id, piece);
      if (piece.isCompressible()) {
        store.compress(id);
      }
      if (archive != null && !damage.containsKey(id) && archive.archiveIfComplete(store, piece)) {
        deleted(id);
      }
    }

    private void forget(String id) {
      applied.remove(id);
      if (archive != null) {
        archive.changed(id);
      }
    }

    private void write(Piece piece, ByteBuffer blocks) throws IOException {
      if (piece.after() == 0) {
        damage.remove(piece.id());
        store.replace(piece.id(), piece.deletedTo(), piece.hasSnapshot(), blocks);
      } else {
        store.append(piece.id(), blocks);
      }
    }

    @Override
    public void deleted(String id) throws IOException {
      forget(id);
      damage.remove(id);
      store.delete(id);
    }
  }
}
