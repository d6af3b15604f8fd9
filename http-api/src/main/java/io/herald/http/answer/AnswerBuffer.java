package io.herald.http.answer;

import com.fasterxml.jackson.core.util.ByteArrayBuilder;
import io.herald.config.ClientMemory;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/**
 * Collects an answer, and charges it to the clients' budget until it is closed. What a route
 * reserves beforehand is only an estimate from its earlier answers.
 *
 * <p>Writing throws an {@link HttpError} 503 if the answer is longer than a sixteenth of the budget
 * and overdraws it. Shorter answers always succeed, because they may confirm a change; HTTP's few
 * threads bound their number.
 */
public final class AnswerBuffer extends OutputStream {
  /** The blocks, and the array that they are copied to. */
  private static final int COPIES = 2;

  private final ByteArrayBuilder bytes = new ByteArrayBuilder();
  private final ClientMemory memory;
  private long counted;

  /** Charges the account of this process. */
  public AnswerBuffer() {
    this(ClientMemory.ofThisProcess());
  }

  AnswerBuffer(ClientMemory memory) {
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
    boolean isRefused = size > memory.bytesMax() / 16 && memory.isOverdrawn();
    if (isRefused || size > Integer.MAX_VALUE / 2) {
      throw HttpError.shortOfMemory();
    }
  }

  /** What has been written. */
  public byte[] toByteArray() {
    return bytes.toByteArray();
  }

  @Override
  public void close() {
    counted = memory.recount(counted, 0);
  }
}
