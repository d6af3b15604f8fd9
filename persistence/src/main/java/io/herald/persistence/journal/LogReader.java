package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;

/**
 * Reads the committed events of a log in order, one chunk per call. Between calls, a reader retains
 * only its position. Blocking, so it must run on the store's dispatcher. It reports damage and
 * skips it; use {@link #failingAtMissingFiles} to fail at missing files instead.
 */
final class LogReader {
  private final EventLog log;
  private final EventLog.Context context;
  private final long toSequenceNr;
  private LogFile file; // null until the file that contains nextSequenceNr has been located
  private long position;
  private long lastSequenceNr; // belongs to the last record before position
  private long nextSequenceNr; // the lowest sequence number not read yet
  private long missingTo; // the end of the gap in sequence numbers before the current file
  private boolean failsAtMissingFiles;
  private boolean done;

  LogReader(EventLog log, long fromSequenceNr, long toSequenceNr) {
    this.log = log;
    this.context = log.context();
    this.nextSequenceNr = Math.max(1, fromSequenceNr);
    this.toSequenceNr = toSequenceNr;
  }

  /** Makes reads throw {@link MissingEventsException} instead of skipping a missing file. */
  LogReader failingAtMissingFiles() {
    failsAtMissingFiles = true;
    return this;
  }

  String persistenceId() {
    return log.persistenceId();
  }

  long nextSequenceNr() {
    return nextSequenceNr;
  }

  /** True if the log has since been recovered or purged, so this reader will not see new events. */
  boolean isStale() {
    return log.isClosed();
  }

  /** Whether the requested range has been read, or the sink wants no more records. */
  boolean isDone() {
    return done || nextSequenceNr > toSequenceNr;
  }

  /** Passes about one chunk of records to the sink. Returns false if there are no more for now. */
  boolean read(Sink sink) throws IOException {
    log.checkIsComplete();
    boolean hasMore = readChunk(sink);
    log.checkIsComplete(); // fails if this read found damage that a replica can repair
    return hasMore;
  }

  private boolean readChunk(Sink sink) throws IOException {
    EventLog.View view = log.view();
    nextSequenceNr = Math.max(nextSequenceNr, view.deletedTo() + 1);
    if (isDone()) {
      return false;
    } else if (nextSequenceNr > view.highestSequenceNr() || view.files().isEmpty()) {
      if (failsAtItsEnd()) {
        throw missing(MissingEventsException.TO_THE_END);
      }
      return false;
    }
    try {
      if (file == null) {
        locate(view);
      }
      if (!failsAtMissingFiles || nextSequenceNr > missingTo) {
        return read(view, sink);
      }
    } catch (NoSuchFileException e) {
      // The file was deleted during the read. If the deletion was intended, skip the file.
      if (log.isClosed() && !failsAtMissingFiles) {
        done = true;
        return false;
      }
      if (log.view().equals(view)) {
        log.noteDamage(e);
        log.checkIsComplete();
        LogFile next = view.after(file);
        throw missing(next == null ? view.highestSequenceNr() : next.firstSequenceNr() - 1);
      }
      file = null;
      return true;
    } catch (IOException e) {
      log.noteDamage(e);
      throw e;
    }
    throw missing(missingTo);
  }

  private boolean failsAtItsEnd() {
    return failsAtMissingFiles && log.lacksItsEnd();
  }

  private MissingEventsException missing(long to) {
    return new MissingEventsException(log.persistenceId(), nextSequenceNr, to);
  }

  /** The position at which to start reading the file of a view that has the first event. */
  long startIn(EventLog.View view) throws IOException {
    locate(view);
    return position;
  }

  private void locate(EventLog.View view) throws IOException {
    file = view.files().get(view.fileOf(nextSequenceNr));
    missingTo = file.firstSequenceNr() - 1;
    LogFile.SparseIndex.Entry entry =
        nextSequenceNr <= file.firstSequenceNr() ? null : indexed(nextSequenceNr);
    position = entry == null ? LogFile.HEADER_BYTES : entry.position();
    lastSequenceNr = entry == null ? file.firstSequenceNr() - 1 : entry.sequenceNr() - 1;
  }

  /** The last indexed record at or before a sequence number, or null to start at the beginning. */
  private LogFile.SparseIndex.Entry indexed(long sequenceNr) throws IOException {
    if (!file.index().isOnDiskOnly()) {
      LogFile.SparseIndex.Entry entry = file.index().floor(sequenceNr);
      // If the background sync has just freed the in-memory index, read the index file instead.
      if (entry != null || !file.index().isOnDiskOnly()) {
        return entry;
      }
    }
    try (FileHandles.Lease lease = context.handles().open(file.path())) {
      Storage.File target = lease.file();
      if (target instanceof CompressedFile compressed) {
        return compressed.floor(sequenceNr);
      }
      var index = newIndex();
      if (index.load(context.storage(), file.indexPath())) {
        LogFile.SparseIndex.Entry entry = index.floor(sequenceNr);
        boolean usable =
            index.isComplete(target.bytes())
                && (entry == null || file.hasRecordAt(target, target.bytes(), entry));
        if (usable) {
          return entry;
        }
      }
      return rebuiltIndex(target).floor(sequenceNr);
    }
  }

  private LogFile.SparseIndex newIndex() {
    return new LogFile.SparseIndex(context.settings().indexIntervalBytes(), file.salt());
  }

