package io.herald.persistence.journal;

import java.io.IOException;
import java.lang.ref.SoftReference;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.ToLongFunction;

/**
 * A read-only view of a compressed {@link LogFile} that returns the original bytes at their
 * original positions. Thread-safe. {@link CompressedFileWriter} creates the file:
 *
 * <pre>
 * summary | frame header, zstd frame | ... | index: all frame headers again | summary
 * </pre>
 *
 * <p>Everything but the zstd frames is stored twice, so damage to one copy loses nothing. A damaged
 * frame reads as zeros, which a {@link RecordScanner} reports like damage in any other log file.
 */
final class CompressedFile implements Storage.File {
  private static final ThreadLocal<Buffers> PER_THREAD = ThreadLocal.withInitial(Buffers::new);

  private final Storage.File stored;
  private final Summary summary;
  private volatile boolean hasDamagedCopy;

  // Softly referenced to limit heap use, because thousands of files stay open while unused.
  private volatile SoftReference<List<Frame>> index = new SoftReference<>(null);

  private CompressedFile(Storage.File stored, Summary summary, boolean hasDamagedCopy) {
    this.stored = stored;
    this.summary = summary;
    this.hasDamagedCopy = hasDamagedCopy;
  }

  /**
   * Opens a compressed file. Closing the view closes the stored file.
   *
   * @return empty if neither end of the file has an intact summary
   */
  static Optional<CompressedFile> open(Storage.File stored) throws IOException {
    Summary first = Summary.read(stored, 0);
    if (first != null) {
      return Optional.of(new CompressedFile(stored, first, false));
    }
    if (LogFile.incarnationOf(stored).isPresent()) {
      return Optional.empty(); // the file is uncompressed, so do not parse its end as a summary
    }
    long bytes = stored.bytes();
    Summary last = bytes < Summary.BYTES ? null : Summary.read(stored, bytes - Summary.BYTES);
    return last == null || last.storedBytes() != bytes
        ? Optional.empty()
        : Optional.of(new CompressedFile(stored, last, true));
  }

  /** Wraps a log file so that reads decompress it if necessary. Closes the file on failure. */
  static Storage.File original(Storage.File stored) throws IOException {
    try {
      Optional<CompressedFile> compressed = open(stored);
      return compressed.isPresent() ? compressed.get() : stored;
    } catch (IOException | RuntimeException e) {
      stored.close();
      throw e;
    }
  }

  Summary summary() {
    return summary;
  }

  /** Whether one of the two copies of the file's metadata was found damaged. No events are lost. */
  boolean hasDamagedCopy() {
    return hasDamagedCopy;
  }

  /** Checks both copies of the summary and of every frame header; see {@link #hasDamagedCopy}. */
  void checkCopies() throws IOException {
    var header = ByteBuffer.allocate(Frame.BYTES);
    for (Frame frame : frames()) {
      boolean isComplete = stored.readFully(header.clear(), frame.at()) == Frame.BYTES;
      if (!isComplete || !frame.equals(Frame.decode(header, 0))) {
        hasDamagedCopy = true;
      }
    }
    if (!summary.equals(Summary.read(stored, summary.storedBytes() - Summary.BYTES))) {
      hasDamagedCopy = true;
    }
  }

  /** Whether every byte of the stored file matches its checksum. Decompresses nothing. */
  boolean isIntact() throws IOException {
    checkCopies();
    var content = ByteBuffer.allocate(FrameCodec.STORED_BYTES_MAX);
    for (Frame frame : frames()) {
      stored.readFully(content.clear().limit(frame.storedBytes()), frame.at() + Frame.BYTES);
      if (LogRecord.crc32c(content.flip()) != frame.storedChecksum()) {
        return false;
      }
    }
    return !hasDamagedCopy && stored.bytes() == summary.storedBytes();
  }

  /** The last indexed record at or before a sequence number; otherwise the file's first record. */
  LogFile.SparseIndex.Entry floor(long sequenceNr) throws IOException {
    List<Frame> frames = frames();
    int found = floor(frames, Frame::sequenceNr, sequenceNr);
    return found < 0
        ? new LogFile.SparseIndex.Entry(LogFile.HEADER_BYTES, summary.firstSequenceNr())
        : new LogFile.SparseIndex.Entry(
            frames.get(found).recordPosition(), frames.get(found).sequenceNr());
  }

