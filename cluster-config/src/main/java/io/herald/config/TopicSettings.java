package io.herald.config;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The settings of one topic, which can change at runtime. An empty {@code Optional} means that the
 * node's setting applies.
 *
 * @param discovering whether the topic may still lack channels or settings that other servers have.
 *     It is stored with the settings but hidden from users, like the next two
 * @param holdsDelivery whether the discovery withholds messages from the channels, as a pause does
 * @param discovered the settings that the discovery must not apply again, separated by spaces
 */
public record TopicSettings(
    Optional<Duration> retentionAge,
    Optional<Long> retentionBytes,
    long limitBytes,
    WhenFull whenFull,
    Duration ttl,
    int traceOneIn,
    Codec compression,
    int publishRate,
    long publishByteRate,
    LimitBy publishLimitBy,
    WhenLimited whenLimited,
    long overflowLimitBytes,
    WhenFull overflowWhenFull,
    int overflowShare,
    boolean archive,
    Optional<Duration> localRetentionAge,
    Optional<Long> localRetentionBytes,
    boolean discovering,
    boolean holdsDelivery,
    String discovered) {
  private static final int ONE_IN_MAX = 1_000_000_000;
  static final Duration AGE_MAX = Duration.ofDays(36_500);
  private static final long BYTES_MAX = 1L << 50;

  static final Setting<Duration> RETENTION_AGE =
      Setting.of("retention-age", ValueType.DURATION, Duration.ZERO)
          .within(Duration.ZERO, AGE_MAX)
          .describedAs(
              "How long finished messages are retained; unset = the node's --retention-age.");

  static final Setting<Long> RETENTION_BYTES =
      Setting.of("retention-bytes", ValueType.SIZE, 0L)
          .within(0L, BYTES_MAX)
          .describedAs(
              "Uncompressed partition size, including archived messages, above which finished"
                  + " messages are deleted early; 0 = never; unset = the node's --retention-bytes.");

  static final Setting<Long> LIMIT_BYTES =
      Setting.of("limit-bytes", ValueType.SIZE, 0L)
          .within(0L, BYTES_MAX)
          .describedAs(
              "Uncompressed size, including archived messages, at which a partition is full and"
                  + " when-full applies; 0 = publishes are"
                  + " rejected at the node's --retention-bytes.");

  static final Setting<WhenFull> WHEN_FULL =
      Setting.of("when-full", ValueType.words(WhenFull.class), WhenFull.REJECT)
          .describedAs(
              "What happens at limit-bytes: reject = publishes fail; drop-oldest = the"
                  + " oldest messages are deleted, even if they are unfinished.");

  static final Setting<Duration> TTL =
      Setting.of("ttl", ValueType.DURATION, Duration.ZERO)
          .within(Duration.ZERO, AGE_MAX)
          .describedAs(
              "Time to live: how long after it is published a message can still be"
                  + " delivered; 0 = forever.");

  static final Setting<Integer> TRACE_ONE_IN =
      Setting.of("trace-one-in", ValueType.COUNT, 0)
          .within(0, ONE_IN_MAX)
          .describedAs(
              "Record the timeline of one in this many messages, in every channel; 1 ="
                  + " all, 0 = none.");

  static final Setting<Codec> COMPRESSION =
      Setting.of("compression", ValueType.words(Codec.class), Codec.ZSTD)
          .describedAs(
              "How messages are compressed on disk: zstd or none. Cassandra ignores this"
                  + " setting and compresses by itself.");

  static final Setting<Integer> PUBLISH_RATE =
      Setting.of("publish-rate", ValueType.COUNT, 0)
          .within(0, Integer.MAX_VALUE)
          .describedAs(
              "Number of published messages per second above which when-limited applies;"
                  + " 0 = no limit.");

  static final Setting<Long> PUBLISH_BYTE_RATE =
      Setting.of("publish-byte-rate", ValueType.SIZE, 0L)
          .within(0L, BYTES_MAX)
          .describedAs(
              "Number of published body bytes per second above which when-limited applies;"
                  + " 0 = no limit.");

  static final Setting<LimitBy> PUBLISH_LIMIT_BY =
      Setting.of("publish-limit-by", ValueType.LIMIT_BY, LimitBy.TOPIC)
          .describedAs(
              "What publish-rate and publish-byte-rate apply to: the whole topic, each publisher,"
                  + " or each value of a header (header:NAME).");

  static final Setting<WhenLimited> WHEN_LIMITED =
      Setting.of("when-limited", ValueType.words(WhenLimited.class), WhenLimited.WAIT)
          .describedAs(
              "What happens to publishes above the limit: wait = the OK is delayed, and HTTP gets"
                  + " 429; reject = they fail; overflow = they are stored at low priority.");

  static final Setting<Long> OVERFLOW_LIMIT_BYTES =
      Setting.of("overflow-limit-bytes", ValueType.SIZE, 0L)
          .within(0L, BYTES_MAX)
          .describedAs(
              "Size at which the overflow is full and overflow-when-full applies; 0 = publishes"
                  + " are rejected at the node's --retention-bytes.");

  static final Setting<WhenFull> OVERFLOW_WHEN_FULL =
      Setting.of("overflow-when-full", ValueType.words(WhenFull.class), WhenFull.REJECT)
          .describedAs(
              "What happens at overflow-limit-bytes: reject = low-priority publishes fail;"
                  + " drop-oldest = the oldest low-priority messages are deleted.");

  static final Setting<Integer> OVERFLOW_SHARE =
      Setting.of("overflow-share", ValueType.COUNT, 5)
          .within(0, 50)
          .describedAs(
              "Percentage of deliveries that low-priority messages get while other messages are"
                  + " waiting; 0 = only spare capacity.");

  static final Setting<Boolean> ARCHIVE =
      Setting.of("archive", ValueType.SWITCH, true)
          .describedAs(
              "Whether sealed segments move to the node's --archive, if it has one. With false,"
                  + " segments that are already archived remain readable.");

  static final Setting<Duration> LOCAL_RETENTION_AGE =
      Setting.of("local-retention-age", ValueType.DURATION, Duration.ZERO)
          .within(Duration.ZERO, AGE_MAX)
          .describedAs(
              "How long archived segments also stay on the disk; unset = the node's"
                  + " --local-retention-age.");

  static final Setting<Long> LOCAL_RETENTION_BYTES =
      Setting.of("local-retention-bytes", ValueType.SIZE, 0L)
          .within(0L, BYTES_MAX)
          .describedAs(
              "Uncompressed size of a partition's local segments above which archived ones are"
                  + " deleted from the disk; 0 = no limit; unset = the node's"
                  + " --local-retention-bytes.");

  static final Setting<Boolean> DISCOVERING = Setting.of("discovering", ValueType.SWITCH, false);
  static final Setting<Boolean> HOLDS_DELIVERY =
      Setting.of("holds-delivery", ValueType.SWITCH, false);
  static final Setting<String> DISCOVERED = Setting.of("discovered", ValueType.TEXT, "");

  static final List<Setting<?>> ALL =
      Setting.of(TopicSettings.class).stream()
          .filter(setting -> !discovering(false).containsKey(setting.name()))
          .toList();

  public static final TopicSettings DEFAULTS = of(Map.of());

  /** Parses values that {@link RuntimeSettings#checkGiven} has validated. */
  public static TopicSettings of(Map<String, String> values) {
    return new TopicSettings(
        RETENTION_AGE.findIn(values),
        RETENTION_BYTES.findIn(values),
        LIMIT_BYTES.valueIn(values),
        WHEN_FULL.valueIn(values),
        TTL.valueIn(values),
        TRACE_ONE_IN.valueIn(values),
        COMPRESSION.valueIn(values),
        PUBLISH_RATE.valueIn(values),
        PUBLISH_BYTE_RATE.valueIn(values),
        PUBLISH_LIMIT_BY.valueIn(values),
        WHEN_LIMITED.valueIn(values),
        OVERFLOW_LIMIT_BYTES.valueIn(values),
        OVERFLOW_WHEN_FULL.valueIn(values),
        OVERFLOW_SHARE.valueIn(values),
        ARCHIVE.valueIn(values),
        LOCAL_RETENTION_AGE.findIn(values),
        LOCAL_RETENTION_BYTES.findIn(values),
        DISCOVERING.valueIn(values),
        HOLDS_DELIVERY.valueIn(values),
        DISCOVERED.valueIn(values));
  }

  /** The settings change that starts or ends the discovery of channels. */
  public static Map<String, String> discovering(boolean isOn) {
    return isOn
        ? Map.of(DISCOVERING.name(), DISCOVERING.write(true))
        : Map.of(DISCOVERING.name(), "", HOLDS_DELIVERY.name(), "", DISCOVERED.name(), "");
  }

  /** The settings change that records the progress of the discovery. */
  public static Map<String, String> discoveryProgress(boolean holdsDelivery, String discovered) {
    return Map.of(
        HOLDS_DELIVERY.name(),
        holdsDelivery ? HOLDS_DELIVERY.write(true) : "",
        DISCOVERED.name(),
        discovered);
  }

  /** What happens to a publish above publish-rate or publish-byte-rate. */
  public enum WhenLimited {
    /** The publish is delayed until it is within the limit. */
    WAIT,
    /** The publish fails. */
    REJECT,
    /** The messages are stored at low priority. */
    OVERFLOW
  }

  /** How messages are compressed. */
  public enum Codec {
    ZSTD,
    NONE
  }

  /** What happens when a partition reaches limit-bytes. */
  public enum WhenFull {
    /** Publishes are rejected. */
    REJECT,
    /** The oldest messages are deleted, even if a channel has not finished them. */
    DROP_OLDEST;

    /** The name used in settings: {@code drop-oldest}. */
    @Override
    public String toString() {
      return ValueType.kebab(this);
    }
  }
}
