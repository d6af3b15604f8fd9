package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.persistence.journal.Storage.WriteBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** One log of a {@link RestoredStore}: a single log file, and at most one snapshot. */
final class RestoredLog {
  private static final Storage DISK = new Storage.Disk();
  private static final int INDEX_INTERVAL_BYTES = 64 << 10;
  private static final int WINDOW_BYTES = 256 << 10;
  private static final String TEMPORARY = "compressed.tmp";

  private final String id;
  private final Path directory;
  private final Path snapshots;
  private final LogFile file;
  private long highest;
  private long fingerprint;

  private RestoredLog(DataDirectory data, String id, long deletedTo) {
    this.id = id;
    this.directory = data.journal().resolve(EscapedName.of(id));
    this.snapshots = data.snapshots().resolve(directory.getFileName());
    this.file = new LogFile(id, directory, deletedTo + 1, INDEX_INTERVAL_BYTES);
    this.highest = deletedTo;
  }

  static RestoredLog create(DataDirectory data, String id, long deletedTo) throws IOException {
    var log = new RestoredLog(data, id, deletedTo);
    LogDirectories.create(DISK, log.directory, id);
    if (deletedTo > 0) {
      DeletionMark.write(DISK, log.directory, deletedTo);
    }
    return log;
  }

  /**
   * Finds the end of a log that an earlier restore has written; empty if any of it is unreadable.
   *
   * @param isDurable whether that restore completed, so that only the end needs to be read
   */
  static Optional<RestoredLog> open(DataDirectory data, String id, boolean isDurable)
      throws IOException {
    Path directory = data.journal().resolve(EscapedName.of(id));
    long deletedTo = DeletionMark.read(DISK, directory);
    // Reading a snapshot is cheap, but only a complete restore proves that none is missing.
    boolean mayLackSnapshot = !isDurable && !LogMarker.isUsedBy(id);
    if (mayLackSnapshot || !LogFile.firstSequenceNrs(directory).equals(List.of(deletedTo + 1))) {
      return Optional.empty();
    }
    var log = new RestoredLog(data, id, deletedTo);
    return log.findEnd(isDurable) ? Optional.of(log) : Optional.empty();
  }

  private boolean findEnd(boolean isDurable) throws IOException {
    file.markCreated();
    try (Storage.File source = CompressedFile.original(DISK.open(file.path()))) {
      LogFile.SparseIndex.Entry start = null;
      if (source instanceof CompressedFile compressed) {
        file.markCompressed();
        start = isDurable ? compressed.floor(compressed.summary().lastSequenceNr()) : null;
      } else if (LogFile.incarnationOf(source).isEmpty()) {
        return false;
      } else if (isDurable && file.index().load(DISK, file.indexPath())) {
        start = file.index().last();
      }
      file.end(source.bytes());
      RecordScanner scanner =
          scanner(source, start == null ? LogFile.HEADER_BYTES : start.position());
      for (var found = scanner.next(); found != RecordScanner.Found.END; found = scanner.next()) {
        if (found == RecordScanner.Found.DAMAGE || !scanner.isBodyIntact()) {
          return false;
        } else if (!isDurable && scanner.header().sequenceNr() != highest + 1) {
          return false; // the backup was damaged, and may have been repaired since
        }
        added(scanner.position(), scanner.header());
      }
      return fingerprint != 0;
    }
  }

  private RecordScanner scanner(Storage.File source, long start) {
    return new RecordScanner(source, file.salt(), start, file.end(), 0, WINDOW_BYTES);
  }

  private void added(long position, LogRecord.Header header) {
    if (!isCompressed()) {
      file.index().offer(position, header.sequenceNr());
    }
    highest = header.sequenceNr();
    fingerprint = header.fingerprint();
  }

  long highest() {
    return highest;
  }

  boolean endsWith(long sequenceNr, long itsFingerprint) {
    return fingerprint != 0 && highest == sequenceNr && fingerprint == itsFingerprint;
  }

  boolean isCompressed() {
    return file.isCompressed();
  }

  void writeSnapshot(LogRecord.Header header, ByteBuffer body) throws IOException {
    LogDirectories.create(DISK, snapshots, id);
    Path path = SnapshotFiles.path(snapshots, header.sequenceNr(), header.timestamp());
    try (Storage.File target = DISK.create(path)) {
      WriteBuffer buffer = target.writeAt(0);
      header.encode(buffer.room(LogRecord.Header.BYTES), LogFile.salt(id, header.sequenceNr()));
      buffer.put(body);
      buffer.finish();
    }
  }

  /** Where the log ends. */
  record End(long bytes, long highest, long fingerprint) {}

  /** Empty if it has no file yet. */
  Optional<End> end() {
    return Optional.of(new End(file.end(), highest, fingerprint)).filter(any -> file.isCreated());
  }

  /** Undoes an append that has failed. */
  void truncate(End end) throws IOException {
    try (Storage.File target = DISK.open(file.path())) {
      target.truncate(end.bytes());
    }
    file.end(end.bytes());
    file.index().dropFrom(end.bytes());
    highest = end.highest();
    fingerprint = end.fingerprint();
  }

