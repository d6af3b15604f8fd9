package io.herald.protocol.error;

/** A client has violated the protocol. Its error frame is {@code CODE text}. */
public final class ProtocolException extends Exception {
  private static final long serialVersionUID = 1L;

  private enum Kind {
    PLAIN,
    SILENT,
    HARMLESS,
    TOO_BIG
  }

  private final ErrorCode code;
  private final Kind kind;

  /**
   * An error that the client receives as a frame.
   *
   * @param text a human-readable description; empty if the code is sufficient
   */
  public ProtocolException(ErrorCode code, String text) {
    this(code, text.isEmpty() ? code.name() : code.name() + " " + text, Kind.PLAIN);
  }

  private ProtocolException(ErrorCode code, String reason, Kind kind) {
    super(reason, null, false, false);
    this.code = code;
    this.kind = kind;
  }

  /** An error after which the connection is closed without a frame, as nsqd does. */
  public static ProtocolException silent(String reason) {
    return new ProtocolException(ErrorCode.E_INVALID, reason, Kind.SILENT);
  }

  /** An error that the client receives as a frame, but that stock clients cause in normal use. */
  public static ProtocolException harmless(ErrorCode code, String text) {
    return new ProtocolException(code, code.name() + " " + text, Kind.HARMLESS);
  }

  /** An error for input above a size limit. NSQ uses the same codes for malformed input. */
  public static ProtocolException tooBig(ErrorCode code, String text) {
    return new ProtocolException(code, code.name() + " " + text, Kind.TOO_BIG);
  }

  public ErrorCode code() {
    return code;
  }

  public boolean isTooBig() {
    return kind == Kind.TOO_BIG;
  }

  /** Whether the error needs no attention from an operator. */
  public boolean isHarmless() {
    return kind == Kind.HARMLESS;
  }

  /** Whether the connection is closed without an error frame. */
  public boolean isSilent() {
    return kind == Kind.SILENT;
  }
}
