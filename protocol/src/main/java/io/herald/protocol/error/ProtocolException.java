package io.herald.protocol.error;

/** A client has violated the protocol. Its error frame is {@code CODE text}. */
public final class ProtocolException extends Exception {
  private static final long serialVersionUID = 1L;

  private final boolean isSilent;

  /**
   * An error that the client receives as a frame.
   *
   * @param text a human-readable description; empty if the code is sufficient
   */
  public ProtocolException(ErrorCode code, String text) {
    super(text.isEmpty() ? code.name() : code.name() + " " + text, null, false, false);
    this.isSilent = false;
  }

  private ProtocolException(String reason) {
    super(reason, null, false, false);
    this.isSilent = true;
  }

  /** An error after which the connection is closed without a frame, as nsqd does. */
  public static ProtocolException silent(String reason) {
    return new ProtocolException(reason);
  }

  /** Whether the connection is closed without an error frame. */
  public boolean isSilent() {
    return isSilent;
  }
}
