package io.herald.config;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The settings of one channel, which can change at runtime. An empty {@code deadLetterTopic} means
 * TOPIC.CHANNEL.dead. An empty {@code traceOneIn} inherits the topic's setting. An empty {@code
 * maxAttempts} limits attempts only for consumers that report failure reasons.
 *
 * @param msgTimeout zero = the node's setting, as for {@code maxMsgTimeout}
 * @param rateLimit the number of messages in each {@code rateLimitPeriod}; 0 = no limit
 * @param unusedSince when the channel lost its last consumer, or the epoch if it has a consumer or
 *     {@code expireUnused} is not set. It is stored with the settings but hidden from users
 * @param paused whether the channel is paused; also hidden
 */
public record ChannelSettings(
    Optional<Integer> maxAttempts,
    String deadLetterTopic,
    Duration retryDelay,
    Duration maxRetryDelay,
    Duration msgTimeout,
    Duration maxMsgTimeout,
    int maxInFlight,
    Optional<Integer> traceOneIn,
    Unwanted unwanted,
    Envelope envelope,
    long rateLimit,
    Duration rateLimitPeriod,
    long rateLimitBytes,
    boolean skip,
    Duration expireUnused,
    OrderBy orderBy,
    OnFailure orderOnFailure,
    Instant unusedSince,
    boolean paused) {
  /** The attempt limit for failures with a reported reason, unless max-attempts is set. */
  public static final int FAILURES_MAX = 10;

  private static final int ONE_IN_MAX = 1_000_000_000;

  /** The highest attempt count, which is a 16-bit field on the wire. */
  private static final int ATTEMPTS_MAX = 65_535;

  private static final Duration YEAR = Duration.ofDays(365);

  private static final Pattern DURABLE_TOPIC = Pattern.compile("[.a-zA-Z0-9_-]{1,64}");

  static final Setting<Integer> MAX_ATTEMPTS =
      Setting.of("max-attempts", ValueType.COUNT, 0)
          .within(0, ATTEMPTS_MAX)
          .describedAs(
              "Number of failures after which a message moves to the dead-letter"
                  + " topic; 0 = never; unset = 10 if consumers report failure reasons, as"
                  + " Herald's clients do, otherwise never.");

  static final Setting<String> DEAD_LETTER_TOPIC =
      Setting.of("dead-letter-topic", ValueType.TEXT, "")
          .matching(
              name -> DURABLE_TOPIC.matcher(name).matches(),
              "a topic name: 1 to 64 letters, digits, dots, dashes and underscores")
          .describedAs(
              "Dead-letter topic for messages that reach max-attempts; unset ="
                  + " TOPIC.CHANNEL.dead.");

  static final Setting<Duration> RETRY_DELAY =
      Setting.of("retry-delay", ValueType.DURATION, Duration.ZERO)
          .within(Duration.ZERO, YEAR)
          .describedAs(
              "How long a message waits after its first failure. The wait"
                  + " doubles with each further failure, and varies by up to 20%; 0 = no wait.");

  static final Setting<Duration> MAX_RETRY_DELAY =
      Setting.of("max-retry-delay", ValueType.DURATION, Duration.ofHours(1))
          .within(Duration.ofMillis(1), YEAR)
          .describedAs(
              "The longest wait that retry-delay leads to. A consumer can ask for a longer one.");

  static final Setting<Duration> MSG_TIMEOUT =
      timeout("msg-timeout")
          .describedAs(
              "How long a consumer has to finish or touch a message, unless it sets its own"
                  + " timeout; 0 = the node's --msg-timeout.");

  static final Setting<Duration> MAX_MSG_TIMEOUT =
      timeout("max-msg-timeout")
          .describedAs(
              "The longest time that a delivery may take, including touches; 0 = the node's"
                  + " --max-msg-timeout, or twice the channel's msg-timeout if that is longer.");

  static final Setting<Integer> MAX_IN_FLIGHT =
      Setting.of("max-in-flight", ValueType.COUNT, 0)
          .within(0, Integer.MAX_VALUE)
          .describedAs(
              "Maximum number of messages that all consumers together have in flight. Needs a"
                  + " topic with one partition; 0 = no limit.");

  static final Setting<Integer> TRACE_ONE_IN =
      Setting.of("trace-one-in", ValueType.COUNT, 0)
          .within(0, ONE_IN_MAX)
          .describedAs(
              "Record the timeline of one in this many messages; 1 = all, 0 = none; unset"
                  + " = the topic's setting.");

  static final Setting<Unwanted> UNWANTED =
      Setting.of("unwanted", ValueType.words(Unwanted.class), Unwanted.WAIT)
          .describedAs(
              "What happens to messages that match no connected consumer's filter: wait"
                  + " leaves them queued, finish discards them.");

  static final Setting<Envelope> ENVELOPE =
      Setting.of("envelope", ValueType.words(Envelope.class), Envelope.NONE)
          .describedAs(
              "The format of delivered messages: none is the body as published, cloudevents"
                  + " is a CloudEvents JSON event with the body, headers and key.");

  static final Setting<MessageRate> RATE_LIMIT =
      Setting.of("rate-limit", ValueType.MESSAGE_RATE, MessageRate.UNLIMITED)
          .describedAs(
              "Maximum number of messages delivered per second, or per minute or hour with /m or"
                  + " /h. It is the total for all partitions, evenly spaced; 0 = no limit.");

  /** One setting supplies both components. */
  static final Setting<MessageRate> RATE_LIMIT_PERIOD = RATE_LIMIT;

  static final Setting<Long> RATE_LIMIT_BYTES =
      Setting.of("rate-limit-bytes", ValueType.SIZE, 0L)
          .within(0L, Long.MAX_VALUE)
          .describedAs(
              "Maximum number of bytes delivered per second from all partitions; 0 = no limit.");

  static final Setting<Boolean> SKIP =
      Setting.of("skip", ValueType.SWITCH, false)
          .describedAs(
              "Finish all messages on arrival, without delivering them, until this is turned off.");

  static final Setting<Duration> EXPIRE_UNUSED =
      Setting.of("expire-unused", ValueType.DURATION, Duration.ZERO)
          .within(Duration.ZERO, TopicSettings.AGE_MAX)
          .describedAs(
              "Delete the channel and its messages after it has had no consumer for this"
                  + " long; 0 = never.");

  static final Setting<OrderBy> ORDER_BY =
      Setting.of("order-by", ValueType.ORDER_BY, OrderBy.NONE)
          .describedAs(
              "Deliver messages that have the same key one at a time, in order. The key is the"
                  + " partition key (key), a header (header:NAME), a field of a JSON body"
                  + " (json:PATH), the publisher or the partition; unset = partition if the topic"
                  + " is ordered, otherwise no order.");

  static final Setting<OnFailure> ORDER_ON_FAILURE =
      Setting.of("order-on-failure", ValueType.words(OnFailure.class), OnFailure.SKIP)
          .describedAs(
              "What an ordered channel does with a message that fails permanently: skip"
                  + " dead-letters it and continues with its key, block stops the key until an"
                  + " operator unblocks it.");

  /** When the channel lost its last consumer. Set by Herald and hidden from users. */
  static final Setting<Instant> UNUSED_SINCE =
      Setting.of("unused-since", ValueType.TIME, Instant.EPOCH);

  static final Setting<Boolean> PAUSED = Setting.of("paused", ValueType.SWITCH, false);

  static final List<Setting<?>> ALL =
      Setting.of(ChannelSettings.class).stream()
          .filter(setting -> !setting.equals(UNUSED_SINCE) && !setting.equals(PAUSED))
          .distinct()
          .toList();

  public static final ChannelSettings DEFAULTS = of(Map.of());

  /** As for clients, the minimum is a second. A typo such as 1ms would cause endless timeouts. */
  private static Setting<Duration> timeout(String name) {
    return Setting.of(name, ValueType.DURATION, Duration.ZERO)
        .matching(
            time -> time.isZero() || (time.toSeconds() >= 1 && time.compareTo(YEAR) <= 0),
            "0, or a duration from 1s to 365d, such as 90s or 2h");
  }

  /** Parses values that {@link RuntimeSettings#checkGiven} has validated. */
  public static ChannelSettings of(Map<String, String> values) {
    return new ChannelSettings(
        MAX_ATTEMPTS.findIn(values),
        DEAD_LETTER_TOPIC.valueIn(values),
        RETRY_DELAY.valueIn(values),
        MAX_RETRY_DELAY.valueIn(values),
        MSG_TIMEOUT.valueIn(values),
        MAX_MSG_TIMEOUT.valueIn(values),
        MAX_IN_FLIGHT.valueIn(values),
        TRACE_ONE_IN.findIn(values),
        UNWANTED.valueIn(values),
        ENVELOPE.valueIn(values),
        RATE_LIMIT.valueIn(values).count(),
        RATE_LIMIT_PERIOD.valueIn(values).period(),
        RATE_LIMIT_BYTES.valueIn(values),
        SKIP.valueIn(values),
        EXPIRE_UNUSED.valueIn(values),
        ORDER_BY.valueIn(values),
        ORDER_ON_FAILURE.valueIn(values),
        UNUSED_SINCE.valueIn(values),
        PAUSED.valueIn(values));
  }

  /** Parses only {@code order-by}. */
  public static OrderBy orderByIn(Map<String, String> values) {
    return ORDER_BY.valueIn(values);
  }

  /** Parses only {@code max-in-flight}. */
  public static int maxInFlightIn(Map<String, String> values) {
    return MAX_IN_FLIGHT.valueIn(values);
  }

  /** The limit on deliveries per second, which may be a fraction; 0 = no limit. */
  public double messagesPerSecond() {
    return (double) rateLimit / rateLimitPeriod.toSeconds();
  }

  /** Why these settings contradict each other; empty if they do not. */
  public Optional<String> conflict() {
    if (retryDelay.compareTo(maxRetryDelay) > 0) {
      return Optional.of(exceeds(RETRY_DELAY, retryDelay, MAX_RETRY_DELAY, maxRetryDelay));
    }
    return !maxMsgTimeout.isZero() && msgTimeout.compareTo(maxMsgTimeout) > 0
        ? Optional.of(exceeds(MSG_TIMEOUT, msgTimeout, MAX_MSG_TIMEOUT, maxMsgTimeout))
        : Optional.empty();
  }

  private static String exceeds(
      Setting<Duration> setting, Duration value, Setting<Duration> cap, Duration max) {
    return "%s (%s) must not be longer than %s (%s); change both together, or the other one first"
        .formatted(setting.name(), setting.write(value), cap.name(), cap.write(max));
  }

  /** What the channel is ordered by. In an ordered topic, the default is the partition. */
  public OrderBy effectiveOrderBy(boolean isTopicOrdered) {
    return isTopicOrdered && !orderBy.isSet() ? OrderBy.PARTITION : orderBy;
  }

  /**
   * The settings change that records when the channel lost its last consumer; the epoch clears it.
   */
  public static Map<String, String> unusedSince(Instant time) {
    return Map.of(UNUSED_SINCE.name(), time.equals(Instant.EPOCH) ? "" : UNUSED_SINCE.write(time));
  }

  /** The settings change that pauses or unpauses the channel. */
  public static Map<String, String> pausing(boolean isPaused) {
    return Map.of(PAUSED.name(), PAUSED.write(isPaused));
  }

  /** What happens to messages that match no connected consumer's filter. */
  public enum Unwanted {
    WAIT,
    FINISH
  }

  /** What an ordered channel does with a message that would be dead-lettered. */
  public enum OnFailure {
    SKIP,
    BLOCK
  }

  /** What a delivered message is wrapped in. */
  public enum Envelope {
    NONE,
    CLOUDEVENTS
  }
}
