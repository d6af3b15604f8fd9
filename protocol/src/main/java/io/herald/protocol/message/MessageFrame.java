package io.herald.protocol.message;

import io.herald.protocol.frame.FrameType;
import io.herald.protocol.message.Headers.Layout;
import java.io.ByteArrayOutputStream;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * The bytes of one message as a client receives them, which are also the bytes on disk (NSQ
 * protocol, message frame; all numbers big-endian).
 *
 * <pre>
 * 0        4        8                16    18               34
 * ┌────────┬────────┬────────────────┬─────┬────────────────┬──────────
 * │ size   │ type 2 │ timestamp (ns) │ att │ id (16 hex)    │ body …
 * └────────┴────────┴────────────────┴─────┴────────────────┴──────────
 *  size counts what follows it; att = attempts, from 1
 * </pre>
 */
public final class MessageFrame {
  /** Size of a frame without its body, in bytes. */
  public static final int HEADER_BYTES = 34;

  /** The maximum attempt count. The count saturates instead of wrapping around. */
  public static final int ATTEMPTS_MAX = 0xffff;

  private static final int TYPE = FrameType.MESSAGE.code();
  private static final byte JSON_HEADERS = 4;
  private static final byte NO_HEADERS = 0;

  private static final int TYPE_AT = 4;
  private static final int TIMESTAMP_AT = 8;
  private static final int ATTEMPTS_AT = 16;
  private static final int ID_AT = 18;

  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
  private static final VarHandle SHORT =
      MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.BIG_ENDIAN);

  private MessageFrame() {}

  /** Writes a frame with attempt 1 and no ID or timestamp. Returns the position after it. */
  public static int layOut(byte[] target, int at, byte[] body, int bodyFrom, int bodyBytes) {
    layOutHeader(target, at, bodyBytes);
    System.arraycopy(body, bodyFrom, target, at + HEADER_BYTES, bodyBytes);
    return at + HEADER_BYTES + bodyBytes;
  }

  /** Writes a frame whose body is the next {@code bodyBytes} bytes of a buffer. */
  public static int layOut(byte[] target, int at, ByteBuffer body, int bodyBytes) {
    layOutHeader(target, at, bodyBytes);
    body.get(target, at + HEADER_BYTES, bodyBytes);
    return at + HEADER_BYTES + bodyBytes;
  }

  private static void layOutHeader(byte[] target, int at, int bodyBytes) {
    INT.set(target, at, HEADER_BYTES - 4 + bodyBytes);
    INT.set(target, at + TYPE_AT, TYPE);
    SHORT.set(target, at + ATTEMPTS_AT, (short) 1);
  }

  /** Writes the ID and timestamp into the frame at {@code at}, once its offset is known. */
  public static void stamp(byte[] frames, int at, long id, long timestampNanos) {
    LONG.set(frames, at + TIMESTAMP_AT, timestampNanos);
    MessageId.encode(id, frames, at + ID_AT);
  }

  /** Replaces the timestamp of the frame at {@code at}, which must be a copy. */
  static void restamp(byte[] frames, int at, long timestampNanos) {
    LONG.set(frames, at + TIMESTAMP_AT, timestampNanos);
  }

  /** The position of the next frame. */
  public static int next(byte[] frames, int at) {
    return at + 4 + (int) INT.get(frames, at);
  }

  /** When the message was published, in nanoseconds since the epoch. */
  public static long timestampNanos(byte[] frames, int at) {
    return (long) LONG.get(frames, at + TIMESTAMP_AT);
  }

  public static long id(byte[] frames, int at) {
    return MessageId.decode(frames, at + ID_AT);
  }

  /** The attempts that a consumer is shown: 1 to 65535. */
  public static int attempts(byte[] frames, int at) {
    return (short) SHORT.get(frames, at + ATTEMPTS_AT) & 0xffff;
  }

  /**
   * Copies frames, inserting each message's headers before its body.
   *
   * <pre>
   *   type 2 │ … │ id │ 0                          │ body …     no headers, ALWAYS
   *   type 2 │ … │ id │ 4 │ length (2) │ headers … │ body …     headers, ALWAYS
   *   type 2 │ … │ id │ body …                                  no headers, IF_ANY
   *   type 3 │ … │ id │ 4 │ length (2) │ headers … │ body …     headers, IF_ANY
   * </pre>
   *
   * <p>{@link Layout#WITH_KEY} is like IF_ANY, except that a message with a partition key has type
   * 4: the field of ALWAYS, and then {@code length (4) │ key}. In the layouts for Youzan's clients,
   * the ID is {@code id (8) │ trace id (8)}, and the position before the body is {@code offset (8)
   * │ size (4)}. Their offset plus size is the next message's offset, so the size is always 1.
   *
   * @param firstOffset the offset of the message whose frame is at {@code from}
   */
  public static byte[] withHeaders(
      byte[] frames, int from, int count, long firstOffset, Headers headers, Layout layout) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    boolean isIfAny = layout == Layout.IF_ANY || layout == Layout.WITH_KEY;
    int emptyField = layout.hasHeaders() && !isIfAny ? 1 : 0;
    int position = layout.hasPosition() ? Long.BYTES + Integer.BYTES : 0;
    int at = from;
    for (int n = 0; n < count; n++) {
      String stored = headers.of(firstOffset + n);
      // Empty headers are not stored, and GetJsonExt() in Youzan's Go client fails without any.
      String text = stored.isEmpty() && layout.hasBinaryId() ? "{}" : stored;
      byte[] json = (layout.hasHeaders() ? text : "").getBytes(StandardCharsets.UTF_8);
      int end = next(frames, at);
      String keyText = layout == Layout.WITH_KEY ? headers.keyOf(firstOffset + n) : "";
      byte[] key = keyText.isEmpty() ? null : keyText.getBytes(StandardCharsets.UTF_8);
      int field = json.length > 0 ? 3 + json.length : key == null ? emptyField : 1;
      int inserted = field + position + (key == null ? 0 : Integer.BYTES + key.length);
      FrameType extended =
          key == null ? FrameType.MESSAGE_WITH_HEADERS : FrameType.MESSAGE_WITH_KEY;
      FrameType type = isIfAny && inserted > 0 ? extended : FrameType.MESSAGE;
      ByteBuffer head = ByteBuffer.allocate(HEADER_BYTES + inserted);
      head.putInt(end - at - TYPE_AT + inserted).putInt(type.code());
      head.put(frames, at + TIMESTAMP_AT, HEADER_BYTES - TIMESTAMP_AT);
      if (layout.hasBinaryId()) {
        head.putLong(ID_AT, id(frames, at));
        head.putLong(ID_AT + Long.BYTES, Headers.youzanTraceId(text).orElse(0));
      }
      if (json.length > 0) {
        head.put(JSON_HEADERS).putShort((short) json.length).put(json);
      }
      if (key != null) {
        head.position(HEADER_BYTES + field).putInt(key.length).put(key);
      } else if (position > 0) {
        head.position(HEADER_BYTES + field).putLong(firstOffset + n).putInt(1);
      }
      all.writeBytes(head.array());
      all.write(frames, at + HEADER_BYTES, end - at - HEADER_BYTES);
      at = end;
    }
    return all.toByteArray();
  }

  /** The {@link FrameType#code} of the frame at {@code at}. */
  public static int type(byte[] frames, int at) {
    return (int) INT.get(frames, at + TYPE_AT);
  }

  /** Whether frames with this {@link FrameType#code} are messages. */
  public static boolean isMessage(int type) {
    return type == TYPE
        || type == FrameType.MESSAGE_WITH_HEADERS.code()
        || type == FrameType.MESSAGE_WITH_KEY.code();
  }

  /**
   * What a frame in the {@link Layout#WITH_KEY} layout has between its ID and its body.
   *
   * @param headers as JSON; empty = none
   * @param key the partition key; empty = none
   */
  public record Extras(String headers, String key) {
    private static final Extras NONE = new Extras("", "");

    /** Reads from the position after the ID, and leaves the buffer at the body. */
    public static Extras read(int type, ByteBuffer frame) {
      if (type == TYPE) {
        return NONE;
      }
      String headers =
          frame.get() == NO_HEADERS ? "" : text(frame, Short.toUnsignedInt(frame.getShort()));
      boolean hasKey = type == FrameType.MESSAGE_WITH_KEY.code();
      return new Extras(headers, hasKey ? text(frame, frame.getInt()) : "");
    }

    private static String text(ByteBuffer frame, int length) {
      byte[] text = new byte[length];
      frame.get(text);
      return new String(text, StandardCharsets.UTF_8);
    }
  }

  /** A copy of the frame at {@code at} with a new attempt count, for a redelivery. */
  public static byte[] withAttempts(byte[] frames, int at, int attempts) {
    byte[] copy = java.util.Arrays.copyOfRange(frames, at, next(frames, at));
    SHORT.set(copy, ATTEMPTS_AT, (short) Math.min(attempts, ATTEMPTS_MAX));
    return copy;
  }
}
