package io.herald.config;

import java.util.Optional;

/**
 * An invalid setting, which aborts startup. The message is one line for the operator: key, value,
 * source and valid range.
 */
public final class SettingException extends RuntimeException {
  private final transient Settings incomplete;

  public SettingException(String message) {
    this(message, null);
  }

  /** A temporary problem with settings that are otherwise valid. */
  SettingException(String message, Settings incomplete) {
    super(oneLine(message));
    this.incomplete = incomplete;
  }

  /** Whether the same settings may become valid soon, because a host name does not resolve yet. */
  public boolean isTemporary() {
    return incomplete != null;
  }

  /** The settings as far as they are known, if the problem {@link #isTemporary is temporary}. */
  public Optional<Settings> incomplete() {
    return Optional.ofNullable(incomplete);
  }

  private static String oneLine(String message) {
    return message.replaceAll("\\s*[\\r\\n]+\\s*", " ").strip();
  }
}
