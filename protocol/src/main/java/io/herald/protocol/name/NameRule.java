package io.herald.protocol.name;

import io.herald.common.text.Tokens;

/**
 * The rule for topic and channel names: 1 to 64 characters of {@code [.a-zA-Z0-9_-]}, optionally
 * ending in {@code #ephemeral}, which counts toward the limit (NSQ protocol, names).
 */
final class NameRule {
  static final int LENGTH_MAX = 64;
  static final String EPHEMERAL = "#ephemeral";

  private NameRule() {}

  /** Whether a client may use a name. Statistics and lookups would reveal a token in it. */
  static boolean isValid(String name) {
    return isWellFormed(name) && !Tokens.isRandomIn(name);
  }

  /** Whether a name can be in stored data, which may be older than the rule about tokens. */
  static boolean isWellFormed(String name) {
    int length = name.length();
    if (length == 0 || length > LENGTH_MAX) {
      return false;
    }
    int end = name.endsWith(EPHEMERAL) ? length - EPHEMERAL.length() : length;
    for (int at = 0; at < end; at++) {
      if (!isOfName(name.charAt(at))) {
        return false;
      }
    }
    return end > 0;
  }

  private static boolean isOfName(char c) {
    return (c >= 'a' && c <= 'z')
        || (c >= 'A' && c <= 'Z')
        || (c >= '0' && c <= '9')
        || c == '.'
        || c == '_'
        || c == '-';
  }
}
