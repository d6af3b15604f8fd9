package io.herald.persistence.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.config.ArchiveSettings;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.archive.OfflineArchive;
import io.herald.persistence.archive.Workers;
import io.herald.persistence.backup.Index.Entry;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.journal.RestoredStore;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/**
 * The archive to which a {@link Restore} moves the segments that its point marks as evicted.
 * Blocking and not thread-safe.
 *
 * <p>An object's key and content follow from the backup alone. Several restores can therefore write
 * it at the same time, and a listing tells a restarted one what is done. No node has the owner of
 * these objects, so none deletes them: a restored node copies them, like those of any former owner.
 */
public final class RestoredArchive implements AutoCloseable {
  /** Evicted segments are fetched in batches of this size, which bounds the disk use. */
  private static final long BATCH_BYTES = 128 << 20;

  private final OfflineArchive verifier;
  private final Bucket bucket;
  private final Map<String, List<ListedSegment>> manifests = new HashMap<>();
  private final Map<String, ArchivedCopy> copies = new TreeMap<>(); // by the segment's ID
  private final Map<String, ListedSegment> expected = new HashMap<>(); // only for a file
  private Map<String, Long> objects; // the owner's, with their sizes; null until listed
  private long owner;

  /** Brings some logs of the directory to the point. */
  interface Fetch {
    void logs(List<String> ids, Progress progress) throws IOException;
  }

  private RestoredArchive(ArchiveSettings settings) {
    this.verifier = new OfflineArchive(settings);
    this.bucket = Destination.open(settings).bucket();
  }

  /** Opens a bucket, or a directory, which is created if its parent exists. */
  public static RestoredArchive open(ArchiveSettings settings) throws IOException {
    if (settings.directory().isPresent()) {
      OfflineArchive.initialize(settings.directory().get());
    }
    return new RestoredArchive(settings);
  }

  /** The number of segments that are in the archive instead of the directory. */
  public int segments() {
    return copies.size();
  }

  /** Where their objects are. */
  public String location() {
    return bucket.location() + "/" + prefix();
  }

  private String prefix() {
    return HexFormat.of().toHexDigits(owner) + "/";
  }

  Map<String, ArchivedCopy> copies() {
    return copies;
  }

  /**
   * Tells apart directories whose manifests refer to different objects; empty if there are none.
   */
  String fingerprint() {
    var all = new StringBuilder();
    copies.forEach((id, it) -> all.append(List.of(id, it.owner(), it.attempt(), it.bytes())));
    long hash = UUID.nameUUIDFromBytes(all.toString().getBytes(UTF_8)).getMostSignificantBits();
    return copies.isEmpty() ? "" : "+archive-" + HexFormat.of().toHexDigits(hash);
  }

  /** Chooses the owner. Restores with the same name share their objects. */
  void useOwner(String name) {
    long next = ObjectKeys.owner("restore of " + name, 0);
    objects = next == owner ? objects : null;
    owner = next;
  }

  /** Makes the next move list the objects again, because another restore may have deleted some. */
  void forgetListing() {
    objects = null;
  }

  private Map<String, Long> objects() throws IOException {
    if (objects == null) {
      Map<String, Long> listed = new HashMap<>();
      bucket.list(prefix()).forEach(object -> listed.put(object.key(), object.bytes()));
      objects = listed;
    }
    return objects;
  }

  /** The records of a segment whose object is in this archive already. */
  LogSource records(ListedSegment segment) {
    return new ArchivedSource(Optional.of(verifier::records), segment);
  }

  /** Called when a log of the directory changes. */
  void changed(String id) {
    manifests.remove(id);
  }

  /** A segment with an accepted loss stays on the disk, because an object must be intact. */
  private static boolean isToMove(ListedSegment segment) {
    return segment.archived().isEvicted() && !segment.hasAcceptedLoss();
  }

  /** Prepares for the pieces of a file, which has its manifests after its sealed segments. */
  void expect(Map<String, ManifestState> all) {
    all.forEach(
        (id, manifest) ->
            ListedSegment.all(id, manifest).stream()
                .filter(RestoredArchive::isToMove)
                .forEach(segment -> expected.put(segment.id(), segment)));
  }

  /** Archives the segment of a file that this piece completes, if any, and returns if it has. */
  boolean archiveIfComplete(RestoredStore store, Piece piece) throws IOException {
    ListedSegment segment = expected.get(piece.id());
    if (segment == null || segment.seal() != piece.end().seal() || piece.end().highest() == 0) {
      return false;
    }
    archive(store, segment, segment.seal());
    return true;
  }

