package io.herald.broker.imports;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.broker.seek.SeekTarget;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Origins.Origin;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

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
 *
 * <p>Unless the layout is plain, each body is followed by:
 *
 * <pre>
 *   ┌─────────────────┬────────────┬─────┬────────────────┬─────────┐
 *   │ due time (ms) 8 │ key size 2 │ key │ headers size 2 │ headers │
 *   └─────────────────┴────────────┴─────┴────────────────┴─────────┘
 * </pre>
 *
 * <p>If the batch has origins, that is followed by:
 *
 * <pre>
 *   ┌─────────────────────┬─────────────────────────┬────────────┬────────────┐
 *   │ publish time (ns) 8 │ start of the TTL (ms) 8 │ attempts 2 │ failures 2 │
 *   └─────────────────────┴─────────────────────────┴────────────┴────────────┘
 * </pre>
 *
 * @param hasOrigins whether every message's origin is sent, which needs a layout other than plain
 */
public record ImportBatch(List<Message> messages, Layout layout, boolean hasOrigins) {
  /** A batch ends with the first message at which its {@link Message#storedBytes} reach this. */
  public static final int FULL_BYTES = 1 << 20;

  /** An upper bound for what the store adds to a body: a frame header, a timestamp and an index. */
  private static final int STORED_OVERHEAD_BYTES = 64;

  public static final int MESSAGES_MAX = FULL_BYTES / STORED_OVERHEAD_BYTES;

  private static final int HEADER_BYTES = Integer.BYTES + Long.BYTES;
  private static final int TRAILER_BYTES = 3 * Long.BYTES + 4 * Short.BYTES;

  /** An upper bound for the fields of a dead letter other than its body. */
  private static final int DEAD_LETTER_FIELDS_BYTES = 64 << 10;

  /** What the messages of a batch consist of. */
  public enum Layout {
    /** A timestamp and a body, which is all that nsqd stores. */
    PLAIN,
    /** Also a due time, a partition key and headers. */
    FULL,
    /** Like {@link #FULL}, for dead letters that must remain redrivable. */
    DEAD_LETTERS;

    /** The largest body. Herald's own topics can contain dead letters, which exceed the limit. */
    public long bodyBytesMax(long maxMsgSize) {
      return this == PLAIN ? maxMsgSize : maxMsgSize * 4 / 3 + DEAD_LETTER_FIELDS_BYTES;
    }

    /** An upper bound for the size of an encoded batch. */
    public long encodedBytesMax(long maxMsgSize) {
      long trailer = this == PLAIN ? 0 : TRAILER_BYTES + DedupKey.BYTES_MAX + Headers.BYTES_MAX;
      return FULL_BYTES + HEADER_BYTES + bodyBytesMax(maxMsgSize) + trailer;
    }
  }

  /**
   * One message.
   *
   * @param timestampNanos when it was first published, in nanoseconds since the epoch
   * @param dueMillis it is deferred until this time, in milliseconds since the epoch; may be 0
   * @param key its partition key; empty = none
   * @param headers as JSON; empty = none
   * @param origin what it was in the topic that it is restored from
   */
  public record Message(
      long timestampNanos,
      byte[] body,
      long dueMillis,
      String key,
      String headers,
      Optional<Origin> origin) {
    public Message(long timestampNanos, byte[] body) {
      this(timestampNanos, body, 0, "", "", Optional.empty());
    }

    /**
     * An overdue message that was never delivered stays deferred, so that its key can cancel it.
     */
    boolean isDeferred(long nowMillis) {
      boolean isReminder = !key.isEmpty() && origin.filter(it -> it.attempts() == 0).isPresent();
      return dueMillis > (isReminder ? 0 : nowMillis);
    }

    /** An upper bound for its size on disk, before compression. */
    public int storedBytes() {
      int due = dueMillis == 0 ? 0 : 2 * Long.BYTES;
      int past = origin.isEmpty() ? 0 : STORED_OVERHEAD_BYTES;
      return STORED_OVERHEAD_BYTES
          + body.length
          + due
          + past
          + storedBytes(key)
          + storedBytes(headers);
    }

    private static int storedBytes(String text) {
      return text.isEmpty() ? 0 : STORED_OVERHEAD_BYTES + text.getBytes(UTF_8).length;
    }
  }

