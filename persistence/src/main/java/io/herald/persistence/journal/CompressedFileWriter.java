package io.herald.persistence.journal;

import io.herald.common.file.IoCallable;
import io.herald.persistence.journal.CompressedFile.Frame;
import io.herald.persistence.journal.CompressedFile.Summary;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/** Writes a {@link CompressedFile}, with about half a megabyte of buffers. Blocking. */
final class CompressedFileWriter {
  /** A frame ends at the first record boundary after this size, or when it is full. */
  private static final int FRAME_BYTES_MIN = 128 * 1024;

  private static final ThreadLocal<ByteBuffer> PER_THREAD =
      ThreadLocal.withInitial(
          () ->
              ByteBuffer.allocateDirect(
                  FrameCodec.PLAIN_BYTES_MAX + Frame.BYTES + FrameCodec.STORED_BYTES_MAX));

  private final long salt;
  private final ByteBuffer plain = PER_THREAD.get().slice(0, FrameCodec.PLAIN_BYTES_MAX);
  private final ByteBuffer output =
      PER_THREAD.get().slice(plain.capacity(), Frame.BYTES + FrameCodec.STORED_BYTES_MAX);
  private final List<Frame> frames = new ArrayList<>();
  private final CRC32C body = new CRC32C();
  private long position; // where the plain buffer starts in the uncompressed file
  private long storedBytes = Summary.BYTES; // where the next frame starts
  private LogRecord.Header record; // the most recently started record; null before the first
  private int bodyLeft;
  private LogFile.SparseIndex.Entry lastWrite;
  private LogFile.SparseIndex.Entry firstWrite; // first atomic write in this frame, or null

  /** Thrown if the original has a damaged record or ends inside an atomic write. */
  static final class DamagedException extends IOException {
    private static final long serialVersionUID = 1L;

    DamagedException(long position) {
      super("the log file is damaged near position " + position);
    }
  }

  private CompressedFileWriter(long salt) {
    this.salt = salt;
  }

  /**
   * Compresses a log file and checks every record on the way. Does not fsync the target.
   *
   * @param bytes the length of the original, which must have at least one record
   * @param firstSequenceNr the number in the name of the original
   * @param target an empty file
   * @throws DamagedException if the original is damaged
   */
  static Summary write(
      Storage.File original,
      long bytes,
      String persistenceId,
      long firstSequenceNr,
      Storage.File target)
      throws IOException {
    var writer = new CompressedFileWriter(LogFile.salt(persistenceId, firstSequenceNr));
    long at = target.writeFully(ByteBuffer.allocate(Summary.BYTES), 0);
    while (writer.position < bytes) {
      at = target.writeFully(writer.nextFrame(original, bytes), at);
    }
    Summary summary = writer.summary(firstSequenceNr);
    target.writeFully(writer.end(summary), at);
    target.writeFully(summary.encode(), 0);
    return summary;
  }

  /** Like {@link #write}, but discards the output. */
  static Summary measure(
      Storage.File original, long bytes, String persistenceId, long firstSequenceNr)
      throws IOException {
    var writer = new CompressedFileWriter(LogFile.salt(persistenceId, firstSequenceNr));
    while (writer.position < bytes) {
      writer.nextFrame(original, bytes);
    }
    return writer.summary(firstSequenceNr);
  }

  /**
   * Supplies the compressed file in pieces, then null, without using disk space. A piece is valid
   * until the next one is requested. The pieces use thread-local buffers, so the thread must not
   * compress anything else until the last piece has been read.
   *
   * @param summary the result of {@link #measure}, with which the file starts
   */
  static IoCallable<ByteBuffer> pieces(
      Storage.File original, String persistenceId, Summary summary) {
    var writer = new CompressedFileWriter(LogFile.salt(persistenceId, summary.firstSequenceNr()));
    return new IoCallable<>() {
      private boolean isStarted;
      private boolean isEnded;

      @Override
      public ByteBuffer run() throws IOException {
        if (!isStarted) {
          isStarted = true;
          return summary.encode();
        } else if (writer.position < summary.bytes()) {
          return writer.nextFrame(original, summary.bytes());
        } else if (isEnded) {
          return null;
        } else if (!writer.summary(summary.firstSequenceNr()).equals(summary)) {
          throw new IOException("the log file has changed");
        }
        isEnded = true;
        return writer.end(summary);
      }
    };
  }

