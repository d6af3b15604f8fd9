package io.herald.persistence.journal;

import io.herald.persistence.journal.CompressedFileWriter.DamagedException;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Reads the records of one log file in order. Unlike a {@link RecordScanner}, it fails at any
 * damage, and it reads nothing beyond the current record.
 */
final class StrictRecords {
  /** Limits one read, because the JDK allocates a native buffer as large as the read. */
  private static final int STEP_BYTES = 256 * 1024;

  private final Storage.File file;
  private final long salt;
  private final long limit;
  private final ByteBuffer headerBytes = ByteBuffer.allocate(LogRecord.Header.BYTES);
  private long position;
  private LogRecord.Header header;

  StrictRecords(Storage.File file, long salt, long start, long limit) {
    this.file = file;
    this.salt = salt;
    this.position = start;
    this.limit = limit;
  }

  long position() {
    return position;
  }

  /** Moves to the next record and returns its header, or null at the limit. */
  LogRecord.Header next() throws IOException {
    if (position == limit) {
      return null;
    }
    boolean isComplete = file.readFully(headerBytes.clear(), position) == LogRecord.Header.BYTES;
    LogRecord.Header next = isComplete ? LogRecord.Header.read(file, headerBytes, 0, salt) : null;
    if (next == null
        || position + next.recordBytes() > limit
        || (header != null && next.sequenceNr() <= header.sequenceNr())) {
      throw new DamagedException(position);
    }
    header = next;
    position += next.recordBytes();
    return next;
  }

  /** Reads and verifies the body of the current record. */
  ByteBuffer body() throws IOException {
    var body = ByteBuffer.allocate(header.bodyBytes());
    long start = position - header.bodyBytes();
    for (int at = 0; at < body.capacity(); at += STEP_BYTES) {
      file.readFully(body.slice(at, Math.min(STEP_BYTES, body.capacity() - at)), start + at);
    }
    if (!header.isIntact(body, 0)) {
      throw new DamagedException(start);
    }
    return body;
  }
}
