package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ThreadLocalRandom;

/**
 * One append-only file of events. It is named after its first sequence number, padded to 19 digits,
 * so a sorted directory listing gives the log order and each name implies the last number in the
 * previous file.
 *
 * <pre>
 *  0  magic    8  "HERALDLG"
 *  8  version  4  1
 * 12  incarnation 4  a random number
 * 16  records, see {@link LogRecord}
 * </pre>
 *
 * <p>A sealed file may be replaced by a {@link CompressedFile} of the same name.
 */
final class LogFile {
  static final int HEADER_BYTES = 16;
  static final int INCARNATION_AT = 12;
  static final String SUFFIX = ".log";

  private static final long MAGIC = 0x48455241_4C444C47L;
  private static final int VERSION = 1;
  private static final int NAME_DIGITS = 19;

  private final Path path;
  private final long firstSequenceNr;
  private final long salt;
  private final SparseIndex index;
  private int incarnation = ThreadLocalRandom.current().nextInt();

  // The following fields are guarded by the EventLog that this file belongs to.
  private long end = HEADER_BYTES;
  private long cachedTo;
  private long durableTo;
  private int truncations;
  private UnsyncedWrites unsynced; // null if there are none
  private boolean created;
  private boolean sealed;
  private boolean needsMarker;
  // Written by the thread that fsyncs the file.
  private volatile boolean nameDurable;
  private volatile boolean mustBeRewritten;
  private volatile boolean discarded;
  private volatile boolean compressed;

  LogFile(String persistenceId, Path directory, long firstSequenceNr, int indexIntervalBytes) {
    this.path = directory.resolve(name(firstSequenceNr));
    this.firstSequenceNr = firstSequenceNr;
    this.needsMarker = LogMarker.isUsedBy(persistenceId);
    this.salt = salt(persistenceId, firstSequenceNr);
    this.index = new SparseIndex(indexIntervalBytes, salt);
  }

  static String name(long firstSequenceNr) {
    String digits = Long.toString(firstSequenceNr);
    return "0".repeat(NAME_DIGITS - digits.length()) + digits + SUFFIX;
  }

  /** The first sequence number of each log file in a directory, in ascending order. */
  static List<Long> firstSequenceNrs(Path directory) throws IOException {
    return FileStatus.list(directory).stream()
        .map(LogFile::firstSequenceNrOf)
        .flatMap(Optional::stream)
        .toList();
  }

  /** The first sequence number in a file name, or empty if the file is not a log file. */
  static Optional<Long> firstSequenceNrOf(Path path) {
    String name = path.getFileName().toString();
    if (name.length() != NAME_DIGITS + SUFFIX.length() || !name.endsWith(SUFFIX)) {
      return Optional.empty();
    }
    try {
      long first = Long.parseLong(name, 0, NAME_DIGITS, 10);
      return first > 0 ? Optional.of(first) : Optional.empty();
    } catch (NumberFormatException e) {
      return Optional.empty();
    }
  }

  /**
   * The per-file value that is mixed into record header checksums. It is derived from the ID and
   * the file name, because a random salt would have to be stored, and could be damaged.
   */
  static long salt(String persistenceId, long firstSequenceNr) {
    long mixed = firstSequenceNr * 0x9E3779B97F4A7C15L;
    for (int i = 0; i < persistenceId.length(); i++) {
      mixed = (mixed ^ persistenceId.charAt(i)) * 0xBF58476D1CE4E5B9L;
      mixed ^= mixed >>> 31;
    }
    return mixed;
  }

  void encodeHeader(ByteBuffer target) {
    target.putLong(MAGIC).putInt(VERSION).putInt(incarnation);
  }

  /** The random ID (incarnation) in a log file's header; empty if the header is invalid. */
  static OptionalInt incarnationOf(Storage.File file) throws IOException {
    var header = ByteBuffer.allocate(HEADER_BYTES);
    if (file.readFully(header, 0) < HEADER_BYTES || header.getLong(0) != MAGIC) {
      return OptionalInt.empty();
    }
    VersionField.check(file, header.getInt(8), VERSION, false);
    return header.getInt(8) == VERSION
        ? OptionalInt.of(header.getInt(INCARNATION_AT))
        : OptionalInt.empty();
  }

  /** Distinguishes this file from an earlier, purged file with the same name. */
  int incarnation() {
    return incarnation;
  }

  void incarnation(int found) {
    incarnation = found;
  }

  Path path() {
    return path;
  }

  long firstSequenceNr() {
    return firstSequenceNr;
  }

  long salt() {
    return salt;
  }

  Path indexPath() {
    return sibling(path, SparseIndex.SUFFIX);
  }

  static Path sibling(Path path, String suffix) {
    String name = path.getFileName().toString();
    return path.resolveSibling(name.substring(0, name.length() - SUFFIX.length()) + suffix);
  }

  SparseIndex index() {
    return index;
  }