  /**
   * Archives the evicted segments of a point, and deletes the objects that only earlier points
   * need. The directory must have the point's manifests.
   *
   * @param sink deletes the logs that have been archived
   */
  void moveTo(PointReader reader, RestoredStore store, Fetch fetch, PointSink sink, Progress shown)
      throws IOException {
    Map<String, List<Entry>> logs = reader.index().logs();
    Set<String> local = store.ids();
    Set<String> needed = new HashSet<>();
    List<ListedSegment> lacking = new ArrayList<>();
    copies.clear();
    for (ListedSegment segment : listed(store, local)) {
      List<Entry> entries = logs.getOrDefault(segment.id(), List.of());
      long attempt = attempt(entries);
      needed.add(key(segment, attempt)); // a restore that is ahead may have archived it
      if (attempt == 0 || !isToMove(segment) || entries.stream().anyMatch(this::isDamaged)) {
        continue;
      } else if (!objects().containsKey(key(segment, attempt))) {
        lacking.add(segment);
        continue;
      }
      archive(store, segment, attempt);
      if (local.contains(segment.id())) {
        sink.deleted(segment.id());
      }
    }
    archiveAll(lacking, logs, store, fetch, sink, shown);
    deleteAllBut(needed, reader.number());
  }

  private void archiveAll(
      List<ListedSegment> lacking,
      Map<String, List<Entry>> logs,
      RestoredStore store,
      Fetch fetch,
      PointSink sink,
      Progress shown)
      throws IOException {
    long total = lacking.stream().mapToLong(each -> bytes(logs.get(each.id()))).sum();
    for (long done = 0; !lacking.isEmpty(); ) {
      List<ListedSegment> batch = firstBatch(lacking);
      long before = done;
      List<String> ids = batch.stream().map(ListedSegment::id).toList();
      fetch.logs(ids, (bytes, ofBatch) -> shown.advanced(before + bytes, total));
      for (ListedSegment segment : batch) {
        archive(store, segment, attempt(logs.get(segment.id())));
        sink.deleted(segment.id());
        done += bytes(logs.get(segment.id()));
      }
      batch.clear();
    }
  }

  private boolean isDamaged(Entry entry) {
    return entry.piece().isDamaged();
  }

  private List<ListedSegment> listed(RestoredStore store, Set<String> ids) throws IOException {
    List<ListedSegment> all = new ArrayList<>();
    for (String id : ids.stream().filter(LogKind.MANIFEST::has).sorted().toList()) {
      if (!manifests.containsKey(id)) {
        var check = new PointCheck(false);
        check.replay(id, store.read(id));
        ManifestState state = check.manifests().getOrDefault(id, ManifestState.EMPTY);
        manifests.put(id, ListedSegment.all(id, state));
      }
      all.addAll(manifests.get(id));
    }
    return all;
  }

  private static long bytes(List<Entry> entries) {
    return entries.stream().mapToLong(Entry::bytes).sum();
  }

  private static List<ListedSegment> firstBatch(List<ListedSegment> all) {
    int count = 0;
    for (long bytes = 0; count < all.size() && bytes < BATCH_BYTES; count++) {
      bytes += all.get(count).bytes();
    }
    return all.subList(0, count);
  }

  /**
   * Identifies a segment's records: the number of the point that stored the last of them, and a
   * hash of their checksums. 0 if there are none.
   */
  private static long attempt(List<Entry> entries) {
    long number = 0;
    int hash = 0;
    for (Entry entry : entries) {
      Optional<DataKey> object = entry.object();
      if (object.isPresent()) {
        number = Math.max(number, object.get().number());
        hash = 31 * hash + entry.checksum();
      }
    }
    return number << Integer.SIZE | Integer.toUnsignedLong(hash);
  }

  private String key(ListedSegment segment, long attempt) {
    return ObjectKeys.of(PartitionId.of(segment.id()), segment.baseOffset(), owner, attempt);
  }

  /** Uploads a segment from the directory and reads it back, unless its object exists. */
  private void archive(RestoredStore store, ListedSegment segment, long attempt)
      throws IOException {
    String key = key(segment, attempt);
    if (!objects().containsKey(key)) {
      Path bundle = store.bundle(segment.id());
      long bytes = Files.size(bundle);
      var unused = Workers.await(bucket.put(key, () -> Files.newInputStream(bundle)));
      try {
        verifier.verify(key, bytes, segment.id());
      } catch (ArchiveException failure) {
        if (failure.kind() == ArchiveException.Kind.CORRUPT) {
          bucket.deleteAll(List.of(key)); // the next listing must not count it as done
        }
        throw failure;
      }
      objects.put(key, bytes);
    }
    copies.put(segment.id(), new ArchivedCopy(owner, attempt, objects.get(key), true, 0));
  }

  /** Keeps the objects of later points, which a restore that is ahead has written. */
  private void deleteAllBut(Set<String> needed, long point) throws IOException {
    List<String> obsolete =
        objects().keySet().stream()
            .filter(key -> !needed.contains(key) && ObjectKeys.baseOffset(key) >= 0)
            .filter(key -> ObjectKeys.attempt(key) >>> Integer.SIZE <= point)
            .toList();
    bucket.deleteAll(obsolete);
    obsolete.forEach(objects::remove);
  }

  @Override
  public void close() {
    verifier.close();
    bucket.close();
  }
}
