package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Scans the records of one log file from a position to a limit. Reports a damaged region and
 * continues at the next intact header.
 */
final class RecordScanner {
  /** What was found at {@link #position()}. */
  enum Found {
    /** An intact header. {@link #isBodyIntact()} checks the body. */
    RECORD,
    /** No intact header; the damage extends to {@link #nextPosition()}. */
    DAMAGE,
    END
  }

  private final ReadWindow window;
  private final long salt;
  private final long limit;
  private long position;
  private long nextPosition;
  private long lastSequenceNr;
  private LogRecord.Header header;
  private int bodyAt;

  /** Creates a scanner that accepts only sequence numbers above {@code lastSequenceNr}. */
  RecordScanner(
      Storage.File file, long salt, long start, long limit, long lastSequenceNr, int windowBytes) {
    this.window = new ReadWindow(file, limit, windowBytes);
    this.salt = salt;
    this.limit = limit;
    this.nextPosition = start;
    this.lastSequenceNr = lastSequenceNr;
  }

  Found next() throws IOException {
    position = nextPosition;
    header = null;
    if (position >= limit) {
      return Found.END;
    }
    LogRecord.Header candidate = headerAt(position);
    if (candidate == null) {
      nextPosition = search(position + 1);
      return Found.DAMAGE;
    }
    header = candidate;
    lastSequenceNr = candidate.sequenceNr();
    nextPosition = position + candidate.recordBytes();
    return Found.RECORD;
  }

  /** Reads the body into memory and verifies its checksum. */
  boolean isBodyIntact() throws IOException {
    int at = window.indexOf(position, header.recordBytes());
    if (at < 0) {
      return false;
    }
    bodyAt = at + LogRecord.Header.BYTES;
    return header.isIntact(window.bytes(), bodyAt);
  }

  /** The current record's body, without its header. Call {@link #isBodyIntact()} first. */
  ByteBuffer body() {
    return window.bytes().duplicate().position(bodyAt).limit(bodyAt + header.bodyBytes());
  }

  LogRecord.Header header() {
    return header;
  }

  long position() {
    return position;
  }

  long nextPosition() {
    return nextPosition;
  }

  /** The highest sequence number of an intact header so far. */
  long lastSequenceNr() {
    return lastSequenceNr;
  }

  /** The sequence number of the next record, or 0 if there is none. */
  long peekSequenceNr() throws IOException {
    LogRecord.Header following = headerAt(nextPosition);
    return following == null ? 0 : following.sequenceNr();
  }

  /** The header at a position; null if it is damaged, out of order or its record is cut off. */
  private LogRecord.Header headerAt(long at) throws IOException {
    int index = window.indexOf(at, LogRecord.Header.BYTES);
    if (index < 0) {
      return null;
    }
    LogRecord.Header candidate = LogRecord.Header.read(window.file, window.bytes(), index, salt);
    boolean fits =
        candidate != null
            && candidate.sequenceNr() > lastSequenceNr
            && at + candidate.recordBytes() <= limit;
    return fits ? candidate : null;
  }

  /** The position of the next intact header, or the limit if there is none. */
  private long search(long from) throws IOException {
    long at = from;
    while (at + LogRecord.Header.BYTES <= limit) {
      int index = window.indexOf(at, LogRecord.Header.BYTES);
      if (index < 0) {
        return limit;
      }
      ByteBuffer bytes = window.bytes();
      int last = bytes.limit() - LogRecord.Header.BYTES;
      while (index <= last && bytes.getInt(index) != LogRecord.Header.MAGIC) {
        index++;
        at++;
      }
      if (index <= last) {
        if (headerAt(at) != null) {
          return at;
        }
        at++;
      }
    }
    return limit;
  }

  /**
   * The part of a file that is in memory. Normally uses a reusable thread-local direct buffer. A
   * larger record gets a dedicated buffer for as long as it is needed.
   */
  static final class ReadWindow {
    private static final int STEP_BYTES = 256 * 1024;
    private static final ThreadLocal<ByteBuffer> PER_THREAD = new ThreadLocal<>();

    private final Storage.File file;
    private final long limit;
    private final int windowBytes;
    private final ByteBuffer own;
    private ByteBuffer window;
    private long start;

    /** Creates a window that reads about {@code windowBytes} at a time, up to {@code limit}. */
    ReadWindow(Storage.File file, long limit, int windowBytes) {
      this.file = file;
      this.limit = limit;
      this.windowBytes = windowBytes;
      this.own = bufferOfThisThread(2 * windowBytes);
      this.window = own.clear().limit(0);
    }

    private static ByteBuffer bufferOfThisThread(int bytes) {
      ByteBuffer buffer = PER_THREAD.get();
      if (buffer == null || buffer.capacity() < bytes) {
        buffer = ByteBuffer.allocateDirect(bytes);
        PER_THREAD.set(buffer);
      }
      return buffer;
    }

    /**
     * Loads {@code bytes} bytes at a file position into the buffer ({@link #bytes}) and returns
     * their index in it; −1 if they extend beyond the limit.
     */
    int indexOf(long position, int bytes) throws IOException {
      if (position + bytes > limit) {
        return -1;
      }
      if (position < start || position + bytes > start + window.limit()) {
        fill(position, bytes);
        if (bytes > window.limit()) {
          return -1;
        }
      }
      return (int) (position - start);
    }

    /** The buffer; its content changes with the next {@link #indexOf}. */
    ByteBuffer bytes() {
      return window;
    }

    private void fill(long position, int bytes) throws IOException {
      boolean overlaps = position >= start && position < start + window.limit();
      window.position(overlaps ? (int) (position - start) : window.limit());
      ByteBuffer next = bytes <= own.capacity() ? own : ByteBuffer.allocate(bytes);
      window = next.isDirect() && window.isDirect() ? own.compact() : next.clear().put(window);
      start = position;
      int wanted = (int) Math.min(Math.max(bytes, windowBytes), limit - position);
      // Limit the size of each read, because the JDK allocates an equally large native buffer to
      // fill a heap buffer. Stop once the requested bytes are loaded, so that a compressed file
      // does not decompress a frame that may not be needed.
      while (window.position() < bytes) {
        window.limit(Math.min(wanted, window.position() + STEP_BYTES));
        int before = window.position();
        if (file.read(window, start + before) < 0) {
          break;
        }
      }
      window.flip();
    }
  }
}
