package io.herald.protocol.deadletter;

import io.herald.common.text.Tokens;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Determines the dead-letter topic of a channel. */
public final class DeadLetterTopic {
  /** The channel of the dead-letter topic that {@code herald redrive} reads. */
  public static final ChannelName REDRIVE = new ChannelName("redrive");

  private static final String SUFFIX = ".dead";
  private static final String EPHEMERAL = "#ephemeral";
  private static final int NAME_MAX = 64;
  private static final int HASH_BYTES = 4;

  private DeadLetterTopic() {}

  /**
   * Returns the topic for a channel's dead letters, which is always durable.
   *
   * @param configured the configured topic name. If empty, the name is TOPIC.CHANNEL.dead,
   *     shortened with a hash if it is too long
   */
  public static TopicName of(TopicName topic, ChannelName channel, String configured) {
    if (!configured.isEmpty()) {
      return new TopicName(configured);
    }
    String source = durable(topic.value()) + "." + durable(channel.value());
    if (source.length() + SUFFIX.length() <= NAME_MAX) {
      return new TopicName(source + SUFFIX);
    }
    String hash = "-" + hash(source);
    int kept = NAME_MAX - hash.length() - SUFFIX.length();
    String name = source.substring(0, kept) + hash + SUFFIX;
    // The hash can complete the form of a token, which would be masked or rejected.
    return new TopicName(Tokens.isIn(name) ? name.replace('_', '-') : name);
  }

  /** Whether the topic's name matches the default naming scheme for dead-letter topics. */
  public static boolean isDefault(TopicName topic) {
    return topic.value().endsWith(SUFFIX);
  }

  /** Whether {@link #of} could return this name for a channel without a configured topic. */
  public static boolean hasDefaultForm(String topic) {
    return topic.endsWith(SUFFIX)
        && (topic.length() == NAME_MAX || topic.indexOf('.') < topic.length() - SUFFIX.length());
  }

  private static String durable(String name) {
    return name.endsWith(EPHEMERAL) ? name.substring(0, name.length() - EPHEMERAL.length()) : name;
  }

  private static String hash(String text) {
    try {
      byte[] all =
          MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(all, 0, HASH_BYTES);
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError(impossible); // every JVM supports it
    }
  }
}
