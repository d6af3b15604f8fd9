package io.herald.protocol.frame;

/** The frame type, which is the second field of a frame (NSQ protocol, data format). */
public enum FrameType {
  /** A response to a command, or a heartbeat. */
  RESPONSE(0),
  ERROR(1),
  MESSAGE(2),
  /** A message for a consumer that has identified with {@code headers} (Herald only). */
  MESSAGE_WITH_HEADERS(3),
  /** A message for a consumer that has identified with {@code partition_keys} (Herald only). */
  MESSAGE_WITH_KEY(4);

  private final int code;

  FrameType(int code) {
    this.code = code;
  }

  /** The number on the wire, from 0 to 4. */
  public int code() {
    return code;
  }
}