  /** Whether the file contains the record that an index entry points to. */
  boolean hasRecordAt(Storage.File target, long bytes, SparseIndex.Entry entry) throws IOException {
    if (entry.position() + LogRecord.Header.BYTES > bytes) {
      return false;
    }
    var buffer = ByteBuffer.allocate(LogRecord.Header.BYTES);
    target.readFully(buffer, entry.position());
    LogRecord.Header header = LogRecord.Header.decode(buffer, 0, salt);
    return header != null && header.sequenceNr() == entry.sequenceNr();
  }

  /** The position after the last record, including records not yet visible to readers. */
  long end() {
    return end;
  }

  void end(long position) {
    truncations += position < end ? 1 : 0;
    end = position;
    cachedTo = Math.min(cachedTo, position);
    durableTo = Math.min(durableTo, position);
  }

  /** Marks all data so far as possibly being only in the page cache. */
  void markCached() {
    cachedTo = end;
  }

  /** The writes since the last fsync, or null if there were none. */
  UnsyncedWrites unsynced() {
    return unsynced;
  }

  void unsynced(UnsyncedWrites writes) {
    unsynced = writes;
  }

  /** Records that a write at this position is about to use the lease. */
  void noteWrite(FileHandles.Lease lease, long position) {
    if (unsynced == null) {
      unsynced = new UnsyncedWrites(lease.opening(), position);
    } else if (position < unsynced.from()) { // after a rollback
      unsynced = new UnsyncedWrites(unsynced.opening(), position);
    }
  }

  void markTruncated() {
    truncations++;
  }

  int truncations() {
    return truncations;
  }

  /**
   * Records a successful fsync. Returns false and records nothing if the file has been truncated
   * since the fsync started, because its end may now contain different data that was not synced.
   *
   * @param position the end of the file when the fsync started
   * @param truncationsBefore {@link #truncations} when the fsync started
   */
  boolean markDurable(long position, int truncationsBefore) {
    if (truncations == truncationsBefore) {
      durableTo = Math.max(durableTo, position);
      mustBeRewritten = false;
    }
    return truncations == truncationsBefore;
  }

  long durableTo() {
    return durableTo;
  }

  /** Whether everything in this file is either fsynced or also stored in the {@link CommitLog}. */
  boolean isDurable() {
    return nameDurable && durableTo >= cachedTo;
  }

  void markFsyncFailed() {
    mustBeRewritten = true;
  }

  /**
   * Whether an fsync has failed, so that the data after {@link #durableTo} must be written again.
   * The operating system considers those pages written, and the next fsync would skip them.
   */
  boolean mustBeRewritten() {
    return mustBeRewritten;
  }

  boolean isCreated() {
    return created;
  }

  void markCreated() {
    created = true;
  }

  /** True once deletion has started. The path may then belong to another file. */
  boolean isDiscarded() {
    return discarded;
  }

  void markDiscarded() {
    discarded = true;
  }

  /** Whether this is a {@link CompressedFile}. Recovery sets this flag only for the newest file. */
  boolean isCompressed() {
    return compressed;
  }

  void markCompressed() {
    compressed = true;
  }

  /** Marks this file as compressed, sealed and durable. {@code bytes} is its uncompressed size. */
  void adoptCompressed(long bytes) {
    markCompressed();
    seal();
    index.releaseMemory();
    end(bytes);
    markDurable(bytes, truncations);
  }

  /** True once the directory entry has been forced to disk. */
  boolean isNameDurable() {
    return nameDurable;
  }

  void markNameDurable() {
    nameDurable = true;
  }

  /** Whether this file's {@link LogMarker} may still have to be created. */
  boolean needsMarker() {
    return needsMarker;
  }

  void markerCreated() {
    needsMarker = false;
  }

  boolean isSealed() {
    return sealed;
  }

  void seal() {
    sealed = true;
  }

  /**
   * Maps sequence numbers to positions in a log file, with one entry for every {@code
   * intervalBytes} of the file. Entries always point at the first record of an atomic write. The
   * on-disk copy (the sidecar) is safe to delete at any time, because it can be rebuilt from the
   * log file.
   *
   * <pre>
   *  0  magic 8 "HERALDIX"
   *  8  entries of 20 bytes: position 8, sequence number 8, CRC32C 4 (mixed with the file's salt)
   * </pre>
   */
  static final class SparseIndex {
    static final String SUFFIX = ".idx";
    static final int HEADER_BYTES = 8;
    static final int ENTRY_BYTES = 20;

    private static final long MAGIC = 0x48455241_4C444958L;

    private final int intervalBytes;
    private final long salt;
    private long[] positions = new long[1];
    private long[] sequenceNrs = new long[1];
    private int size;
    private int flushed;
    private boolean onDiskOnly;
    private boolean sidecarIsWrong; // the on-disk copy contains invalid entries

    record Entry(long position, long sequenceNr) {}

    SparseIndex(int intervalBytes, long salt) {
      this.intervalBytes = intervalBytes;
      this.salt = salt;
    }