  private LogFile.SparseIndex rebuiltIndex(Storage.File target) throws IOException {
    var index = newIndex();
    long bytes = target.bytes();
    var scanner =
        new RecordScanner(
            target,
            file.salt(),
            LogFile.HEADER_BYTES,
            bytes,
            file.firstSequenceNr() - 1,
            context.settings().readChunkBytes());
    boolean insideWrite = false;
    RecordScanner.Found found = scanner.next();
    while (found != RecordScanner.Found.END) {
      if (found == RecordScanner.Found.RECORD) {
        if (!insideWrite) {
          index.offer(scanner.position(), scanner.header().sequenceNr());
        }
        insideWrite = scanner.header().remaining() > 0;
      }
      found = scanner.next();
    }
    index.flush(context.storage(), file.indexPath(), bytes);
    return index;
  }

  private boolean read(EventLog.View view, Sink sink) throws IOException {
    log.writeBack();
    try (FileHandles.Lease lease = context.handles().open(file.path())) {
      boolean isNewest = view.isLast(file);
      long limit = isNewest ? view.end() : lease.file().bytes();
      if (position < limit) {
        scan(lease.file(), limit, sink);
      }
      if (lease.file() instanceof CompressedFile compressed && compressed.hasDamagedCopy()) {
        report(RepairReport.corruptIndex(log.persistenceId(), file.path()));
      }
      if (position < limit) {
        return !isDone();
      }
      if (isNewest) {
        if (failsAtItsEnd()) { // return this chunk now, and throw on the next call
          nextSequenceNr = Math.max(nextSequenceNr, view.highestSequenceNr() + 1);
        }
        return failsAtItsEnd();
      }
    }
    return moveOn(view.after(file));
  }

  private boolean moveOn(LogFile next) throws IOException {
    if (next == null) {
      return false;
    }
    long before = next.firstSequenceNr() - 1;
    if (lastSequenceNr < before) {
      // A file in between is missing, or this one was truncated exactly at a record boundary.
      long from = lastSequenceNr + 1;
      var kind = RepairReport.Kind.MISSING_BYTES;
      report(new RepairReport(kind, log.persistenceId(), file.path(), position, 0, from, before));
      nextSequenceNr = Math.max(nextSequenceNr, from);
      missingTo = before;
    }
    file = next;
    position = LogFile.HEADER_BYTES;
    lastSequenceNr = Math.max(lastSequenceNr, before);
    return true;
  }

  private void scan(Storage.File target, long limit, Sink sink) throws IOException {
    int chunkBytes = context.settings().readChunkBytes();
    // Stop at 3/4 of the scanner's read buffer, so that the last record usually still fits in it.
    // The next call continues from there.
    long until = position + chunkBytes - chunkBytes / 4;
    var scanner =
        new RecordScanner(target, file.salt(), position, limit, lastSequenceNr, chunkBytes);
    while (position < until && !isDone()) {
      RecordScanner.Found found = scanner.next();
      if (found == RecordScanner.Found.END) {
        return;
      }
      boolean isWanted =
          found == RecordScanner.Found.RECORD && scanner.header().sequenceNr() >= nextSequenceNr;
      boolean isIntact = isWanted && scanner.isBodyIntact();
      boolean isDamaged = found == RecordScanner.Found.DAMAGE || (isWanted && !isIntact);
      if (isDamaged && log.tryRepair(file, scanner.nextPosition())) {
        return; // retry at the same position
      }
      if (found == RecordScanner.Found.DAMAGE) {
        reportDamage(scanner);
      } else if (isWanted) {
        // A chunk is limited by the memory that its events take once they are decoded.
        until -= isIntact ? CompressedPayload.growthBytes(scanner.header(), scanner.body()) : 0;
        take(scanner, isIntact, sink);
      }
      position = scanner.nextPosition();
      lastSequenceNr = Math.max(lastSequenceNr, scanner.lastSequenceNr());
    }
  }

  private void reportDamage(RecordScanner scanner) throws IOException {
    long from = scanner.lastSequenceNr() + 1;
    long next = scanner.peekSequenceNr();
    if (next == 0) {
      // The rest of the file is damaged.
      EventLog.View view = log.view();
      LogFile nextFile = view.after(file);
      next = nextFile == null ? view.highestSequenceNr() + 1 : nextFile.firstSequenceNr();
      lastSequenceNr = next - 1;
    }
    report(scanner, from, next - 1);
  }

  private void take(RecordScanner scanner, boolean isIntact, Sink sink) throws IOException {
    LogRecord.Header header = scanner.header();
    if (header.sequenceNr() > toSequenceNr) {
      done = true;
    } else if (!isIntact) {
      report(scanner, header.sequenceNr(), header.sequenceNr());
      nextSequenceNr = header.sequenceNr() + 1;
    } else {
      nextSequenceNr = header.sequenceNr() + 1;
      done = !header.isFiller() && !sink.accept(header, scanner.body());
    }
  }

  private void report(RecordScanner scanner, long from, long to) throws IOException {
    report(RepairReport.corruptRecord(log.persistenceId(), file.path(), scanner, from, to));
  }

  private void report(RepairReport damage) throws IOException {
    log.checkIsComplete();
    context.repairs().add(damage);
    log.checkIsComplete(); // a replicated store throws until the log is repaired
  }

  interface Sink {
    /**
     * Receives one record.
     *
     * @param body the record's manifest, writer ID, adapter manifest, metadata and payload. The
     *     buffer is valid only during the call
     * @return false if no more records are wanted
     */
    boolean accept(LogRecord.Header header, ByteBuffer body);
  }
}
