package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * A log as it was when {@link PinnedLogs} pinned it. It supplies either the events after those that
 * a backup has, or the whole log from its newest snapshot on. It verifies every record. Damage
 * fails the read if another replica can repair it, and is skipped and described otherwise.
 */
public final class PinnedLog implements LogSource {
  /** The {@link #damage} of a segment that has lost an unknown number of events at its end. */
  public static final String MISSING_END = "its newest file is missing";

  static final String MISSING_FILES = "some of its files are missing";
  static final String MISSING_SNAPSHOT = "its snapshot is damaged or missing";

  private static final int READ_BYTES = 1 << 20;

  private final EventLog log;
  private EventLog.View view = new EventLog.View(List.of(), 0, 0, 0);
  private List<Path> files = List.of(); // links to the files of the view
  private List<SnapshotFiles.SnapshotName> snapshots = List.of(); // links, newest first
  private long after;
  private long deletedTo;
  private boolean hasSnapshot;
  private Scan scan; // null until the first read
  private long startPosition = LogFile.HEADER_BYTES;
  private String damage = "";

  /** Creates a log without events, as is right if it has just been purged. */
  PinnedLog(EventLog log) {
    this.log = log;
  }

  void pin(
      EventLog.View pinned, List<Path> links, List<SnapshotFiles.SnapshotName> linked, long known)
      throws IOException {
    view = pinned;
    files = links;
    snapshots = linked;
    // A newer snapshot replaces the backup's events, so that a restored node need not replay them.
    boolean hasNewerSnapshot = !linked.isEmpty() && linked.get(0).sequenceNr() > known;
    after = hasNewerSnapshot || known < view.deletedTo() ? 0 : known;
    if (after > 0 && !files.isEmpty()) {
      startPosition = new LogReader(log, after + 1, after + 1).startIn(view);
    }
  }

  /** Whether the store has neither events of this log nor evidence that it had some. */
  public boolean isAbsent() {
    return view.highestSequenceNr() == 0 && !log.lacksFiles();
  }

  public long highest() {
    return view.highestSequenceNr();
  }

  /** The event after which {@link #read} starts; 0 if it supplies the whole log. */
  public long after() {
    return after;
  }

  /** For a whole log, the highest sequence number that is omitted. Known after the first read. */
  public long deletedTo() {
    return deletedTo;
  }

  /** Whether the first record is a snapshot. Known after the first read. */
  public boolean hasSnapshot() {
    return hasSnapshot;
  }

  /** The approximate size of what {@link #read} supplies. */
  public long bytes() {
    return Math.max(0, view.end() - startPosition);
  }

  /** Records damage that only the caller can see, unless a read has found some. */
  public void markDamaged(String description) {
    damage = damage.isEmpty() ? description : damage;
  }

  /** The newest snapshot, if there is one, and the events after it; check {@link #damage} next. */
  public List<RecordFollower.Stored> state() throws IOException {
    List<RecordFollower.Stored> all = new ArrayList<>();
    BiConsumer<LogRecord.Header, ByteBuffer> sink =
        (header, body) -> all.add(RecordFollower.Stored.of(header, body));
    new Scan(Math.max(readSnapshot(sink), view.deletedTo()), LogFile.HEADER_BYTES).readAll(sink);
    return all;
  }

  /** The type names of the events after a sequence number; empty if some have been deleted. */
  public Optional<List<String>> eventTypesAfter(long sequenceNr) throws IOException {
    List<String> types = new ArrayList<>();
    new Scan(sequenceNr, LogFile.HEADER_BYTES)
        .readAll((header, body) -> types.add(RecordFollower.Stored.of(header, body).manifest()));
    return sequenceNr < view.deletedTo() ? Optional.empty() : Optional.of(types);
  }

  @Override
  public boolean read(RecordBlocks.Writer target) throws IOException {
    if (scan == null && after == 0) {
      long covered = readSnapshot(target::addSnapshot);
      hasSnapshot = covered > 0;
      // Keep the last event even if the snapshot covers it, because it identifies the log.
      deletedTo = Math.max(view.deletedTo(), Math.min(covered, highest() - 1));
    }
    scan = scan == null ? new Scan(Math.max(after, deletedTo), startPosition) : scan;
    return scan.read(target::addEvent);
  }

  /** Passes on the newest intact snapshot, and returns its sequence number; 0 if there is none. */
  private long readSnapshot(BiConsumer<LogRecord.Header, ByteBuffer> sink) throws IOException {
    long covered = readIntactSnapshot(sink);
    if (covered < view.deletedTo()) {
      damage = MISSING_SNAPSHOT;
    }
    return covered;
  }

