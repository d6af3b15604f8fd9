package io.herald.protocol.name;

/**
 * A valid channel name (NSQ protocol, names).
 *
 * @param value the name, 1 to 64 characters long
 */
public record ChannelName(String value) implements Comparable<ChannelName> {
  /**
   * Throws an IllegalArgumentException if the name is malformed. Check a client's with {@link
   * #isValid}.
   */
  public ChannelName {
    if (!NameRule.isWellFormed(value)) {
      throw new IllegalArgumentException("invalid channel name: " + value);
    }
  }

  public static boolean isValid(String name) {
    return NameRule.isValid(name);
  }

  /** Whether the channel exists only in memory, and only as long as it has consumers. */
  public boolean isEphemeral() {
    return value.endsWith(NameRule.EPHEMERAL);
  }

  @Override
  public int compareTo(ChannelName other) {
    return value.compareTo(other.value);
  }

  @Override
  public String toString() {
    return value;
  }
}
