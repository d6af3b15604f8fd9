package io.herald.broker.imports;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Messages that an import stores with one write. On the wire, they follow each other, with
 * big-endian numbers:
 *
 * <pre>
 *   0           4                12
 *   ┌───────────┬────────────────┬────────
 *   │ body size │ timestamp (ns) │ body …
 *   └───────────┴────────────────┴────────
 * </pre>
 */
public record ImportBatch(List<Message> messages) {
  /** A batch ends with the first message at which its {@link Message#storedBytes} reach this. */
  public static final int FULL_BYTES = 1 << 20;

  /** An upper bound for what the store adds to a body: a frame header, a timestamp and an index. */
  private static final int STORED_OVERHEAD_BYTES = 64;

  public static final int MESSAGES_MAX = FULL_BYTES / STORED_OVERHEAD_BYTES;

  private static final int HEADER_BYTES = Integer.BYTES + Long.BYTES;

  /**
   * One message.
   *
   * @param timestampNanos when it was first published, in nanoseconds since the epoch
   */
  public record Message(long timestampNanos, byte[] body) {
    /** An upper bound for its size on disk, before compression. */
    public int storedBytes() {
      return STORED_OVERHEAD_BYTES + body.length;
    }
  }

  /** An upper bound for the size of an encoded batch. */
  public static long encodedBytesMax(long bodyBytesMax) {
    return FULL_BYTES + HEADER_BYTES + bodyBytesMax;
  }

  public byte[] encode() {
    ByteBuffer out =
        ByteBuffer.allocate(messages.stream().mapToInt(it -> HEADER_BYTES + it.body.length).sum());
    messages.forEach(it -> out.putInt(it.body.length).putLong(it.timestampNanos).put(it.body));
    return out.array();
  }

  /**
   * Decodes a batch.
   *
   * @throws IllegalArgumentException if it is truncated, has no or too many messages, or has a body
   *     that is empty or larger than {@code bodyBytesMax}
   */
  public static ImportBatch decode(byte[] bytes, long bodyBytesMax) {
    List<Message> messages = new ArrayList<>();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    do {
      int size = in.remaining() < HEADER_BYTES ? 0 : in.getInt();
      if (size < 1 || size > in.remaining() - Long.BYTES) {
        throw new IllegalArgumentException("message " + messages.size() + " is empty or truncated");
      } else if (size > bodyBytesMax) {
        throw new IllegalArgumentException("a message exceeds --max-msg-size");
      } else if (messages.size() == MESSAGES_MAX) {
        throw new IllegalArgumentException("more than " + MESSAGES_MAX + " messages");
      }
      Message message = new Message(in.getLong(), new byte[size]);
      in.get(message.body);
      messages.add(message);
    } while (in.hasRemaining());
    return new ImportBatch(messages);
  }
}