  /** The position of the next indexed record, where a reader can resume after corrupt data. */
  OptionalLong writeAfter(long position) throws IOException {
    return frames().stream()
        .mapToLong(Frame::recordPosition)
        .filter(at -> at > position)
        .findFirst();
  }

  /** The index of the last frame whose key is at most the value; −1 if there is none. */
  private static int floor(List<Frame> frames, ToLongFunction<Frame> key, long value) {
    int low = 0;
    int high = frames.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (key.applyAsLong(frames.get(middle)) <= value) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low - 1;
  }

  @Override
  public int read(ByteBuffer target, long position) throws IOException {
    if (position >= summary.bytes()) {
      return -1;
    }
    List<Frame> frames = frames();
    int found = floor(frames, Frame::position, position);
    long next = found + 1 < frames.size() ? frames.get(found + 1).position() : summary.bytes();
    Frame frame = found < 0 ? null : frames.get(found);
    ByteBuffer plain =
        frame != null && position < frame.end() ? PER_THREAD.get().load(stored, frame) : null;
    if (plain == null) {
      int lost = (int) Math.min(target.remaining(), next - position);
      target.put(new byte[lost]);
      return lost;
    }
    int count = (int) Math.min(target.remaining(), frame.end() - position);
    target.put(plain.slice((int) (position - frame.position()), count));
    return count;
  }

  private List<Frame> frames() throws IOException {
    List<Frame> frames = index.get();
    if (frames == null) {
      frames = readIndex();
      if (frames.size() < summary.frames()) {
        hasDamagedCopy = true;
        frames = findFrames();
      }
      index = new SoftReference<>(frames);
    }
    return frames;
  }

  /** The intact entries of the index. */
  private List<Frame> readIndex() throws IOException {
    var entries = ByteBuffer.allocate(summary.frames() * Frame.BYTES);
    int bytes = stored.readFully(entries, summary.indexAt());
    List<Frame> frames = new ArrayList<>(summary.frames());
    for (int at = 0; at + Frame.BYTES <= bytes; at += Frame.BYTES) {
      Frame frame = Frame.decode(entries, at);
      if (frame != null) {
        frames.add(frame);
      }
    }
    return frames;
  }

  /**
   * Rebuilds a damaged index by scanning the file for frame headers. A header is recognized because
   * it stores its own file position.
   */
  private List<Frame> findFrames() throws IOException {
    List<Frame> frames = new ArrayList<>();
    var window = ByteBuffer.allocate(4096);
    long at = Summary.BYTES;
    while (at < summary.indexAt() && stored.readFully(window.clear(), at) >= Frame.BYTES) {
      Frame frame = null;
      int i = 0;
      for (; frame == null && i + Frame.BYTES <= window.position(); i++) {
        frame = window.getLong(i) == at + i ? Frame.decode(window, i) : null;
      }
      if (frame == null) {
        at += i;
      } else {
        frames.add(frame);
        at = frame.at() + Frame.BYTES + frame.storedBytes();
      }
    }
    return frames;
  }

  /** The uncompressed size. */
  @Override
  public long bytes() {
    return summary.bytes();
  }

  @Override
  public int write(ByteBuffer source, long position) throws IOException {
    throw new IOException("a compressed log file cannot be written");
  }

  @Override
  public void truncate(long bytes) throws IOException {
    if (bytes < bytes()) { // a rollback may truncate to the current size, which is a no-op
      throw new IOException("a compressed log file cannot be truncated");
    }
  }

  @Override
  public void force() throws IOException {
    stored.force();
  }

  @Override
  public void close() throws IOException {
    stored.close();
  }

  @Override
  public String toString() {
    return stored.toString();
  }

  /**
   * Describes the whole file.
   *
   * <pre>
   *  0  magic                  8  "HERALDZS"
   *  8  version                4  1
   * 12  frames                 4
   * 16  bytes                  8
   * 24  first sequence number  8
   * 32  last sequence number   8
   * 40  position of the index  8
   * 48  CRC32C                 4  of bytes 0 to 47
   * </pre>
   *
   * @param bytes the size of the original
   * @param firstSequenceNr the number in the name of the original
   */
  record Summary(int frames, long bytes, long firstSequenceNr, long lastSequenceNr, long indexAt) {
    static final int BYTES = 52;