    /** Adds a record if it is far enough from the last entry. */
    synchronized void offer(long position, long sequenceNr) {
      long last = size == 0 ? HEADER_BYTES : positions[size - 1];
      if (position - last >= intervalBytes) {
        add(position, sequenceNr);
      }
    }

    private void add(long position, long sequenceNr) {
      if (size == positions.length) {
        positions = Arrays.copyOf(positions, size * 2);
        sequenceNrs = Arrays.copyOf(sequenceNrs, size * 2);
      }
      positions[size] = position;
      sequenceNrs[size] = sequenceNr;
      size++;
    }

    /** The last entry at or before a sequence number, or null if there is none. */
    synchronized Entry floor(long sequenceNr) {
      int found = Arrays.binarySearch(sequenceNrs, 0, size, sequenceNr);
      int at = found >= 0 ? found : -found - 2;
      return at < 0 ? null : new Entry(positions[at], sequenceNrs[at]);
    }

    synchronized Entry last() {
      return size == 0 ? null : new Entry(positions[size - 1], sequenceNrs[size - 1]);
    }

    synchronized void dropLast() {
      size--;
      flushed = 0;
      sidecarIsWrong = true;
    }

    /** Removes the entries at or after a position, because the file has been truncated. */
    synchronized void dropFrom(long position) {
      while (size > 0 && positions[size - 1] >= position) {
        dropLast();
      }
    }

    /** Whether the index seems complete, because its last entry points near the end of the file. */
    synchronized boolean isComplete(long fileBytes) {
      long last = size == 0 ? HEADER_BYTES : positions[size - 1];
      return fileBytes - last <= 4L * intervalBytes + (1 << 22);
    }

    /** Frees the in-memory entries of a sealed file. They are reloaded from disk when needed. */
    synchronized void releaseMemory() {
      positions = new long[0];
      sequenceNrs = new long[0];
      size = 0;
      onDiskOnly = true;
    }

    synchronized boolean isOnDiskOnly() {
      return onDiskOnly;
    }

    /** Whether the index file on disk is out of date for the records below {@code durableEnd}. */
    synchronized boolean hasUnflushed(long durableEnd) {
      return sidecarIsWrong || (flushed < size && positions[flushed] < durableEnd);
    }

    /** Writes new index entries to disk, but only for fsynced records, which survive a crash. */
    synchronized void flush(Storage storage, Path sidecar, long durableEnd) throws IOException {
      if (onDiskOnly) {
        return;
      }
      flushed = FileStatus.exists(sidecar) ? flushed : 0;
      int until = flushed;
      while (until < size && positions[until] < durableEnd) {
        until++;
      }
      if (until == flushed && flushed > 0) {
        return;
      }
      try (Storage.File file = flushed == 0 ? storage.create(sidecar) : storage.open(sidecar)) {
        var bytes = ByteBuffer.allocate(HEADER_BYTES + (until - flushed) * ENTRY_BYTES);
        if (flushed == 0) {
          bytes.putLong(MAGIC);
        }
        for (int i = flushed; i < until; i++) {
          bytes.putLong(positions[i]).putLong(sequenceNrs[i]);
          bytes.putInt(checksum(positions[i], sequenceNrs[i]));
        }
        long at = flushed == 0 ? 0 : HEADER_BYTES + (long) flushed * ENTRY_BYTES;
        file.writeFully(bytes.flip(), at);
      }
      flushed = until;
      sidecarIsWrong = false;
    }

    /** Reads the index file up to its first invalid entry. Returns false if it is unusable. */
    synchronized boolean load(Storage storage, Path sidecar) throws IOException {
      ByteBuffer bytes;
      try (Storage.File file = storage.open(sidecar)) {
        bytes = ByteBuffer.allocate((int) Math.min(file.bytes(), 1 << 28));
        file.readFully(bytes, 0);
      } catch (NoSuchFileException e) {
        return false;
      }
      bytes.flip();
      if (bytes.remaining() < HEADER_BYTES || bytes.getLong() != MAGIC) {
        var unused = FileFormat.content(sidecar, bytes.array());
        return false;
      }
      size = 0;
      while (bytes.remaining() >= ENTRY_BYTES) {
        long position = bytes.getLong();
        long sequenceNr = bytes.getLong();
        boolean ascending = size == 0 || position > positions[size - 1];
        if (bytes.getInt() != checksum(position, sequenceNr) || !ascending) {
          // Keep the valid entries. The next flush rewrites the index file.
          flushed = 0;
          return true;
        }
        add(position, sequenceNr);
      }
      flushed = bytes.hasRemaining() ? 0 : size;
      return true;
    }

    private int checksum(long position, long sequenceNr) {
      var entry = ByteBuffer.allocate(16).putLong(position).putLong(sequenceNr);
      return LogRecord.crc32c(entry.flip()) ^ Long.hashCode(salt);
    }
  }
}
