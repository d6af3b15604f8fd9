package io.herald.protocol.error;

/** A client has violated the protocol. Its error frame is {@code CODE text}. */
public final class ProtocolException extends Exception {
  private static final long serialVersionUID = 1L;

  private final boolean isSilent;
  private final boolean isHarmless;

  /**
   * An error that the client receives as a frame.
   *
   * @param text a human-readable description; empty if the code is sufficient
   */
  public ProtocolException(ErrorCode code, String text) {
    this(text.isEmpty() ? code.name() : code.name() + " " + text, false, false);
  }

  private ProtocolException(String reason, boolean isSilent, boolean isHarmless) {
    super(reason, null, false, false);
    this.isSilent = isSilent;
    this.isHarmless = isHarmless;
  }

  /** An error after which the connection is closed without a frame, as nsqd does. */
  public static ProtocolException silent(String reason) {
    return new ProtocolException(reason, true, false);
  }

  /** An error that the client receives as a frame, but that stock clients cause in normal use. */
  public static ProtocolException harmless(ErrorCode code, String text) {
    return new ProtocolException(code.name() + " " + text, false, true);
  }

  /** Whether the error needs no attention from an operator. */
  public boolean isHarmless() {
    return isHarmless;
  }

  /** Whether the connection is closed without an error frame. */
  public boolean isSilent() {
    return isSilent;
  }
}
