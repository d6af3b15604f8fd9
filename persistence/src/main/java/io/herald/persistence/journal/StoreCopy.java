package io.herald.persistence.journal;

import akka.persistence.SnapshotSelectionCriteria;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;

/**
 * Reads what another replica lacks of this store's logs, as {@link StoreChange}s. The other replica
 * describes each of its logs by a {@link Position}, so no state is kept between pages, and a
 * transfer can resume from any node at any time.
 *
 * <p>The store may change while it is read. The other replica then has parts of later changes, and
 * converges when it applies those changes in order. All methods block.
 */
public final class StoreCopy {
  /** A page ends with the first change that takes it beyond this size. */
  private static final int PAGE_BYTES = 2 << 20;

  private final EmbeddedStore store;
  private final int pageBytes;
  private final List<ByteBuffer> changes = new ArrayList<>();
  private long bytes;

  /**
   * How much of a log a replica has.
   *
   * @param highest the highest sequence number; 0 if the replica lacks the log
   * @param deletedTo the highest deleted sequence number; 0 if none
   * @param fingerprint identifies the event at {@code highest}, because a persistence id can be
   *     purged and used again; 0 if that event is deleted
   */
  public record Position(
      String persistenceId,
      long highest,
      long deletedTo,
      long fingerprint,
      List<Snapshot> snapshots) {
    /** The position of a replica that lacks the log. */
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
   * How far a page has come in the requested logs.
   *
   * @param completed the number of logs, from the first one on, that are complete after this page
   * @param next the position of the following log, if the page ends inside it
   * @param hasDiverged whether the following log is no prefix of this store's, so that the other
   *     replica must replace it
   */
  public record Progress(int completed, Optional<Position> next, boolean hasDiverged) {}

  /** Changes for another replica. Those of one log must be applied in order. */
  public record Page(List<ByteBuffer> changes, Progress progress) {}

  private StoreCopy(EmbeddedStore store, int pageBytes) {
    this.store = store;
    this.pageBytes = pageBytes;
  }

  /** The size of the files of some logs, in bytes. */
  public static long bytes(EmbeddedStore store, Collection<String> ids) throws IOException {
    long sum = 0;
    for (String id : ids) {
      Path log = store.dataDirectory().journal().resolve(EscapedName.of(id));
      try (Stream<Path> files = Files.list(log)) {
        sum += files.mapToLong(file -> file.toFile().length()).sum();
      } catch (NoSuchFileException deleted) {
        continue;
      }
    }
    return sum;
  }

  /**
   * How much of a log a store has.
   *
   * @throws IOException if the log is damaged
   */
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
   * Reads about 2 MiB of what a replica lacks.
   *
   * @throws IOException if one of the logs is damaged in this store
   */
  public static Page read(EmbeddedStore store, List<Position> positions) throws IOException {
    return read(store, positions, PAGE_BYTES);
  }

  /** The same with pages of about {@code pageBytes}, which must be positive. */
  public static Page read(EmbeddedStore store, List<Position> positions, int pageBytes)
      throws IOException {
    var copy = new StoreCopy(store, pageBytes);
    return new Page(copy.changes, copy.read(positions));
  }

  private Progress read(List<Position> positions) throws IOException {
    for (int i = 0; i < positions.size(); i++) {
      Position theirs = positions.get(i);
      EventLog log = open(store, theirs.persistenceId());
      if (!isPrefix(theirs, log)) {
        return new Progress(i, Optional.empty(), true);
      }
      Position next = addSnapshots(theirs);
      next = isFull() ? next : addEvents(next, log);
      if (isFull()) {
        return new Progress(i, Optional.of(next), false);
      }
    }
    return new Progress(positions.size(), Optional.empty(), false);
  }

  private static EventLog open(EmbeddedStore store, String id) throws IOException {
    try {
      return store.afterWrites(id).join();
    } catch (CompletionException e) {
      throw new IOException(FileTrouble.words(e.getCause()), e);
    }
  }

  /** Events that this store has deleted need no check, because the replica deletes them, too. */
  private static boolean isPrefix(Position theirs, EventLog log) throws IOException {
    return theirs.highest() <= log.view().deletedTo()
        || (theirs.fingerprint() != 0
            && theirs.fingerprint() == fingerprint(log, theirs.highest()));
  }

  /** Returns 0 if the log has no such event. */
  private static long fingerprint(EventLog log, long sequenceNr) throws IOException {
    long[] found = {0};
    var reader = new LogReader(log, sequenceNr, sequenceNr);
    LogReader.Sink sink =
        (header, body) -> {
          found[0] = fingerprint(header);
          return false;
        };
    while (reader.read(sink)) {
      // the next chunk
    }
    return found[0];
  }

  /** Never 0. */
  private static long fingerprint(LogRecord.Header header) {
    long both = header.timestamp() << Integer.SIZE | Integer.toUnsignedLong(header.bodyChecksum());
    return both | Long.MIN_VALUE;
  }

  private boolean isFull() {
    return bytes >= pageBytes;
  }

  private void add(ByteBuffer change) {
    changes.add(change);
    bytes += change.remaining();
  }

  /** Adds the snapshots that the replica lacks, and then deletes those that this store has not. */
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
      return; // meanwhile, so a later change brings a newer one
    }
  }

  private Position addEvents(Position theirs, EventLog log) throws IOException {
    String id = theirs.persistenceId();
    long deletedTo = log.view().deletedTo();
    var events = new Events(theirs);
    if (theirs.highest() < deletedTo) {
      // Keeps sequence numbers from being reused. It shares an atomic write with the events after
      // it, because the deletion may have ended inside one.
      events.write.add(filler(deletedTo));
    }
    var reader = new LogReader(log, theirs.highest() + 1, Long.MAX_VALUE);
    while (reader.read(events)) {
      // the next chunk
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
    private final List<LogRecord> write = new ArrayList<>(); // not complete yet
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
        fingerprint = fingerprint(header);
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

  /** Copies the body, whose buffer is used again. */
  private static LogRecord event(LogRecord.Header header, ByteBuffer body) {
    var record = ByteBuffer.allocate(header.recordBytes());
    header.encode(record, 0);
    record.put(body.duplicate().limit(body.position() + header.bodyBytes())).flip();
    return LogRecord.decode(record, 0);
  }
}