    private static final long MAGIC = 0x48455241_4C445A53L;
    private static final int VERSION = 1;

    /** The size of the compressed file. */
    long storedBytes() {
      return indexAt + (long) frames * Frame.BYTES + BYTES;
    }

    ByteBuffer encode() {
      var target = ByteBuffer.allocate(BYTES).putLong(MAGIC).putInt(VERSION).putInt(frames);
      target.putLong(bytes).putLong(firstSequenceNr).putLong(lastSequenceNr).putLong(indexAt);
      return target.putInt(checksum(target, 0, BYTES)).flip();
    }

    /** Returns null if there is no intact summary at the position. */
    private static Summary read(Storage.File file, long position) throws IOException {
      var source = ByteBuffer.allocate(BYTES);
      if (file.readFully(source, position) < BYTES || source.getLong(0) != MAGIC) {
        return null;
      }
      boolean isIntact = source.getInt(48) == checksum(source, 0, BYTES);
      VersionField.check(file, source.getInt(8), VERSION, isIntact);
      if (!isIntact || source.getInt(8) != VERSION) {
        return null;
      }
      return new Summary(
          source.getInt(12),
          source.getLong(16),
          source.getLong(24),
          source.getLong(32),
          source.getLong(40));
    }
  }

  /**
   * The header of a frame. On disk, its fields are stored in this order, followed by their CRC32C.
   *
   * @param at the position of this header in the compressed file
   * @param storedBytes the size of the zstd frame that follows the header
   * @param position where the frame's content starts in the uncompressed file
   * @param bytes the size of that content
   * @param recordPosition the uncompressed position of the first atomic write that starts in this
   *     frame or, if none does, of the write that extends into this frame
   * @param sequenceNr the first sequence number of that write
   * @param storedChecksum CRC32C of the zstd frame
   */
  record Frame(
      long at,
      int storedBytes,
      long position,
      int bytes,
      long recordPosition,
      long sequenceNr,
      int storedChecksum) {
    static final int BYTES = 48;

    long end() {
      return position + bytes;
    }

    void encode(ByteBuffer target) {
      int start = target.position();
      target.putLong(at).putInt(storedBytes).putLong(position).putInt(bytes);
      target.putLong(recordPosition).putLong(sequenceNr).putInt(storedChecksum);
      target.putInt(checksum(target, start, BYTES));
    }

    /** Decodes the frame header at {@code start}; null if it is damaged. */
    private static Frame decode(ByteBuffer source, int start) {
      var frame =
          new Frame(
              source.getLong(start),
              source.getInt(start + 8),
              source.getLong(start + 12),
              source.getInt(start + 20),
              source.getLong(start + 24),
              source.getLong(start + 32),
              source.getInt(start + 40));
      boolean isIntact =
          source.getInt(start + 44) == checksum(source, start, BYTES)
              && frame.storedBytes > 0
              && frame.storedBytes <= FrameCodec.STORED_BYTES_MAX;
      return isIntact ? frame : null;
    }
  }

  /** The checksum of {@code bytes} bytes, except the last four, in which it is stored. */
  private static int checksum(ByteBuffer source, int start, int bytes) {
    return LogRecord.crc32c(source.slice(start, bytes - Integer.BYTES));
  }

  /** Per-thread buffers, which cache the frame that the thread decompressed last. */
  private static final class Buffers {
    private final ByteBuffer compressed = ByteBuffer.allocateDirect(FrameCodec.STORED_BYTES_MAX);
    private final ByteBuffer plain = ByteBuffer.allocateDirect(FrameCodec.PLAIN_BYTES_MAX);
    private Frame loaded;

    /** Returns null if the frame is damaged. */
    // Frames are compared by identity: an equal header in another file may have other content.
    @SuppressWarnings("ReferenceEquality")
    ByteBuffer load(Storage.File file, Frame frame) throws IOException {
      if (loaded != frame) {
        loaded = null;
        file.readFully(compressed.clear().limit(frame.storedBytes()), frame.at() + Frame.BYTES);
        compressed.flip();
        if (LogRecord.crc32c(compressed.duplicate()) != frame.storedChecksum()
            || !FrameCodec.decompress(compressed, plain)
            || plain.remaining() != frame.bytes()) {
          return null;
        }
        loaded = frame;
      }
      return plain;
    }
  }
}
