package io.herald.persistence.journal;

import akka.persistence.SnapshotSelectionCriteria;
import io.herald.cluster.runtime.NodeRuntime;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;

/**
 * Reads the data that another replica is missing from this store's logs, as {@link StoreChange}s.
 * The other replica describes each of its logs by a {@link Position}, so no state is kept between
 * pages, and a transfer can resume from any node at any time. If the other replica has none of the
 * events in a compressed file, the whole file is sent as is ({@link FileOffer}).
 *
 * <p>The store may change while it is read. The other replica may then contain parts of later
 * changes; it converges when it applies those changes in order. All methods block.
 */
public final class StoreCopy {
  /**
   * The target size of the first page sent to another replica. A page may exceed it by one change.
   */
  public static final int PAGE_BYTES = 2 << 20;

  private final EmbeddedStore store;
  private final int pageBytes;
  private final List<ByteBuffer> changes = new ArrayList<>();
  private long bytes;

  /**
   * A replica's position in a log.
   *
   * @param highest the highest sequence number; 0 if the replica lacks the log
   * @param deletedTo the highest deleted sequence number; 0 if none
   * @param fingerprint identifies the event at {@code highest}, because a persistence ID can be
   *     purged and used again; 0 if that event is deleted
   */
  public record Position(
      String persistenceId,
      long highest,
      long deletedTo,
      long fingerprint,
      List<Snapshot> snapshots) {
    public static Position empty(String persistenceId) {
      return new Position(persistenceId, 0, 0, 0, List.of());
    }
  }

  /** Identifies a snapshot of a log; the timestamp is in milliseconds since 1970. */
  public record Snapshot(long sequenceNr, long timestamp) {
    private Snapshot(SnapshotFiles.SnapshotName name) {
      this(name.sequenceNr(), name.timestamp());
    }
  }

  /**
   * Progress through the requested logs after a page.
   *
   * @param completed how many logs, from the start of the request, are complete after this page
   * @param next the position in the first incomplete log, if the page ends inside it
   * @param hasDiverged whether the other replica's copy of the first incomplete log is not a prefix
   *     of this store's log, in which case the other replica must replace it
   * @param file the file that follows {@code next}, if it is compressed
   */
  public record Progress(
      int completed, Optional<Position> next, boolean hasDiverged, Optional<FileOffer> file) {

    private static Progress of(int completed, Optional<Position> next, boolean hasDiverged) {
      return new Progress(completed, next, hasDiverged, Optional.empty());
    }
  }

  /**
   * A compressed file that continues the other replica's log; see {@link StoreCopy#readFile}.
   *
   * @param first its first sequence number
   * @param end the other replica's position once it has the file
   * @param bytes its size on disk
   * @param originalBytes its size before compression
   */
  public record FileOffer(long first, Position end, long bytes, long originalBytes) {}

  /** Changes for another replica. Changes to the same log must be applied in order. */
  public record Page(List<ByteBuffer> changes, Progress progress) {}

  private StoreCopy(EmbeddedStore store, int pageBytes) {
    this.store = store;
    this.pageBytes = pageBytes;
  }

  public static long originalBytes(EmbeddedStore store, Collection<String> ids) {
    return sizes(store, ids).mapToLong(LogCompression.Size::originalBytes).sum();
  }

  public static long diskBytes(EmbeddedStore store, Collection<String> ids) {
    return sizes(store, ids).mapToLong(LogCompression.Size::bytes).sum();
  }

  private static Stream<LogCompression.Size> sizes(EmbeddedStore store, Collection<String> ids) {
    return ids.stream().flatMap(id -> store.compression().currentSize(id).stream());
  }

  /** The local replica's position in a log. Fails if the log is damaged. */
  public static Position position(EmbeddedStore store, String id) throws IOException {
    EventLog log = open(store, id);
    EventLog.View view = log.view();
    return new Position(
        id,
        view.highestSequenceNr(),
        view.deletedTo(),
        fingerprint(log, view.highestSequenceNr()),
        store.snapshots().find(id, any -> true).stream().map(Snapshot::new).toList());
  }

  /**
   * Reads about {@code pageBytes}, which must be positive, of the data that a replica is missing.
   *
   * @param takesFiles whether the replica accepts whole compressed files. If so, the page ends
   *     before the first such file, and describes that file for a separate download
   * @throws IOException if one of the logs is damaged in this store
   */
  public static Page read(
      EmbeddedStore store, List<Position> positions, boolean takesFiles, int pageBytes)
      throws IOException {
    var copy = new StoreCopy(store, pageBytes);
    return new Page(copy.changes, copy.read(positions, takesFiles));
  }

