package io.herald.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;

/**
 * One frame that a broker sent: int32 size (4 + data), int32 type, data (NSQ protocol V2, "Data
 * Format").
 *
 * @param type {@link #RESPONSE}, {@link #ERROR} or {@link #MESSAGE}
 * @param data the bytes after the type
 */
@SuppressWarnings("ArrayRecordComponent") // equals compares the bytes
public record Frame(int type, byte[] data) {
  /** The frame type of command responses and heartbeats. */
  public static final int RESPONSE = 0;

  /** The frame type of errors, whose data is {@code CODE text}. */
  public static final int ERROR = 1;

  public static final int MESSAGE = 2;

  private static final String HEARTBEAT = "_heartbeat_";

  public String text() {
    return new String(data, UTF_8);
  }

  /** The first word of an error frame, such as {@code E_BAD_TOPIC}; empty for other types. */
  public String errorCode() {
    return type == ERROR ? text().split(" ", 2)[0] : "";
  }

  /** Whether this is a heartbeat, to which a client must reply with any command. */
  public boolean isHeartbeat() {
    return type == RESPONSE && text().equals(HEARTBEAT);
  }

  /** The message inside a frame of type {@link #MESSAGE}. */
  public ReceivedMessage delivery() {
    if (type != MESSAGE) {
      throw new IllegalStateException("not a message: " + this);
    }
    return ReceivedMessage.decode(data);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Frame frame && frame.type == type && Arrays.equals(frame.data, data);
  }

  @Override
  public int hashCode() {
    return 31 * type + Arrays.hashCode(data);
  }

  @Override
  public String toString() {
    return "Frame[type=" + type + ", data=" + text() + "]";
  }
}
