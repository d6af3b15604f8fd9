package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import io.herald.common.format.LaterFormatException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Verifies every checksum in a stopped node's data directory: all log records, all snapshots and
 * the commit log. Read-only. No node can start on the directory during the check.
 */
public final class StoreCheck {
  private final Storage storage = new Storage.ReadOnlyDisk();
  private final DataDirectory data;
  private final Consumer<RepairReport> damaged;
  private final Contents contents;
  private final Set<String> found = new HashSet<>(); // logs that exist or were reported missing
  private long logs;
  private long files;
  private long records;
  private long bytes;
  private long snapshots;
  private long waitingBatches;
  private long damages;

  /**
   * Totals for a check.
   *
   * @param damagedPlaces number of damaged regions reported
   * @param logs persistence IDs with events
   * @param files number of event files
   * @param records number of intact events
   * @param bytes total size of all event files
   * @param snapshots number of snapshot files, including damaged ones
   * @param waitingBatches batches in the commit log that the next startup will write to their log
   *     files, and {@link KeptBatches}
   */
  public record Summary(
      long damagedPlaces,
      long logs,
      long files,
      long records,
      long bytes,
      long snapshots,
      long waitingBatches) {}

  /**
   * Decodes selected logs, such as manifests, to determine which other logs must exist. For each
   * persistence ID, it receives the snapshots first and then the events, each in order.
   */
  public interface Contents {
    /** Whether to read the events of this persistence ID. */
    boolean wants(String persistenceId);

    void read(String persistenceId, long sequenceNr, String manifest, byte[] payload);

    /** The persistence IDs that should have a log but do not. */
    List<String> missing(Predicate<String> exists);
  }

  private StoreCheck(DataDirectory data, Consumer<RepairReport> damaged, Contents contents) {
    this.contents = contents;
    this.data = data;
    this.damaged = damaged;
  }

  /**
   * Runs the check, and passes each damaged region to {@code damaged} as it is found.
   *
   * @throws DataDirectoryException if a node is using the directory, or a file is from a later
   *     release
   * @throws IOException if there is no data directory, or it cannot be read
   */
  public static Summary run(Path directory, Consumer<RepairReport> damaged, Contents contents)
      throws IOException {
    try (DataDirectory data = DataDirectory.openToRead(directory)) {
      return new StoreCheck(data, damaged, contents).check();
    } catch (LaterFormatException later) {
      throw DataDirectoryException.of(later);
    }
  }

  private Summary check() throws IOException {
    for (Path directory : directories(data.snapshots())) {
      Optional<String> persistenceId = EscapedName.persistenceIdOf(directory);
      if (persistenceId.isPresent()) {
        checkSnapshots(persistenceId.get(), directory);
      }
    }
    CleanMark before = CleanMark.read(data.cleanMark());
    for (Path directory : directories(data.journal())) {
      Optional<String> persistenceId = EscapedName.persistenceIdOf(directory);
      if (persistenceId.isPresent()) {
        logs++;
        long expected = before.take(persistenceId.get());
        if (new LogCheck(persistenceId.get(), directory, expected).run()) {
          found.add(persistenceId.get());
        }
      }
    }
    for (String id : before.persistenceIds()) {
      Path gone = data.journal().resolve(EscapedName.of(id));
      report(RepairReport.missingFile(id, gone, 0, before.take(id)));
      found.add(id);
    }
    for (String id : contents.missing(found::contains)) {
      report(RepairReport.missingFile(id, data.journal().resolve(EscapedName.of(id)), 0, 0));
    }
    countWaiting();
    return new Summary(damages, logs, files, records, bytes, snapshots, waitingBatches);
  }

  private void report(RepairReport report) {
    damages++;
    damaged.accept(report);
  }

  private static List<Path> directories(Path parent) throws IOException {
    List<Path> directories = new ArrayList<>();
    for (Path entry : FileStatus.listIfExists(parent)) {
      if (FileStatus.isDirectory(entry)) {
        directories.add(entry);
      }
    }
    return directories;
  }