  /**
   * Reads up to {@code pageBytes} of the compressed file that a {@link FileOffer} describes. The
   * receiving node must verify the file's checksums.
   *
   * @param first the file's first sequence number. Take it and {@code end} from the FileOffer
   * @return an empty buffer if the file has been deleted in the meantime
   */
  public static ByteBuffer readFile(
      EmbeddedStore store, long first, Position end, long offset, int pageBytes)
      throws IOException {
    EventLog log = open(store, end.persistenceId());
    try (Storage.File file =
        log.context().storage().open(log.directory().resolve(LogFile.name(first)))) {
      // Verify that this is still the offered file, because a purged and re-created log reuses
      // file names. Do so after opening it, so that it cannot be replaced after the check.
      boolean isSame = fingerprint(log, end.highest()) == end.fingerprint();
      long left = isSame ? Math.max(0, file.bytes() - offset) : 0;
      var part = ByteBuffer.allocate((int) Math.min(pageBytes, left));
      file.readFully(part, offset);
      return part.flip();
    } catch (NoSuchFileException deleted) {
      return ByteBuffer.allocate(0);
    }
  }

  private Progress read(List<Position> positions, boolean takesFiles) throws IOException {
    for (int i = 0; i < positions.size(); i++) {
      Position theirs = positions.get(i);
      EventLog log = open(store, theirs.persistenceId());
      if (!isPrefix(theirs, log)) {
        return Progress.of(i, Optional.empty(), true);
      }
      Position next = addSnapshots(theirs);
      Optional<FileOffer> file = takesFiles && !isFull() ? nextFile(next, log) : Optional.empty();
      if (file.isPresent()) {
        long before = file.get().first() - 1;
        next = addEvents(next, log, before);
        if (next.highest() == before) {
          return new Progress(i, Optional.of(next), false, file);
        }
      }
      next = isFull() ? next : addEvents(next, log, Long.MAX_VALUE);
      if (isFull()) {
        return Progress.of(i, Optional.of(next), false);
      }
    }
    return Progress.of(positions.size(), Optional.empty(), false);
  }

  /**
   * Finds the first compressed file that can be sent whole to the other replica: that replica has
   * none of the file's events, and none of them has been deleted here.
   */
  private static Optional<FileOffer> nextFile(Position theirs, EventLog log) throws IOException {
    EventLog.View view = log.view();
    for (LogFile file : view.files()) {
      if (file.firstSequenceNr() > Math.max(theirs.highest(), view.deletedTo())) {
        Optional<CompressedFile.Summary> summary = summary(log, file);
        long last = summary.map(CompressedFile.Summary::lastSequenceNr).orElse(0L);
        long fingerprint = fingerprint(log, last);
        if (fingerprint != 0) {
          long deletedTo = Math.max(theirs.deletedTo(), view.deletedTo());
          var end =
              new Position(
                  theirs.persistenceId(), last, deletedTo, fingerprint, theirs.snapshots());
          return summary.map(
              its -> new FileOffer(file.firstSequenceNr(), end, its.storedBytes(), its.bytes()));
        }
      }
    }
    return Optional.empty();
  }

  private static Optional<CompressedFile.Summary> summary(EventLog log, LogFile file) {
    try (FileHandles.Lease lease = log.context().handles().open(file.path())) {
      return lease.file() instanceof CompressedFile compressed
          ? Optional.of(compressed.summary())
          : Optional.empty();
    } catch (IOException deletedOrDamaged) {
      return Optional.empty(); // the caller then reads the file's events, which reports any error
    }
  }

  private static EventLog open(EmbeddedStore store, String id) throws IOException {
    try {
      return NodeRuntime.current().await(store.afterWrites(id));
    } catch (CompletionException e) {
      throw new IOException(FileErrors.describe(e.getCause()), e);
    }
  }

  /**
   * Whether the other replica's log is a prefix of the local log. Events that were deleted locally
   * are not compared, because the other replica will delete them too. Returns false if the other
   * replica has deleted more events than this store. In that case, it has replayed a deletion that
   * was meant for an earlier log with the same ID.
   */
  private static boolean isPrefix(Position theirs, EventLog log) throws IOException {
    long deletedTo = log.view().deletedTo();
    return theirs.highest() <= deletedTo
        || (theirs.deletedTo() <= deletedTo
            && theirs.fingerprint() != 0
            && theirs.fingerprint() == fingerprint(log, theirs.highest()));
  }

