package io.herald.persistence.backup;

import io.herald.persistence.RecordSerializer;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.PinnedLog;
import io.herald.persistence.journal.PinnedLogs;
import io.herald.persistence.journal.RecordFollower;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Takes points of this node's store, or of one Raft group in it. It examines every log for the
 * first point, and afterward only those that the store reports as changed.
 */
public final class LocalBackupPart implements BackupPart {
  /** The stored names of the events that remove messages from a partition. */
  private static final Set<String> REMOVALS =
      Stream.of(ManifestEvent.SegmentsCarriedOver.class, ManifestEvent.MessagesDropped.class)
          .flatMap(type -> RecordSerializer.manifests(type).stream())
          .collect(Collectors.toUnmodifiableSet());

  private final EmbeddedStore store;
  private final Set<String> topics;
  private final Replica replica;
  private final PinnedLogs files;
  private final NavigableMap<String, Position> known = new TreeMap<>();
  private final Outbox outbox;
  private final Set<String> changed = ConcurrentHashMap.newKeySet();
  private final Consumer<String> listener = changed::add;

  /** For each manifest, an event that was written before the cursors were last pinned. */
  private final Map<String, Long> baselines = new HashMap<>();

  private boolean isListening;

  /** The local replica from which the backup reads. The defaults suit the embedded store. */
  public interface Replica {
    Replica WHOLE_STORE = new Replica() {};

    default boolean owns(String id) {
      return true;
    }

    /** Blocks until the store contains all previously acknowledged writes. */
    default void catchUp() {}

    /** Fails if this node's replica may have lacked data at any time since the part was created. */
    default void checkIsComplete() throws IOException {}
  }

  /**
   * Creates a part without touching the store.
   *
   * @param archive where the evicted segments are
   * @param topics empty for all
   */
  public LocalBackupPart(
      EmbeddedStore store,
      Optional<SegmentArchive> archive,
      Collection<String> topics,
      Replica replica) {
    this.store = store;
    this.topics = Set.copyOf(topics);
    this.replica = replica;
    this.files = new PinnedLogs(store);
    this.outbox = new Outbox(files, archive, known, this::isStillListed);
  }

  @Override
  public boolean owns(String id) {
    return LogKind.of(id).isPresent()
        && (topics.isEmpty() || topics.contains(LogKind.topicOf(id)))
        && replica.owns(id);
  }

  @Override
  public void know(List<Position> positions) {
    for (Position each : positions) {
      known.put(each.id(), each);
      changed.add(LogKind.SEGMENT.has(each.id()) ? LogKind.manifestOf(each.id()) : each.id());
    }
  }

  @Override
  public Captured run(Step step) throws IOException {
    boolean hasLostMessages = false;
    switch (step) {
      case SEALED -> listSealed();
      case PROGRESS -> {
        noteBaselines();
        pinAll(LogKind.PROGRESS);
      }
      case MESSAGES -> {
        hasLostMessages = pinPartitions();
        pinAll(LogKind.KEYS); // afterward, so that every block that a manifest lists is included
      }
      case TOPICS -> pinAll(LogKind.TOPIC);
    }
    replica.checkIsComplete();
    return new Captured(outbox.bytes(), hasLostMessages);
  }

  private void listSealed() throws IOException {
    // After a power failure, a replica may have a seal before it has replayed the segment's end.
    replica.catchUp();
    if (!isListening) {
      isListening = true;
      store.backups().listen(listener);
      changed.addAll(store.ids());
      changed.addAll(store.idsWithSnapshots()); // these can outlast a missing log
      changed.addAll(store.damaged().keySet());
    }
    replica.checkIsComplete();
    changed.removeIf(id -> !owns(id));
    for (String manifest : changed(LogKind.MANIFEST)) {
      for (ListedSegment segment : ListedSegment.all(manifest, currentState(manifest))) {
        if (segment.isSealed() && position(segment.id()).seal() != segment.seal()) {
          outbox.addUnpinned(segment);
        }
      }
    }
  }

  /** The state of a manifest; empty if it is unreadable, which pinning it will report. */
  private ManifestState currentState(String manifest) {
    try {
      return StoredState.manifest(ManifestState.EMPTY, new RecordFollower(store, manifest).read());
    } catch (IOException | RuntimeException unreadable) {
      return ManifestState.EMPTY;
    }
  }

  private boolean isStillListed(ListedSegment segment) {
    replica.catchUp();
    String manifest = LogKind.manifestOf(segment.id());
    return ListedSegment.all(manifest, currentState(manifest)).contains(segment);
  }

  private Position position(String id) {
    return known.getOrDefault(id, Position.start(id));
  }

  private List<String> changed(LogKind kind) {
    return changed.stream().filter(kind::has).filter(this::owns).sorted().toList();
  }

  /** Like {@link #changed}, for a caller that is about to read these logs. */
  private List<String> takeChanged(LogKind kind) {
    List<String> ids = changed(kind);
    ids.forEach(changed::remove);
    return ids;
  }

