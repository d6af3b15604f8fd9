package io.herald.client;

import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * A message to publish, with its options.
 *
 * <pre>{@code
 * producer.send(Publication.of("orders", body).withPartitionKey("customer-5").after(ofMinutes(1)));
 * }</pre>
 *
 * @param topic the topic to publish to
 * @param body the message body, which must not be empty and is not copied
 * @param delay the delay before the first delivery (DPUB)
 * @param partitionKey the partition key, or empty for none. Herald stores it with the message.
 *     Messages with the same key are delivered in order if the channel has {@code order-by=key} or
 *     the topic is ordered
 * @param dedupKey the deduplication key. Herald stores only the first message with a given key. If
 *     empty, only this producer's retries are deduplicated
 * @param headers key-value pairs sent with the body; not sent to nsqd
 * @param timestampNanos the timestamp that consumers receive, in nanoseconds since the Unix epoch;
 *     0 = the time at which the broker stores the message
 * @param dueAt the time of the first delivery, in place of a delay
 * @param replaces whether it cancels the undelivered deferred messages with its partition key
 */
@SuppressWarnings("ArrayRecordComponent") // publications are never compared
public record Publication(
    String topic,
    byte[] body,
    Duration delay,
    String partitionKey,
    String dedupKey,
    Map<String, String> headers,
    long timestampNanos,
    Optional<Instant> dueAt,
    boolean replaces) {

  /**
   * Validates the message as a broker would.
   *
   * @throws IllegalArgumentException if a component is invalid
   */
  public Publication {
    if (!TopicName.isValid(topic)) {
      throw new IllegalArgumentException("invalid topic name: " + topic);
    }
    if (body.length == 0) {
      throw new IllegalArgumentException("a message must have at least one byte");
    }
    if (delay.isNegative()) {
      throw new IllegalArgumentException("a delay cannot be negative: " + delay);
    }
    if (timestampNanos < 0) {
      throw new IllegalArgumentException("a timestamp cannot be negative: " + timestampNanos);
    }
    if (dueAt.isPresent() && !delay.isZero()) {
      throw new IllegalArgumentException("a message cannot have both a due time and a delay");
    }
    if (replaces && partitionKey.isEmpty()) {
      throw new IllegalArgumentException("a message needs a partition key to replace others");
    }
    checkKey(partitionKey);
    checkKey(dedupKey);
    headers = Map.copyOf(headers);
    if (Headers.encode(headers).length > Headers.BYTES_MAX) {
      throw new IllegalArgumentException("headers must not exceed 65535 bytes as JSON");
    }
  }

  /** Creates a message that has no due time and replaces nothing. */
  public Publication(
      String topic,
      byte[] body,
      Duration delay,
      String partitionKey,
      String dedupKey,
      Map<String, String> headers,
      long timestampNanos) {
    this(
        topic,
        body,
        delay,
        partitionKey,
        dedupKey,
        headers,
        timestampNanos,
        Optional.empty(),
        false);
  }

  /**
   * Whether {@code key} may be a partition key or a deduplication key: 1 to 255 bytes of UTF-8,
   * without control characters.
   */
  public static boolean isValidKey(String key) {
    return DedupKey.isValid(key);
  }

  private static void checkKey(String key) {
    if (!key.isEmpty() && !isValidKey(key)) {
      throw new IllegalArgumentException("a key must be " + DedupKey.RULE + ": " + key);
    }
  }

  /** Creates a message without options. */
  public static Publication of(String topic, byte[] body) {
    return new Publication(topic, body, Duration.ZERO, "", "", Map.of(), 0);
  }

  /** Delays delivery by up to one hour with nsqd, or up to 30 days with Herald. */
  public Publication after(Duration longer) {
    return new Publication(
        topic, body, longer, partitionKey, dedupKey, headers, timestampNanos, dueAt, replaces);
  }

  /** Delays delivery until this time, within the same limits as a delay. A past time means now. */
  public Publication at(Instant time) {
    return new Publication(
        topic,
        body,
        delay,
        partitionKey,
        dedupKey,
        headers,
        timestampNanos,
        Optional.of(time),
        replaces);
  }

  /**
   * Sets the partition key, and cancels its earlier deferred messages in the same write; see {@link
   * Producer#cancel}. This needs Herald.
   */
  public Publication replacing(String key) {
    return new Publication(topic, body, delay, key, dedupKey, headers, timestampNanos, dueAt, true);
  }

  /** Sets the partition key, which keeps messages with the same key in order. */
  public Publication withPartitionKey(String key) {
    return new Publication(
        topic, body, delay, key, dedupKey, headers, timestampNanos, dueAt, replaces);
  }

  /**
   * Sets the deduplication key. The message is stored only once, even if another process or a later
   * run publishes it again.
   */
  public Publication withDedupKey(String key) {
    return new Publication(
        topic, body, delay, partitionKey, key, headers, timestampNanos, dueAt, replaces);
  }

  /**
   * Sets the timestamp that consumers receive, in nanoseconds since the Unix epoch, such as that of
   * a message being copied. Seeks, expiry and retention still use the time at which the broker
   * stores the message. It is not sent to nsqd.
   */
  public Publication withTimestampNanos(long nanos) {
    return new Publication(
        topic, body, delay, partitionKey, dedupKey, headers, nanos, dueAt, replaces);
  }

  /** Adds a header. Herald accepts up to 4 KiB of headers by default (--max-header-size). */
  public Publication withHeader(String name, String value) {
    Objects.requireNonNull(value, () -> "header " + name + " has no value");
    return withHeaders(Map.of(name, value));
  }

  /** Adds headers. */
  public Publication withHeaders(Map<String, String> more) {
    if (more.isEmpty()) {
      return this;
    }
    Map<String, String> all = new LinkedHashMap<>(headers);
    all.putAll(more);
    return new Publication(
        topic, body, delay, partitionKey, dedupKey, all, timestampNanos, dueAt, replaces);
  }
}