  /** The fingerprint of an event; 0 if the log has no such event. */
  static long fingerprint(EventLog log, long sequenceNr) throws IOException {
    long[] found = {0};
    var reader = new LogReader(log, sequenceNr, sequenceNr);
    LogReader.Sink sink =
        (header, body) -> {
          found[0] = header.fingerprint();
          return false;
        };
    while (reader.read(sink)) {
      // keep reading until the sink receives the event or the range ends
    }
    return found[0];
  }

  private boolean isFull() {
    return bytes >= pageBytes;
  }

  private void add(ByteBuffer change) {
    changes.add(change);
    bytes += change.remaining();
  }

  /** Adds the changes that make the other replica's snapshots match the local ones. */
  private Position addSnapshots(Position theirs) throws IOException {
    String id = theirs.persistenceId();
    List<Snapshot> there = new ArrayList<>(theirs.snapshots());
    List<Snapshot> obsolete = new ArrayList<>(there);
    for (SnapshotFiles.SnapshotName name : store.snapshots().find(id, any -> true)) {
      if (!obsolete.remove(new Snapshot(name)) && !isFull()) {
        addSnapshot(id, name);
        there.add(new Snapshot(name));
      }
    }
    for (Snapshot old : isFull() ? List.<Snapshot>of() : obsolete) {
      add(
          StoreChange.deleteSnapshots(
              id,
              SnapshotSelectionCriteria.create(
                  old.sequenceNr(), old.timestamp(), old.sequenceNr(), old.timestamp())));
      there.remove(old);
    }
    return new Position(id, theirs.highest(), theirs.deletedTo(), theirs.fingerprint(), there);
  }

  private void addSnapshot(String id, SnapshotFiles.SnapshotName name) throws IOException {
    try {
      store
          .snapshots()
          .read(
              id,
              name,
              (header, body) -> StoreChange.saveSnapshot(id, event(header, body), name.timestamp()))
          .ifPresent(this::add);
    } catch (NoSuchFileException deleted) {
      return; // deleted in the meantime, so a later change will supply a newer snapshot
    }
  }

  private Position addEvents(Position theirs, EventLog log, long to) throws IOException {
    String id = theirs.persistenceId();
    long deletedTo = log.view().deletedTo();
    var events = new Events(theirs);
    if (theirs.highest() < deletedTo) {
      // The other replica lacks events that are already deleted here. Send a placeholder
      // record, so that the replica does not reuse their sequence numbers. The placeholder
      // joins the next atomic write, because that write may begin with deleted events.
      events.write.add(filler(deletedTo));
    }
    var reader = new LogReader(log, theirs.highest() + 1, to);
    while (reader.read(events)) {
      // each call adds one chunk of events to the page
    }
    if (events.highest < deletedTo) {
      add(StoreChange.write(new LogRecord.Batch(id, List.of(List.of(filler(deletedTo))))));
    }
    if (theirs.deletedTo() < deletedTo) {
      add(StoreChange.deleteEvents(id, deletedTo));
    }
    return new Position(
        id,
        Math.max(events.highest, deletedTo),
        Math.max(theirs.deletedTo(), deletedTo),
        events.fingerprint,
        theirs.snapshots());
  }

  /** Adds whole atomic writes until the page is full. */
  private final class Events implements LogReader.Sink {
    private final String id;
    private final List<LogRecord> write = new ArrayList<>(); // the current, incomplete write
    private long highest;
    private long fingerprint;

    Events(Position from) {
      this.id = from.persistenceId();
      this.highest = from.highest();
      this.fingerprint = from.fingerprint();
    }

    @Override
    public boolean accept(LogRecord.Header header, ByteBuffer body) {
      write.add(event(header, body));
      if (header.remaining() == 0) {
        add(StoreChange.write(new LogRecord.Batch(id, List.of(List.copyOf(write)))));
        write.clear();
        highest = header.sequenceNr();
        fingerprint = header.fingerprint();
      }
      return !isFull();
    }
  }

  private static LogRecord filler(long sequenceNr) {
    byte[] none = {};
    var names = new LogRecord.Names(none, none, none, none);
    return new LogRecord(
        sequenceNr, 0, 0, LogRecord.Header.FILLER, names, new ByteBuffer[] {ByteBuffer.wrap(none)});
  }

  /** Copies a stored record, because the reader reuses its buffer. */
  private static LogRecord event(LogRecord.Header header, ByteBuffer body) {
    var record = ByteBuffer.allocate(header.recordBytes());
    header.encode(record, 0);
    record.put(body.duplicate().limit(body.position() + header.bodyBytes())).flip();
    return LogRecord.decode(record, 0);
  }
}