  /** A manifest that has not changed since it was pinned keeps its baseline from then. */
  private void noteBaselines() throws IOException {
    for (String manifest : changed(LogKind.MANIFEST)) {
      baselines.put(manifest, files.highest(manifest));
    }
  }

  private void pinAll(LogKind kind) throws IOException {
    replica.catchUp();
    for (String id : takeChanged(kind)) {
      Position at = position(id);
      if (at.highest() > 0 && files.endsWith(id, at.highest(), at.fingerprint())) {
        outbox.remove(id);
      } else {
        add(id, files.pin(id, at.highest(), at.fingerprint()));
      }
    }
  }

  private void add(String id, PinnedLog log) throws IOException {
    if (log.isAbsent()) {
      log.close();
      outbox.addDeletion(id);
    } else {
      outbox.add(id, log);
    }
  }

  /** Returns whether any partition has removed messages since its baseline. */
  private boolean pinPartitions() throws IOException {
    replica.catchUp();
    Set<String> manifests = new TreeSet<>(takeChanged(LogKind.MANIFEST));
    takeChanged(LogKind.SEGMENT).forEach(id -> manifests.add(LogKind.manifestOf(id)));
    boolean hasLostMessages = false;
    for (String manifest : manifests) {
      long baseline = baselines.getOrDefault(manifest, position(manifest).highest());
      hasLostMessages |= pinPartition(manifest, baseline);
    }
    return hasLostMessages;
  }

  private boolean pinPartition(String id, long baseline) throws IOException {
    Position at = position(id);
    PinnedLog manifest = files.pin(id, at.highest(), at.fingerprint());
    Optional<ManifestState> state = intactState(manifest);
    boolean hasLostMessages = hasRemovals(manifest, baseline);
    boolean hasAll =
        state.isPresent()
            ? pinSegments(id, ListedSegment.all(id, state.get()))
            : pinAllSegments(id);
    if (files.highest(id) != manifest.highest()) { // a segment may just have been purged
      try (PinnedLog later = files.pin(id, 0, 0)) {
        hasLostMessages |= !hasAll || hasRemovals(later, manifest.highest());
      }
    }
    baselines.put(id, manifest.highest());
    if (manifest.isAbsent()) {
      baselines.remove(id);
    }
    if (state.isPresent() && manifest.after() > 0 && manifest.after() == manifest.highest()) {
      manifest.close();
      outbox.remove(id);
    } else {
      add(id, manifest);
    }
    return hasLostMessages;
  }

  private static Optional<ManifestState> intactState(PinnedLog manifest) throws IOException {
    List<RecordFollower.Stored> records = manifest.state();
    try {
      ManifestState state = StoredState.manifest(ManifestState.EMPTY, records);
      return Optional.of(state).filter(any -> manifest.damage().isEmpty());
    } catch (RuntimeException inconsistent) {
      manifest.markDamaged("its events cannot be replayed: " + inconsistent);
      return Optional.empty();
    }
  }

  /** A damaged manifest may omit segments, so pin all that are on the disk, and drop none. */
  private boolean pinAllSegments(String manifest) throws IOException {
    String prefix = LogKind.segmentsOf(manifest);
    for (String id : store.ids()) {
      var segment = new ListedSegment(id, 0, 0, 0, ArchivedCopy.NONE, false);
      if (id.startsWith(prefix) && !position(id).isSealed() && !isKnown(segment)) {
        var unused = outbox.addPinned(segment);
      }
    }
    return true;
  }

  private static boolean hasRemovals(PinnedLog manifest, long after) throws IOException {
    return after < manifest.highest()
        && manifest
            .eventTypesAfter(after)
            .map(types -> !Collections.disjoint(types, REMOVALS))
            .orElse(true);
  }

  /** Pins the listed segments, drops all others, and returns false if one was not found. */
  private boolean pinSegments(String manifest, List<ListedSegment> listed) throws IOException {
    String prefix = LogKind.segmentsOf(manifest);
    Set<String> unlisted = new TreeSet<>();
    Stream.of(known.navigableKeySet(), outbox.ids())
        .forEach(ids -> unlisted.addAll(ids.subSet(prefix, prefix + Character.MAX_VALUE)));
    boolean hasAll = true;
    for (ListedSegment segment : listed) {
      unlisted.remove(segment.id());
      if (isKnown(segment)) {
        outbox.remove(segment.id());
      } else {
        hasAll &= outbox.addPinned(segment);
      }
    }
    for (String id : unlisted) {
      outbox.addDeletion(id);
    }
    return hasAll;
  }

  private boolean isKnown(ListedSegment segment) throws IOException {
    Position at = position(segment.id());
    return at.seal() == segment.seal()
        && (at.isSealed() || files.endsWith(at.id(), at.highest(), at.fingerprint()));
  }

  @Override
  public ByteBuffer page() throws IOException {
    ByteBuffer page = outbox.page();
    replica.checkIsComplete(); // a node that has left the group deletes its logs
    if (!page.hasRemaining()) {
      files.close();
    }
    return page;
  }

  @Override
  public void close() {
    store.backups().stopListening(listener);
    outbox.clear();
    files.close();
  }
}
