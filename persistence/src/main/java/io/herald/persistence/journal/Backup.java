package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.file.IoCallable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.zip.CRC32C;

/**
 * A copy of a running store as a stream of bytes, for {@link Restore}. It is crash-consistent: it
 * contains the files that a killed node would leave behind.
 *
 * <p>Another thread may close it.
 *
 * <pre>
 *  0  magic        8  "HERALDBK"
 *  8  data format  4  {@link DataDirectory#FORMAT}
 * 12  size         8  of all files
 * 20  pages           see {@link Checkpoint}
 *     end          2  0, in place of the next name's size
 *     checksum     8  CRC32C of all preceding bytes
 * </pre>
 */
public final class Backup extends InputStream {
  static final long MAGIC = 0x48455241_4C44424BL;

  /**
   * A marker for a failed backup, written in place of the next size field. The error text follows.
   */
  static final long FAILED = -1;

  private static final byte[] END = {0, 0};

  private final IoCallable<List<Part>> source;
  private final Queue<Part> unread = new ArrayDeque<>();
  private final CRC32C checksum = new CRC32C();
  private List<Part> parts = List.of();
  private ByteBuffer page;
  private boolean hasCheckpoints;
  private boolean isEnding;

  /**
   * The stages in which a backup captures files, in order. Every part of the store completes a
   * stage before any part starts the next.
   */
  public enum Step {
    /**
     * The channel cursors. They are copied before the messages. Otherwise a message that is being
     * dead-lettered could be finished in the cursor, yet missing from the dead-letter topic.
     */
    PROGRESS,
    MESSAGES,
    /**
     * The topic metadata. It is captured last so that it lists all channels in the backup; a
     * restored partition would drop a channel that its topic does not list.
     */
    TOPICS
  }

  /** A part of the store, which may be on another node. */
  public interface Part extends AutoCloseable {
    /** Adds the files that belong to this step to the backup, in their current state. */
    void checkpoint(Step step) throws IOException;

    long bytes();

    /** The next piece of this part's data; empty at the end. */
    ByteBuffer page() throws IOException;

    /** Releases the part's files. Idempotent. */
    @Override
    void close() throws IOException;
  }

  /** Creates a backup that captures the store's files only when it is first read. */
  public Backup(List<Part> parts) {
    this(() -> checkpoint(parts));
  }

  /** Creates a backup whose first read calls {@code source}, which must run {@link #checkpoint}. */
  public Backup(IoCallable<List<Part>> source) {
    this.source = source;
    this.page = ByteBuffer.allocate(Long.BYTES + Integer.BYTES);
    page.putLong(MAGIC).putInt(DataDirectory.FORMAT).flip();
    checksum.update(page.duplicate());
  }

  @Override
  public int read() {
    var one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
  }

  @Override
  public synchronized int read(byte[] target, int from, int bytes) {
    while (!page.hasRemaining()) {
      if (isEnding) {
        return -1;
      }
      try {
        page = hasCheckpoints ? next() : begin();
        checksum.update(page.duplicate());
      } catch (IOException | RuntimeException failure) {
        isEnding = true;
        page = failed(failure);
      }
    }
    int count = Math.min(bytes, page.remaining());
    page.get(target, from, count);
    return count;
  }

  /** Captures the current files of all parts, and returns the parts. Closes them on failure. */
  public static List<Part> checkpoint(List<Part> parts) throws IOException {
    try {
      for (Step step : Step.values()) {
        for (Part part : parts) {
          part.checkpoint(step);
        }
      }
      return parts;
    } catch (IOException | RuntimeException failure) {
      try {
        closeAll(parts);
      } catch (IOException unresponsive) {
        failure.addSuppressed(unresponsive);
      }
      throw failure;
    }
  }

  private ByteBuffer begin() throws IOException {
    parts = source.run();
    unread.addAll(parts);
    hasCheckpoints = true;
    long total = parts.stream().mapToLong(Part::bytes).sum();
    return ByteBuffer.allocate(Long.BYTES).putLong(total).flip();
  }

  /** Reads the parts round-robin so that no remote node is left idle for long. */
  private ByteBuffer next() throws IOException {
    while (!unread.isEmpty()) {
      Part part = unread.remove();
      ByteBuffer next = part.page();
      if (next.hasRemaining()) {
        unread.add(part);
        return next;
      }
    }
    isEnding = true;
    checksum.update(END);
    return ByteBuffer.allocate(END.length + Long.BYTES)
        .put(END)
        .putLong(checksum.getValue())
        .flip();
  }

  private static ByteBuffer failed(Exception failure) {
    byte[] reason = FileErrors.describe(EmbeddedStore.unwrap(failure)).getBytes(UTF_8);
    return ByteBuffer.allocate(Long.BYTES + reason.length).putLong(FAILED).put(reason).flip();
  }

  /** Closes all parts, even if some are on unresponsive nodes. */
  @Override
  public synchronized void close() throws IOException {
    closeAll(parts);
  }

  private static void closeAll(List<Part> parts) throws IOException {
    IOException first = null;
    for (Part part : parts) {
      try {
        part.close();
      } catch (IOException e) {
        first = first == null ? e : first;
      }
    }
    if (first != null) {
      throw first;
    }
  }
}