  /** Reads a compressed file back, and fails if it differs from its original. */
  static void verify(Storage.File original, long bytes, Storage.File stored) throws IOException {
    CompressedFile copy = CompressedFile.open(stored).orElse(null);
    boolean isSame = copy != null && copy.bytes() == bytes;
    int step = FrameCodec.PLAIN_BYTES_MAX;
    for (long at = 0; isSame && at < bytes; at += step) {
      int count = (int) Math.min(step, bytes - at);
      ByteBuffer expected = PER_THREAD.get().slice(0, count);
      ByteBuffer found = PER_THREAD.get().slice(step, count);
      isSame =
          original.readFully(expected, at) == count
              && copy.readFully(found, at) == count
              && expected.flip().equals(found.flip());
    }
    if (isSame) {
      copy.checkCopies();
    }
    if (!isSame || copy.hasDamagedCopy()) {
      throw new IOException("the compressed file differs from its original");
    }
  }

  /** Estimates the compressed size as a fraction of the original, from a few samples. */
  static double estimateRatio(Storage.File original, long bytes) throws IOException {
    var writer = new CompressedFileWriter(0);
    int sampleBytes = FRAME_BYTES_MIN / 2;
    long read = 0;
    long compressed = 0;
    for (long at = 0; at < bytes; at += Math.max(sampleBytes, bytes / 16)) {
      read += original.readFully(writer.plain.clear().limit(sampleBytes), at);
      FrameCodec.compress(writer.plain.flip(), writer.output);
      compressed += writer.output.remaining();
    }
    return (double) compressed / Math.max(1, read);
  }

  /** The next frame with its header; valid until the next call. */
  private ByteBuffer nextFrame(Storage.File original, long bytes) throws IOException {
    plain.limit((int) Math.min(plain.capacity(), bytes - position));
    original.readFully(plain, position + plain.position());
    if (plain.hasRemaining() || position + plain.limit() < LogFile.HEADER_BYTES) {
      throw new DamagedException(position + plain.position());
    }
    LogFile.SparseIndex.Entry continued = lastWrite;
    int frameBytes = cut();
    ByteBuffer frame = frame(storedBytes, frameBytes, firstWrite == null ? continued : firstWrite);
    plain.position(frameBytes).compact();
    position += frameBytes;
    storedBytes += frame.remaining();
    return frame;
  }

  /** Summarizes the file after its last frame. Fails if the original ends inside a write. */
  private Summary summary(long firstSequenceNr) throws DamagedException {
    if (record == null || bodyLeft > 0 || record.remaining() > 0) {
      throw new DamagedException(position);
    }
    return new Summary(frames.size(), position, firstSequenceNr, record.sequenceNr(), storedBytes);
  }

  /** Encodes the end of the file: the frame index, followed by a second copy of the summary. */
  private ByteBuffer end(Summary summary) {
    var end = ByteBuffer.allocate(summary.frames() * Frame.BYTES + Summary.BYTES);
    frames.forEach(frame -> frame.encode(end));
    return end.put(summary.encode()).flip();
  }

  private ByteBuffer frame(long at, int bytes, LogFile.SparseIndex.Entry write) throws IOException {
    ByteBuffer compressed = output.clear().slice(Frame.BYTES, FrameCodec.STORED_BYTES_MAX);
    FrameCodec.compress(plain.slice(0, bytes), compressed);
    int size = compressed.remaining();
    int checksum = LogRecord.crc32c(compressed);
    var frame =
        new Frame(at, size, position, bytes, write.position(), write.sequenceNr(), checksum);
    frames.add(frame);
    frame.encode(output);
    return output.position(0).limit(Frame.BYTES + size);
  }

  /** Checks the records at the start of the buffer and returns the size of the next frame. */
  private int cut() throws DamagedException {
    firstWrite = null;
    int bytesMin = bodyLeft > 0 ? 0 : FRAME_BYTES_MIN; // end the frame where a large record ends
    int at = position == 0 ? LogFile.HEADER_BYTES : 0;
    do {
      if (bodyLeft == 0) {
        startRecord(at);
        at += LogRecord.Header.BYTES;
      }
      int count = Math.min(bodyLeft, plain.limit() - at);
      body.update(plain.slice(at, count));
      bodyLeft -= count;
      at += count;
      if (bodyLeft == 0 && (int) body.getValue() != record.bodyChecksum()) {
        throw new DamagedException(position + at);
      }
    } while (at < Math.min(bytesMin, plain.limit()));
    return at;
  }

  private void startRecord(int at) throws DamagedException {
    boolean fits = at + LogRecord.Header.BYTES <= plain.limit();
    LogRecord.Header next = fits ? LogRecord.Header.decode(plain, at, salt) : null;
    if (next == null || (record != null && next.sequenceNr() <= record.sequenceNr())) {
      throw new DamagedException(position + at);
    }
    if (record == null || record.remaining() == 0) {
      lastWrite = new LogFile.SparseIndex.Entry(position + at, next.sequenceNr());
      firstWrite = firstWrite == null ? lastWrite : firstWrite;
    }
    record = next;
    bodyLeft = next.bodyBytes();
    body.reset();
  }
}
