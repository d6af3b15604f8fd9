package io.herald.tools.pipe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.Map;

/**
 * A message in transit from an input to an output. Steps create modified copies, which share the
 * receipt. Immutable, provided that the body is not modified.
 *
 * @param topic the source or destination topic
 * @param id unique per message and stable across redeliveries, so that an output can deduplicate;
 *     for broker messages, the 16-digit NSQ ID and the publish time
 * @param timestampNanos when it was published or written, in nanoseconds since the epoch
 * @param attempts 1 for the first delivery; for a redelivery, one more than its failures and at
 *     least 2
 * @param key the partition key, which orders the items that share it; empty = none
 * @param headers key-value pairs that accompany the body
 * @param body the payload
 * @param receipt receives the outcome
 * @param isWrapped whether a step has wrapped a non-JSON body in a field of a JSON object; steps
 *     that remove fields cannot inspect the wrapped text
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record Item(
    String topic,
    String id,
    long timestampNanos,
    int attempts,
    String key,
    Map<String, String> headers,
    byte[] body,
    Receipt receipt,
    boolean isWrapped) {

  public Item(
      String topic, String id, long timestampNanos, int attempts, byte[] body, Receipt receipt) {
    this(topic, id, timestampNanos, attempts, "", Map.of(), body, receipt, false);
  }

  public Item withBody(byte[] changed) {
    return new Item(topic, id, timestampNanos, attempts, key, headers, changed, receipt, isWrapped);
  }

  /** A copy whose body is a JSON object that wraps the previous body. */
  public Item wrappedIn(byte[] object) {
    return new Item(topic, id, timestampNanos, attempts, key, headers, object, receipt, true);
  }

  public Item withHeaders(Map<String, String> changed) {
    return new Item(topic, id, timestampNanos, attempts, key, changed, body, receipt, isWrapped);
  }

  public Item withTopic(String changed) {
    return new Item(changed, id, timestampNanos, attempts, key, headers, body, receipt, isWrapped);
  }

  public Item withKey(String changed) {
    return new Item(
        topic, id, timestampNanos, attempts, changed, headers, body, receipt, isWrapped);
  }

  public String text() {
    return new String(body, UTF_8);
  }

  public Instant at() {
    return Instant.ofEpochSecond(0, timestampNanos);
  }
}