  private long readIntactSnapshot(BiConsumer<LogRecord.Header, ByteBuffer> sink)
      throws IOException {
    for (SnapshotFiles.SnapshotName name : snapshots) {
      try (Storage.File file = open(name.path())) {
        Optional<RecordScanner> intact = SnapshotFiles.intact(file, log.persistenceId(), name);
        if (intact.isPresent()) {
          sink.accept(intact.get().header(), intact.get().body());
          return name.sequenceNr();
        }
        log.context().repairs().add(SnapshotFiles.corrupt(log.persistenceId(), name, file.bytes()));
        log.checkIsComplete();
      }
    }
    return 0;
  }

  private static Storage.File open(Path link) throws IOException {
    try {
      return Storage.Disk.openToRead(link);
    } catch (NoSuchFileException unpinned) {
      throw new IOException("the disk is too full to retain deleted messages for a backup");
    }
  }

  @Override
  public String damage() {
    if (log.lacksFiles()) {
      return log.lacksItsEnd() ? MISSING_END : MISSING_FILES;
    }
    return damage;
  }

  @Override
  public void close() throws IOException {
    for (Path link : files) {
      Files.deleteIfExists(link);
    }
    for (SnapshotFiles.SnapshotName link : snapshots) {
      Files.deleteIfExists(link.path());
    }
  }

  static String damagedFrom(long sequenceNr) {
    return "records from sequence number %d on are damaged".formatted(sequenceNr);
  }

  /** One pass over the events. It keeps no file open between reads, so a link is all it pins. */
  private final class Scan {
    private int file;
    private long position;
    private long readTo; // all events up to here have been passed on or skipped
    private long recheckedAt = -1;

    Scan(long from, long start) {
      file = Math.max(0, view.fileOf(from + 1));
      position = start;
      readTo = from;
    }

    void readAll(BiConsumer<LogRecord.Header, ByteBuffer> sink) throws IOException {
      while (read(sink)) {
        // each call passes on one chunk of events
      }
    }

    boolean read(BiConsumer<LogRecord.Header, ByteBuffer> sink) throws IOException {
      if (readTo >= highest() || file == files.size()) {
        return false;
      }
      LogFile original = view.files().get(file);
      skipTo(original.firstSequenceNr() - 1);
      try (Storage.File source = CompressedFile.original(open(files.get(file)))) {
        long limit = view.isLast(original) ? view.end() : source.bytes();
        int windowBytes = log.context().settings().readChunkBytes();
        scan(new RecordScanner(source, original.salt(), position, limit, 0, windowBytes), sink);
        if (position >= limit) {
          file++;
          position = LogFile.HEADER_BYTES;
          recheckedAt = -1;
          skipTo(file == files.size() ? highest() : readTo);
        }
      }
      return readTo < highest();
    }

    private void scan(RecordScanner scanner, BiConsumer<LogRecord.Header, ByteBuffer> sink)
        throws IOException {
      for (long until = position + READ_BYTES; position < until; ) {
        RecordScanner.Found found = scanner.next();
        if (found == RecordScanner.Found.END) {
          return;
        }
        boolean isRecord = found == RecordScanner.Found.RECORD;
        long last = isRecord ? scanner.header().sequenceNr() : scanner.peekSequenceNr() - 1;
        boolean isWanted = last > readTo || last < 0;
        if (isWanted && isRecord && scanner.isBodyIntact()) {
          readTo = last;
          if (!scanner.header().isFiller()) {
            sink.accept(scanner.header(), scanner.body());
          }
        } else if (isWanted && recheckedAt != position) {
          recheckedAt = position; // the store may be able to restore it from its commit log
          report(last < 0 ? highest() : last);
          return;
        } else {
          skipTo(last);
        }
        position = scanner.nextPosition();
      }
    }

    private void skipTo(long last) throws IOException {
      if (last > readTo) {
        report(last);
        damage = damagedFrom(readTo + 1);
        readTo = last;
      }
    }

    /** Makes the store read the unreadable events, so that it reports or repairs the damage. */
    private void report(long last) throws IOException {
      var reader = new LogReader(log, readTo + 1, last);
      try {
        while (reader.read((header, body) -> true)) {
          // the reader reports what it cannot read
        }
      } catch (MissingEventsException missing) {
        log.checkIsComplete();
      }
    }
  }
}
