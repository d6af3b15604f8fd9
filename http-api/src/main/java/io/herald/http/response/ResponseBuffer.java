package io.herald.http.response;

import com.fasterxml.jackson.core.util.ByteArrayBuilder;
import io.herald.cluster.runtime.ClientMemory;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/**
 * Buffers a response and charges it to the client budget until it is closed. A route's advance
 * reservation is only an estimate based on its earlier responses.
 *
 * <p>Writing throws an {@link HttpError} 503 if the response is larger than a sixteenth of the
 * budget and overdraws it. Smaller responses always succeed, because they may confirm a change; the
 * few HTTP threads bound their number.
 */
public final class ResponseBuffer extends OutputStream {
  /**
   * The number of copies of a response in memory: the blocks, and the array that they are copied
   * to.
   */
  private static final int COPIES = 2;

  private final ByteArrayBuilder bytes = new ByteArrayBuilder();
  private final ClientMemory memory;
  private long counted;

  /** Creates a buffer that is charged to the process-wide budget. */
  public ResponseBuffer() {
    this(ClientMemory.ofThisProcess());
  }

  ResponseBuffer(ClientMemory memory) {
    this.memory = memory;
  }

  @Override
  public void write(int value) {
    charge(1);
    bytes.write(value);
  }

  @Override
  public void write(byte[] from, int start, int length) {
    charge(length);
    bytes.write(from, start, length);
  }

  /** Writes text as UTF-8. */
  public void print(String text) {
    byte[] encoded = text.getBytes(StandardCharsets.UTF_8);
    write(encoded, 0, encoded.length);
  }

  private void charge(int more) {
    long size = (long) bytes.size() + more;
    counted = memory.recount(counted, COPIES * size);
    boolean isRejected = size > memory.bytesMax() / 16 && memory.isOverdrawn();
    if (isRejected || size > Integer.MAX_VALUE / 2) {
      throw HttpError.lowOnMemory();
    }
  }

  /** The bytes written so far. */
  public byte[] toByteArray() {
    return bytes.toByteArray();
  }

  @Override
  public void close() {
    counted = memory.recount(counted, 0);
  }
}
