package io.herald.protocol.name;

/**
 * A valid topic name (NSQ protocol, names).
 *
 * @param value the name, 1 to 64 characters long
 */
public record TopicName(String value) implements Comparable<TopicName> {
  /**
   * Throws an IllegalArgumentException if the name is malformed. Check a client's with {@link
   * #isValid}.
   */
  public TopicName {
    if (!NameRule.isWellFormed(value)) {
      throw new IllegalArgumentException("invalid topic name: " + value);
    }
  }

  public static boolean isValid(String name) {
    return NameRule.isValid(name);
  }

  /** Whether the topic exists only in memory, and only as long as it is used. */
  public boolean isEphemeral() {
    return value.endsWith(NameRule.EPHEMERAL);
  }

  @Override
  public int compareTo(TopicName other) {
    return value.compareTo(other.value);
  }

  @Override
  public String toString() {
    return value;
  }
}