  private void checkSnapshots(String persistenceId, Path directory) throws IOException {
    List<SnapshotFiles.SnapshotName> names = new ArrayList<>();
    FileStatus.list(directory)
        .forEach(path -> SnapshotFiles.SnapshotName.of(path).ifPresent(names::add));
    for (SnapshotFiles.SnapshotName name : names) {
      snapshots++;
      try (Storage.File file = storage.open(name.path())) {
        Optional<RecordScanner> intact = SnapshotFiles.intact(file, persistenceId, name);
        if (intact.isEmpty()) {
          report(SnapshotFiles.corrupt(persistenceId, name, file.bytes()));
        } else if (contents.wants(persistenceId)) {
          show(contents, persistenceId, intact.get());
        }
      }
    }
  }

  private static void show(Contents contents, String persistenceId, RecordScanner scanner) {
    var stored = RecordFollower.Stored.of(scanner.header(), scanner.body());
    contents.read(
        persistenceId, scanner.header().sequenceNr(), stored.manifest(), stored.payload().array());
  }

  private void countWaiting() throws IOException {
    List<Path> paths = new ArrayList<>(FileStatus.listIfExists(data.commit()));
    for (Path directory : directories(data.snapshots())) {
      paths.addAll(KeptBatches.in(directory));
    }
    for (Path path : paths) {
      if (path.toString().endsWith(CommitLog.SUFFIX)) {
        try (Storage.File file = storage.open(path)) {
          countWaiting(new CommitLog.Reader(file));
        }
      }
    }
  }

  private void countWaiting(CommitLog.Reader reader) throws IOException {
    for (ByteBuffer body = reader.next(); body != null; body = reader.next()) {
      while (body.hasRemaining()) {
        CommitLog.Group.Entry.read(body);
        waitingBatches++;
      }
    }
  }

  /** Reads all records of one log and reports damage as recovery would, but repairs nothing. */
  private final class LogCheck {
    private static final int WINDOW_BYTES = 1 << 20;

    /** Indexes are only read here, so the interval for new entries does not matter. */
    private static final int INDEX_INTERVAL_BYTES = 1 << 20;

    private final String persistenceId;
    private final Path directory;
    private final long expectedSequenceNr; // 0 if unknown

    LogCheck(String persistenceId, Path directory, long expectedSequenceNr) {
      this.persistenceId = persistenceId;
      this.directory = directory;
      this.expectedSequenceNr = expectedSequenceNr;
    }

    /** Returns whether there is any file with events. */
    boolean run() throws IOException {
      List<Long> firsts = LogFile.firstSequenceNrs(directory);
      long expected = deletedTo() + 1;
      long last = firsts.isEmpty() ? expectedSequenceNr : firsts.get(0) - 1;
      if (expected > 0 && last >= expected) {
        // Whole files are missing: the log has no files, or there is a gap between the deleted
        // events and its first file.
        report(RepairReport.missingFile(persistenceId, directory, expected - 1, last));
      }
      for (int i = 0; i < firsts.size(); i++) {
        long next = i + 1 < firsts.size() ? firsts.get(i + 1) : 0;
        check(file(firsts.get(i)), next);
      }
      return !firsts.isEmpty();
    }

    /** The highest deleted sequence number; −1 if that cannot be read. */
    private long deletedTo() throws IOException {
      long mark = DeletionMark.read(storage, directory);
      if (mark == DeletionMark.DAMAGED) {
        report(RepairReport.corruptDeletionMark(persistenceId, directory));
      }
      return mark;
    }

    private LogFile file(long first) {
      return new LogFile(persistenceId, directory, first, INDEX_INTERVAL_BYTES);
    }

