package io.herald.config;

/**
 * An invalid setting, which aborts startup. The message is one line for the operator: key, value,
 * source and valid range.
 */
public final class SettingException extends RuntimeException {
  private final boolean isTemporary;

  public SettingException(String message) {
    this(message, false);
  }

  SettingException(String message, boolean isTemporary) {
    super(oneLine(message));
    this.isTemporary = isTemporary;
  }

  /** Whether the same settings may become valid soon, because a host name does not resolve yet. */
  public boolean isTemporary() {
    return isTemporary;
  }

  private static String oneLine(String message) {
    return message.replaceAll("\\s*[\\r\\n]+\\s*", " ").strip();
  }
}
