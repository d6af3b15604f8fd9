package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import io.herald.config.Durability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;

/**
 * Opens the log of a persistence ID on first use. Reads only the part of the newest file that the
 * sparse index does not cover, and only the names of older files.
 */
record LogRecovery(
    EventLog.Context context, String persistenceId, Path directory, boolean wasClosedCleanly) {
  static EventLog open(EventLog.Context context, String persistenceId, Path directory)
      throws IOException {
    long expected = context.before().take(persistenceId);
    boolean wasClosedCleanly = expected > 0 && context.before().clean().contains(persistenceId);
    try {
      EventLog log =
          new LogRecovery(context, persistenceId, directory, wasClosedCleanly).open(expected);
      context.damaged().onOpened(persistenceId);
      long highest = log.view().highestSequenceNr();
      if (highest < expected) {
        String what = "it ends at event " + highest + " instead of " + expected;
        context.damaged().add(persistenceId, expected, what);
      }
      return log;
    } catch (IOException e) {
      if (expected > 0) {
        context.before().expect(persistenceId, expected); // a retry needs the value again
      }
      context.damaged().add(persistenceId, expected, e);
      throw e;
    }
  }

  private EventLog open(long expected) throws IOException {
    boolean hasDirectory = hasDirectory();
    EscapedName.checkVersion(directory); // the first fsync rewrites that file
    List<LogFile> files = hasDirectory ? files() : List.of();
    long deletedTo = hasDirectory ? deletedTo(files) : 0;
    dropDeleted(files, deletedTo);
    restoreKeptBatches(files);
    long highest = deletedTo;
    long end = LogFile.HEADER_BYTES;
    long copiedAfter = 0;
    if (!files.isEmpty()) {
      LogFile newest = files.get(files.size() - 1);
      var tail = new TailRecovery(newest);
      highest = Math.max(highest, tail.recover());
      copiedAfter = tail.placeholder <= highest ? tail.placeholder : 0;
      end = newest.end();
    }
    long missingTo = files.isEmpty() ? expected : files.get(0).firstSequenceNr() - 1;
    if (missingTo > deletedTo) {
      context
          .repairs()
          .add(RepairReport.missingFile(persistenceId, directory, deletedTo, missingTo));
    }
    var view = new EventLog.View(List.copyOf(files), end, highest, deletedTo);
    var log = new EventLog(context, persistenceId, directory, view);
    noteMissingFiles(log, files);
    if (!wasClosedCleanly) {
      makeDurable(log, files);
    }
    if (context.isReplicated() && copiedAfter > deletedTo) {
      log.deleteTo(copiedAfter); // the last step of an interrupted StoreCopy
    }
    return log;
  }

  /**
   * Records which log files are missing although a {@link LogMarker} says that they must exist.
   * Reports a loss only if files are missing at the end of the log. Earlier gaps are detected
   * elsewhere, from the sequence numbers in the file names.
   */
  private void noteMissingFiles(EventLog log, List<LogFile> files) throws IOException {
    List<Long> missing = new ArrayList<>(LogMarker.markedFiles(context, persistenceId));
    missing.removeAll(files.stream().map(LogFile::firstSequenceNr).toList());
    log.missingFiles(List.copyOf(missing));
    if (log.lacksItsEnd()) {
      long highest = log.view().highestSequenceNr();
      context.repairs().add(RepairReport.missingFile(persistenceId, directory, highest, 0));
    }
  }

  /** Completes the files that were missing or unreadable when the commit log was replayed. */
  private void restoreKeptBatches(List<LogFile> files) throws IOException {
    for (LogFile file : files) {
      List<Path> kept = KeptBatches.of(context.data(), file.path());
      if (!kept.isEmpty()) {
        new CommitReplay(context.storage(), context.data(), 1).restoreKept(file.path(), kept);
      }
    }
  }

  /** Whether the log's directory exists. Fails if the whole journal directory is gone. */
  private boolean hasDirectory() throws IOException {
    if (FileStatus.exists(directory)) {
      return true;
    } else if (!FileStatus.exists(directory.getParent())) {
      throw new IOException(directory.getParent() + " has been deleted, moved or unmounted");
    }
    return false;
  }

  private long deletedTo(List<LogFile> files) throws IOException {
    long marked = DeletionMark.read(context.storage(), directory);
    if (marked != DeletionMark.DAMAGED) {
      return marked;
    }
    if (files.isEmpty()) {
      throw new IOException(
          "%s is damaged and there are no events left, so the highest sequence number is unknown"
              .formatted(directory.resolve(DeletionMark.FILE)));
    }
    context.repairs().add(RepairReport.corruptDeletionMark(persistenceId, directory));
    return files.get(0).firstSequenceNr() - 1;
  }

  /**
   * After a crash, fsyncs the last two log files, which an interrupted write may have touched.
   * Their events may be only in the page cache, so a later power failure could lose events that an
   * actor has already replayed. The unindexed end of the last file is rewritten first, because an
   * fsync before the crash may have failed and left its pages marked as clean.
   */
  private void makeDurable(EventLog log, List<LogFile> files) throws IOException {
    boolean isForced = context.settings().durability() == Durability.POWER;
    if ((isForced || context.isReplicated()) && !files.isEmpty()) {
      log.rewrite(files.get(files.size() - 1));
    }
    for (LogFile file : files.subList(Math.max(0, files.size() - 2), files.size())) {
      if (isForced) {
        log.force(file);
      }
      context.sync().written(log, file);
    }
    if (context.isReplicated()) { // a catch-up takes the snapshots and deletions here for durable
      log.forceDirectories();
    }
  }

  private List<LogFile> files() throws IOException {
    var files = new ArrayList<LogFile>();
    for (long first : LogFile.firstSequenceNrs(directory)) {
      var file =
          new LogFile(persistenceId, directory, first, context.settings().indexIntervalBytes());
      file.markCreated();
      if (wasClosedCleanly) {
        file.markNameDurable();
      }
      files.add(file);
    }
    for (LogFile file : files.subList(0, Math.max(0, files.size() - 1))) {
      file.seal();
      file.index().releaseMemory();
    }
    return files;
  }

  /** Deletes files whose deletion was interrupted by a crash. */
  private static void dropDeleted(List<LogFile> files, long deletedTo) throws IOException {
    while (files.size() > 1 && files.get(1).firstSequenceNr() - 1 <= deletedTo) {
      LogFile file = files.remove(0);
      Files.deleteIfExists(file.path());
      Files.deleteIfExists(file.indexPath());
    }
  }

  /**
   * Finds the end of the newest file in a log. Starts at the last usable sparse index entry, checks
   * every later record, truncates the file after the last complete atomic write, and isolates
   * damage that is followed by intact records. After a crash, such damage comes from unacknowledged
   * writes, which the disk may reorder. It is replaced with a filler record.
   */
  private final class TailRecovery {
    private final LogFile file;
    private final List<RepairReport> damage = new ArrayList<>(); // since the last good write
    private final List<RepairReport> isolated = new ArrayList<>();

    private final boolean isReplayed = context.damaged().isReplayed(persistenceId);
    private long placeholder; // the sequence number of a copy's record for deleted events
    private long keptEnd;
    private long keptSequenceNr;
    private boolean endIsUnknown; // the last write is lost or incomplete

    TailRecovery(LogFile file) {
      this.file = file;
    }

    /** Repairs the file and returns the highest sequence number that the log still has. */
    long recover() throws IOException {
      try (FileHandles.Lease lease = context.handles().open(file.path())) {
        Storage.File target = lease.file();
        if (target instanceof CompressedFile compressed) {
          return adopt(compressed);
        }
        long bytes = target.bytes();
        keptEnd = LogFile.HEADER_BYTES;
        keptSequenceNr = file.firstSequenceNr() - 1;
        OptionalInt incarnation = LogFile.incarnationOf(target);
        if (incarnation.isPresent()) {
          file.incarnation(incarnation.getAsInt());
        } else {
          repairHeader(target, bytes);
        }
        long promised = startFromIndex(target, bytes);
        // Only fsynced records are indexed, so the file is durable up to its last index entry.
        // Without an entry, not even the file header is known to be durable.
        long durableTo = keptEnd == LogFile.HEADER_BYTES ? 0 : keptEnd;
        long highestSeen = scan(target, bytes);
        if (bytes > keptEnd) {
          long to = endIsUnknown ? 0 : highestSeen;
          report(RepairReport.Kind.TORN_TAIL, keptEnd, bytes - keptEnd, to);
          target.truncate(keptEnd);
        }
        if (!wasClosedCleanly) {
          fillIsolated(target);
        }
        if (promised > highestSeen) {
          // The index lists a record that the file lacks. How many records were lost is unknown,
          // because the index does not list every record.
          report(RepairReport.Kind.MISSING_BYTES, keptEnd, 0, 0);
        }
        file.end(keptEnd);
        file.markCached();
        file.markDurable(wasClosedCleanly ? keptEnd : durableTo, file.truncations());
        return keptSequenceNr;
      }
    }

    /** Accepts a compressed file without a scan, because it cannot end in an incomplete write. */
    private long adopt(CompressedFile compressed) {
      file.adoptCompressed(compressed.bytes());
      return compressed.summary().lastSequenceNr();
    }

    private void fillIsolated(Storage.File target) throws IOException {
      for (RepairReport lost : isolated) {
        var filler = ByteBuffer.allocate((int) lost.bytes());
        LogRecord.Header.filler(lost.fromSequenceNr(), lost.bytes()).encode(filler, file.salt());
        target.writeFully(filler.clear(), lost.position());
      }
    }

    private void repairHeader(Storage.File target, long bytes) throws IOException {
      if (bytes > LogFile.HEADER_BYTES) {
        report(RepairReport.Kind.CORRUPT_FILE_HEADER, 0, LogFile.HEADER_BYTES, keptSequenceNr);
      } else {
        // Report a file without records as an interrupted write, not as corruption, because the
        // header is written together with the first records.
        report(RepairReport.Kind.TORN_TAIL, 0, bytes, 0);
      }
      var header = ByteBuffer.allocate(LogFile.HEADER_BYTES);
      file.encodeHeader(header);
      target.writeFully(header.flip(), 0);
    }

    /** Skips the indexed part of the file. Returns the last sequence number in the index, or 0. */
    private long startFromIndex(Storage.File target, long bytes) throws IOException {
      LogFile.SparseIndex index = file.index();
      if (!index.load(context.storage(), file.indexPath())) {
        return 0;
      }
      long promised = index.last() == null ? 0 : index.last().sequenceNr();
      while (index.last() != null && !file.hasRecordAt(target, bytes, index.last())) {
        index.dropLast();
      }
      if (index.last() != null) {
        keptEnd = index.last().position();
        keptSequenceNr = index.last().sequenceNr() - 1;
      }
      return promised;
    }

    private long scan(Storage.File target, long bytes) throws IOException {
      var scanner =
          new RecordScanner(
              target,
              file.salt(),
              keptEnd,
              bytes,
              keptSequenceNr,
              context.settings().readChunkBytes());
      boolean insideWrite = false;
      long writeStart = keptEnd;
      long writeFirst = keptSequenceNr + 1;
      RecordScanner.Found found = scanner.next();
      while (found != RecordScanner.Found.END && !(isReplayed && !damage.isEmpty())) {
        long before = scanner.lastSequenceNr();
        boolean headerLost = found == RecordScanner.Found.DAMAGE;
        endIsUnknown = headerLost || scanner.header().remaining() > 0;
        if (headerLost || !scanner.isBodyIntact()) {
          long from = headerLost ? before + 1 : before;
          long to = headerLost ? scanner.peekSequenceNr() - 1 : from;
          damage.add(RepairReport.corruptRecord(persistenceId, file.path(), scanner, from, to));
          insideWrite = insideWrite && !headerLost;
        } else {
          LogRecord.Header header = scanner.header();
          notePlaceholder(header);
          if (!insideWrite) {
            writeStart = scanner.position();
            writeFirst = header.sequenceNr();
          }
          insideWrite = header.remaining() > 0;
          if (!insideWrite) {
            file.index().offer(writeStart, writeFirst);
            keep(scanner);
          }
        }
        found = scanner.next();
      }
      return scanner.lastSequenceNr();
    }

    private void notePlaceholder(LogRecord.Header header) {
      if (header.isFiller() && header.bodyBytes() == 0) {
        placeholder = header.sequenceNr();
      }
    }

    /**
     * Moves the recovered end of the file past a complete atomic write. Any damage before that
     * write is not a torn tail, so it is reported instead of being truncated.
     */
    private void keep(RecordScanner scanner) {
      damage.forEach(context.repairs()::add);
      isolated.addAll(damage);
      damage.clear();
      keptEnd = scanner.nextPosition();
      keptSequenceNr = scanner.header().sequenceNr();
    }

    private void report(RepairReport.Kind kind, long position, long bytes, long to) {
      if (isReplayed) {
        return; // nothing is lost: the Raft log will replay these writes
      }
      long from = keptSequenceNr + 1;
      context
          .repairs()
          .add(
              new RepairReport(
                  kind,
                  persistenceId,
                  file.path(),
                  position,
                  bytes,
                  from,
                  to == 0 ? 0 : Math.max(from, to)));
    }
  }
}
