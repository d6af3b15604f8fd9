package io.herald.config;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The settings of one channel, which can change at run time. An empty {@code deadLetterTopic} means
 * TOPIC.CHANNEL.dead, an empty {@code traceOneIn} the topic's setting, and an empty {@code
 * maxAttempts} a limit only for consumers that say why they fail.
 *
 * @param unusedSince when the channel lost its last consumer; the epoch = it has one, or {@code
 *     expireUnused} is not set. Herald stores it with the settings, hidden from users
 */
public record ChannelSettings(
    Optional<Integer> maxAttempts,
    String deadLetterTopic,
    Optional<Integer> traceOneIn,
    Unwanted unwanted,
    long rateLimit,
    long rateLimitBytes,
    boolean skip,
    Duration expireUnused,
    Instant unusedSince) {
  private static final int ONE_IN_MAX = 1_000_000_000;

  /** Attempts are 16 bits on the wire. */
  private static final int ATTEMPTS_MAX = 65_535;

  private static final Pattern DURABLE_TOPIC = Pattern.compile("[.a-zA-Z0-9_-]{1,64}");

  static final Setting<Integer> MAX_ATTEMPTS =
      Setting.of("max-attempts", ValueType.COUNT, 0)
          .within(0, ATTEMPTS_MAX)
          .meaning(
              "Deliveries after which a message moves to the dead-letter topic; 0 = never; unset ="
                  + " 10 if consumers say why they fail, as Herald's clients do, else never.");

  static final Setting<String> DEAD_LETTER_TOPIC =
      Setting.of("dead-letter-topic", ValueType.TEXT, "")
          .matching(
              name -> DURABLE_TOPIC.matcher(name).matches(),
              "a topic's name: 1 to 64 letters, digits, dots, dashes and underscores")
          .meaning("Topic for messages that reached max-attempts; unset = TOPIC.CHANNEL.dead.");

  static final Setting<Integer> TRACE_ONE_IN =
      Setting.of("trace-one-in", ValueType.COUNT, 0)
          .within(0, ONE_IN_MAX)
          .meaning(
              "Keep the timeline of one in this many messages; 1 = all, 0 = none; unset = the"
                  + " topic's.");

  static final Setting<Unwanted> UNWANTED =
      Setting.of("unwanted", ValueType.words(Unwanted.class), Unwanted.WAIT)
          .meaning(
              "What happens to messages that match no connected consumer's filter: wait, or finish.");

  static final Setting<Integer> RATE_LIMIT =
      Setting.of("rate-limit", ValueType.COUNT, 0)
          .within(0, Integer.MAX_VALUE)
          .meaning("Messages that are delivered in a second from each partition; 0 = no limit.");

  static final Setting<Long> RATE_LIMIT_BYTES =
      Setting.of("rate-limit-bytes", ValueType.SIZE, 0L)
          .within(0L, Long.MAX_VALUE)
          .meaning("Bytes that are delivered in a second from each partition; 0 = no limit.");

  static final Setting<Boolean> SKIP =
      Setting.of("skip", ValueType.SWITCH, false)
          .meaning(
              "Finish all messages as they come, without delivery, until this is switched off.");

  static final Setting<Duration> EXPIRE_UNUSED =
      Setting.of("expire-unused", ValueType.DURATION, Duration.ZERO)
          .within(Duration.ZERO, TopicSettings.AGE_MAX)
          .meaning(
              "Delete the channel and its messages after so long without a consumer; 0 = never.");

  /** Herald sets it, and users do not see it. */
  static final Setting<Instant> UNUSED_SINCE =
      Setting.of("unused-since", ValueType.TIME, Instant.EPOCH);

  static final List<Setting<?>> ALL =
      Setting.of(ChannelSettings.class).stream()
          .filter(setting -> !setting.equals(UNUSED_SINCE))
          .toList();

  public static final ChannelSettings DEFAULTS = of(Map.of());

  /** Reads what has been checked by {@link RuntimeSettings#checkGiven}. */
  public static ChannelSettings of(Map<String, String> values) {
    return new ChannelSettings(
        MAX_ATTEMPTS.findIn(values),
        DEAD_LETTER_TOPIC.valueIn(values),
        TRACE_ONE_IN.findIn(values),
        UNWANTED.valueIn(values),
        RATE_LIMIT.valueIn(values),
        RATE_LIMIT_BYTES.valueIn(values),
        SKIP.valueIn(values),
        EXPIRE_UNUSED.valueIn(values),
        UNUSED_SINCE.valueIn(values));
  }

  /** What to change when the channel loses its last consumer; the epoch = it has one again. */
  public static Map<String, String> unusedSince(Instant time) {
    return Map.of(UNUSED_SINCE.name(), time.equals(Instant.EPOCH) ? "" : UNUSED_SINCE.write(time));
  }

  /** What happens to messages that no connected consumer wants. */
  public enum Unwanted {
    WAIT,
    FINISH
  }
}