  void append(RecordBlocks.Reader records) throws IOException {
    if (!records.next()) {
      return;
    } else if (isCompressed()) {
      throw new IOException("the backup continues " + id + " after it was sealed");
    }
    try (Storage.File target =
        file.isCreated() ? DISK.open(file.path()) : DISK.create(file.path())) {
      WriteBuffer buffer = target.writeAt(file.isCreated() ? file.end() : 0);
      if (!file.isCreated()) {
        file.encodeHeader(buffer.room(LogFile.HEADER_BYTES));
        file.markCreated();
      }
      do {
        LogRecord.Header header = records.header();
        if (header.sequenceNr() <= highest) {
          throw new IOException("the backup repeats event " + header.sequenceNr() + " of " + id);
        }
        header.encode(buffer.room(LogRecord.Header.BYTES), file.salt());
        buffer.put(records.body());
        added(file.end(), header);
        file.end(file.end() + header.recordBytes());
      } while (records.next());
      buffer.finish();
    }
  }

  void append(int serializerId, RecordFollower.Stored event) throws IOException {
    byte[] none = {};
    var names = new LogRecord.Names(event.manifest().getBytes(UTF_8), none, none, none);
    var record =
        new LogRecord(highest + 1, 0, 0, serializerId, names, new ByteBuffer[] {event.payload()});
    var bytes = ByteBuffer.allocate(record.recordBytes());
    record.encode(bytes, 0, 0);
    var blocks = new RecordBlocks.Writer();
    blocks.addEvent(LogRecord.Header.decode(bytes, 0, 0), bytes.position(LogRecord.Header.BYTES));
    append(new RecordBlocks.Reader(ByteBuffer.wrap(blocks.drain())));
  }

  void compress() throws IOException {
    if (!file.isCreated() || FrameCodec.failure().isPresent()) {
      return;
    }
    Path temporary = directory.resolve(TEMPORARY);
    try (Storage.File original = DISK.open(file.path())) {
      long estimate =
          (long) (file.end() * CompressedFileWriter.estimateRatio(original, file.end()));
      if (!LogCompression.isWorthIt(file.end(), estimate)) {
        DISK.create(LogFile.sibling(file.path(), LogCompression.SKIP_SUFFIX)).close();
        return;
      }
      try (Storage.File target = DISK.create(temporary)) {
        var unused =
            CompressedFileWriter.write(original, file.end(), id, file.firstSequenceNr(), target);
      } catch (IOException failure) {
        DISK.delete(temporary);
        throw failure;
      }
    }
    DISK.delete(file.indexPath());
    DISK.move(temporary, file.path());
    file.markCompressed();
    file.index().releaseMemory();
  }

  /** See {@link RestoredStore#bundle}. */
  Path bundle() throws IOException {
    Path bundle = directory.resolve(TEMPORARY);
    DISK.delete(bundle);
    try (Storage.File original = CompressedFile.original(DISK.open(file.path()));
        Storage.File target = DISK.create(bundle)) {
      CompressedFile.Summary part =
          CompressedFileWriter.write(
              new WithoutIncarnation(original), file.end(), id, file.firstSequenceNr(), target);
      var table = ByteBuffer.allocate(LogBundle.ENTRY_BYTES + LogBundle.TRAILER_BYTES);
      LogBundle.endTable(table.putLong(part.storedBytes()).putLong(part.lastSequenceNr()), 1);
      target.writeFully(table, part.storedBytes());
    }
    return bundle;
  }

  /** A log file whose only random bytes read as zeros. */
  private record WithoutIncarnation(Storage.File file) implements Storage.File {
    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      int start = target.position();
      int count = file.read(target, position);
      long end = Math.min(LogFile.HEADER_BYTES, position + count);
      for (long at = Math.max(position, LogFile.INCARNATION_AT); at < end; at++) {
        target.put(start + (int) (at - position), (byte) 0);
      }
      return count;
    }

    @Override
    public int write(ByteBuffer source, long position) throws IOException {
      return file.write(source, position);
    }

    @Override
    public void force() throws IOException {
      file.force();
    }

    @Override
    public void truncate(long bytes) throws IOException {
      file.truncate(bytes);
    }

    @Override
    public long bytes() throws IOException {
      return file.bytes();
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  void sync() throws IOException {
    DISK.delete(directory.resolve(TEMPORARY)); // left by an interrupted restore
    for (Path each : List.of(directory, snapshots)) {
      if (FileStatus.exists(each)) {
        for (Path child : FileStatus.list(each)) {
          FileSupport.syncDirectory(child); // also works for a file
        }
        DISK.syncDirectory(each);
      }
    }
    if (file.index().hasUnflushed(file.end())) {
      file.index().flush(DISK, file.indexPath(), file.end());
    }
  }

  void delete() throws IOException {
    DISK.deleteTree(directory);
    DISK.deleteTree(snapshots);
  }
}
