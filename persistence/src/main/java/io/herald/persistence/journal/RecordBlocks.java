package io.herald.persistence.journal;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The records of one log as a backup stores them, independent of the files that they came from. The
 * records have a salt of 0, and each is a separate atomic write. Their bytes are cut into blocks
 * without regard to record boundaries.
 *
 * <pre>
 * block:  original size 4 | stored size 4 | a zstd frame, or the original if the sizes are equal
 * </pre>
 */
public final class RecordBlocks {
  private static final long SALT = 0;
  private static final int HEADER_BYTES = 8;

  private RecordBlocks() {}

  /** The size of the records in a sequence of blocks, without decompressing them. */
  public static long originalBytes(ByteBuffer blocks) {
    long bytes = 0;
    for (int at = blocks.position(); at < blocks.limit(); ) {
      bytes += blocks.getInt(at);
      at += HEADER_BYTES + blocks.getInt(at + Integer.BYTES);
    }
    return bytes;
  }

  /** Encodes records. Not thread-safe. */
  public static final class Writer {
    private final ByteBuffer original = ByteBuffer.allocate(FrameCodec.PLAIN_BYTES_MAX);
    private final ByteBuffer stored = ByteBuffer.allocate(HEADER_BYTES + original.capacity() * 2);
    private final ByteBuffer header = ByteBuffer.allocate(LogRecord.Header.BYTES);
    private ByteArrayOutputStream blocks = new ByteArrayOutputStream();
    private long sequenceNr;
    private long fingerprint;

    /** Discards what has been added, and continues after an event; both are 0 for a whole log. */
    public void startAfter(long lastSequenceNr, long lastFingerprint) {
      original.clear();
      blocks = new ByteArrayOutputStream();
      sequenceNr = lastSequenceNr;
      fingerprint = lastFingerprint;
    }

    void addEvent(LogRecord.Header event, ByteBuffer body) {
      addSnapshot(event, body);
      sequenceNr = event.sequenceNr();
      fingerprint = event.fingerprint();
    }

    void addSnapshot(LogRecord.Header snapshot, ByteBuffer body) {
      snapshot.encode(header.clear(), 0, SALT);
      put(header.flip());
      put(body.duplicate());
    }

    private void put(ByteBuffer bytes) {
      while (bytes.hasRemaining()) {
        int count = Math.min(bytes.remaining(), original.remaining());
        original.put(bytes.slice(bytes.position(), count));
        bytes.position(bytes.position() + count);
        if (!original.hasRemaining()) {
          endBlock();
        }
      }
    }

    private void endBlock() {
      int bytes = original.position();
      if (bytes > 0) {
        int size = FrameCodec.compress(original.slice(0, bytes), stored.array(), HEADER_BYTES);
        stored.putInt(0, bytes).putInt(Integer.BYTES, Math.min(size, bytes));
        blocks.write(stored.array(), 0, HEADER_BYTES + (size < bytes ? size : 0));
        blocks.write(original.array(), 0, size < bytes ? 0 : bytes);
        original.clear();
      }
    }

    /** The sequence number of the last event. */
    public long sequenceNr() {
      return sequenceNr;
    }

    /** Identifies the last event, because a log can be purged and written again. */
    public long fingerprint() {
      return fingerprint;
    }

    /** Removes and returns the blocks so far. They end with a whole record. */
    public byte[] drain() {
      endBlock();
      byte[] all = blocks.toByteArray();
      blocks = new ByteArrayOutputStream(); // so that one large record does not keep its memory
      return all;
    }
  }

  /** Decodes and verifies records. Not thread-safe. */
  public static final class Reader {
    private final ByteBuffer blocks;
    private ByteBuffer block = ByteBuffer.allocate(0);
    private LogRecord.Header header;
    private ByteBuffer body;

    /** Reads blocks in a heap buffer, without consuming it. */
    public Reader(ByteBuffer blocks) {
      this.blocks = blocks.duplicate();
    }

    /** Moves to the next record. Returns false at the end. */
    public boolean next() throws IOException {
      if (!block.hasRemaining() && !blocks.hasRemaining()) {
        return false;
      }
      header = LogRecord.Header.read("the backup", take(LogRecord.Header.BYTES), 0, SALT);
      body = header == null ? null : take(header.bodyBytes());
      if (header == null || !header.isIntact(body, 0)) {
        throw new IOException("a record does not match its checksum");
      }
      return true;
    }

    public long sequenceNr() {
      return header.sequenceNr();
    }

    public RecordFollower.Stored stored() {
      return RecordFollower.Stored.of(header, body.duplicate());
    }

    LogRecord.Header header() {
      return header;
    }

    ByteBuffer body() {
      return body.duplicate();
    }

    private ByteBuffer take(int bytes) throws IOException {
      if (bytes <= block.remaining()) {
        block.position(block.position() + bytes);
        return block.slice(block.position() - bytes, bytes);
      }
      ByteBuffer joined = ByteBuffer.allocate(bytes).put(block);
      while (joined.hasRemaining()) {
        block = nextBlock();
        joined.put(take(Math.min(joined.remaining(), block.remaining())));
      }
      return joined.flip();
    }

    private ByteBuffer nextBlock() throws IOException {
      int bytes = blocks.remaining() < HEADER_BYTES ? 0 : blocks.getInt();
      int size = bytes == 0 ? 0 : blocks.getInt();
      if (size <= 0
          || size > Math.min(bytes, blocks.remaining())
          || bytes > FrameCodec.PLAIN_BYTES_MAX) {
        throw new EOFException("a record is incomplete");
      }
      ByteBuffer stored = blocks.slice(blocks.position(), size);
      blocks.position(blocks.position() + size);
      if (size == bytes) {
        return stored;
      }
      var original = new byte[bytes];
      FrameCodec.decompress(stored, original, 0);
      return ByteBuffer.wrap(original);
    }
  }
}