    /** Checks one file. {@code nextFirst} is the next file's first sequence number, or 0. */
    private void check(LogFile file, long nextFirst) throws IOException {
      try (Storage.File source = CompressedFile.original(storage.open(file.path()))) {
        long size = source.bytes();
        files++;
        bytes += Files.size(file.path());
        if (source instanceof CompressedFile compressed) {
          check(file, compressed, nextFirst);
          return;
        }
        if (LogFile.incarnationOf(source).isEmpty() && size > LogFile.HEADER_BYTES) {
          int header = LogFile.HEADER_BYTES;
          reportIn(RepairReport.Kind.CORRUPT_FILE_HEADER, file, 0, header, 0, 0);
        } else if (size < LogFile.HEADER_BYTES) {
          reportIn(RepairReport.Kind.TORN_TAIL, file, 0, size, file.firstSequenceNr(), 0);
          return;
        }
        scan(file, source, size, nextFirst);
      }
    }

    private void check(LogFile file, CompressedFile source, long nextFirst) throws IOException {
      source.checkCopies();
      if (source.hasDamagedCopy()) {
        report(RepairReport.corruptIndex(persistenceId, file.path()));
      }
      long next = nextFirst == 0 ? source.summary().lastSequenceNr() + 1 : nextFirst;
      scan(file, source, source.bytes(), next); // next > 0 skips the check for a torn tail
    }

    private void scan(LogFile file, Storage.File source, long size, long nextFirst)
        throws IOException {
      long before = file.firstSequenceNr() - 1;
      var scanner =
          new RecordScanner(source, file.salt(), LogFile.HEADER_BYTES, size, before, WINDOW_BYTES);
      List<RepairReport> open = new ArrayList<>(); // damage not yet followed by a complete write
      long keptEnd = LogFile.HEADER_BYTES;
      long keptSequenceNr = before;
      long last = before;
      RecordScanner.Found found = scanner.next();
      while (found != RecordScanner.Found.END) {
        boolean isHeaderLost = found == RecordScanner.Found.DAMAGE;
        if (isHeaderLost || !scanner.isBodyIntact()) {
          long from = isHeaderLost ? last + 1 : scanner.lastSequenceNr();
          long to = isHeaderLost ? scanner.peekSequenceNr() - 1 : from;
          long lostTo = isHeaderLost && to < 0 ? nextFirst - 1 : to;
          open.add(RepairReport.corruptRecord(persistenceId, file.path(), scanner, from, lostTo));
        } else {
          records++;
          if (contents.wants(persistenceId) && !scanner.header().isFiller()) {
            show(contents, persistenceId, scanner);
          }
          if (scanner.header().remaining() == 0) {
            open.forEach(StoreCheck.this::report);
            open.clear();
            keptEnd = scanner.nextPosition();
            keptSequenceNr = scanner.lastSequenceNr();
          }
        }
        last = scanner.lastSequenceNr();
        found = scanner.next();
      }
      if (nextFirst == 0) {
        endOfLog(file, size, keptEnd, keptSequenceNr, last);
      } else {
        open.forEach(StoreCheck.this::report);
        if (open.isEmpty() && last < nextFirst - 1) {
          reportIn(RepairReport.Kind.MISSING_BYTES, file, size, 0, last + 1, nextFirst - 1);
        }
      }
    }

    /** Reports an incomplete write or missing records at the end of the newest file. */
    private void endOfLog(LogFile file, long size, long keptEnd, long keptSequenceNr, long last)
        throws IOException {
      if (size > keptEnd) {
        reportIn(RepairReport.Kind.TORN_TAIL, file, keptEnd, size - keptEnd, keptSequenceNr + 1, 0);
      }
      LogFile.SparseIndex index = file.index();
      boolean isLoaded = index.load(storage, file.indexPath()) && index.last() != null;
      if (isLoaded && index.last().sequenceNr() > last) {
        reportIn(RepairReport.Kind.MISSING_BYTES, file, keptEnd, 0, last + 1, 0);
      }
    }

    private void reportIn(
        RepairReport.Kind kind, LogFile file, long position, long length, long from, long to) {
      report(new RepairReport(kind, persistenceId, file.path(), position, length, from, to));
    }
  }
}