  public ImportBatch(List<Message> messages) {
    this(messages, Layout.PLAIN, false);
  }

  public long storedBytes() {
    return messages.stream().mapToLong(Message::storedBytes).sum();
  }

  public byte[] encode() {
    ByteBuffer out = ByteBuffer.allocate(Math.toIntExact(storedBytes()));
    for (Message each : messages) {
      out.putInt(each.body.length).putLong(each.timestampNanos).put(each.body);
      if (layout != Layout.PLAIN) {
        put(put(out.putLong(each.dueMillis), each.key), each.headers);
      }
      if (hasOrigins) {
        Origin origin = each.origin.orElseThrow();
        out.putLong(origin.publishedNanos()).putLong(origin.ttlFromMillis());
        out.putShort((short) origin.attempts()).putShort((short) origin.failures());
      }
    }
    return Arrays.copyOf(out.array(), out.position());
  }

  private static ByteBuffer put(ByteBuffer out, String text) {
    byte[] bytes = text.getBytes(UTF_8);
    return out.putShort((short) bytes.length).put(bytes);
  }

  /**
   * Decodes a batch.
   *
   * @throws IllegalArgumentException if it is truncated, has no or too many messages, has a body
   *     that is empty or too large, or has an invalid key, headers or origin
   */
  public static ImportBatch decode(
      byte[] bytes, Layout layout, boolean hasOrigins, long maxMsgSize) {
    List<Message> messages = new ArrayList<>();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    do {
      int size = in.remaining() < HEADER_BYTES ? 0 : in.getInt();
      if (size < 1 || size > in.remaining() - Long.BYTES) {
        throw new IllegalArgumentException("message " + messages.size() + " is empty or truncated");
      } else if (size > layout.bodyBytesMax(maxMsgSize)) {
        throw new IllegalArgumentException("a message exceeds --max-msg-size");
      } else if (messages.size() == MESSAGES_MAX) {
        throw new IllegalArgumentException("more than " + MESSAGES_MAX + " messages");
      }
      Message message = new Message(in.getLong(), new byte[size]);
      in.get(message.body);
      messages.add(layout == Layout.PLAIN ? message : withTrailer(message, hasOrigins, in));
    } while (in.hasRemaining());
    return new ImportBatch(messages, layout, hasOrigins);
  }

  private static Message withTrailer(Message plain, boolean hasOrigin, ByteBuffer in) {
    try {
      long dueMillis = in.getLong();
      String key = text(in);
      String headers = text(in);
      if (!key.isEmpty() && !DedupKey.isValid(key)) {
        throw new IllegalArgumentException("a partition key must have " + DedupKey.RULE);
      }
      boolean hasHeaders = !headers.isEmpty() && Headers.isAny(headers);
      Optional<Origin> origin = hasOrigin ? Optional.of(origin(in)) : Optional.empty();
      return new Message(
          plain.timestampNanos, plain.body, dueMillis, key, hasHeaders ? headers : "", origin);
    } catch (BufferUnderflowException truncated) {
      throw new IllegalArgumentException("the last message is truncated", truncated);
    }
  }

  private static Origin origin(ByteBuffer in) {
    Origin origin = new Origin(in.getLong(), in.getLong(), in.getChar(), in.getChar());
    long lastMillis = SeekTarget.LAST.toEpochMilli();
    if (origin.publishedNanos() / 1_000_000 > lastMillis || origin.ttlFromMillis() > lastMillis) {
      throw new IllegalArgumentException("a time is after " + SeekTarget.LAST);
    }
    return origin;
  }

  private static String text(ByteBuffer in) {
    byte[] bytes = new byte[Short.toUnsignedInt(in.getShort())];
    in.get(bytes);
    try {
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException binary) {
      throw new IllegalArgumentException("keys and headers must be UTF-8", binary);
    }
  }
}
