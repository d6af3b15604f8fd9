package io.herald.tools.pipe;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.Map;

/**
 * A message on its way from an input to an output. Steps make changed copies, which share the
 * receipt. Immutable, except for the body, which must not be changed.
 *
 * @param topic the topic it comes from, or goes to
 * @param id the same for each repeat, and different for each message, so that an output can
 *     recognize repeats: for messages NSQ's id of 16 hex digits, and when they were published
 * @param timestampNanos when it was published or written, in nanoseconds since 1970
 * @param attempts how often it was delivered, this time included
 * @param headers names and texts beside the body
 * @param body the bytes
 * @param receipt receives the outcome
 * @param isWrapped whether a step has put a body that was no JSON object into a field of one; steps
 *     that remove fields cannot see what that text contains
 */
@SuppressWarnings("ArrayRecordComponent") // two items are never compared
public record Item(
    String topic,
    String id,
    long timestampNanos,
    int attempts,
    Map<String, String> headers,
    byte[] body,
    Receipt receipt,
    boolean isWrapped) {

  public Item(
      String topic,
      String id,
      long timestampNanos,
      int attempts,
      Map<String, String> headers,
      byte[] body,
      Receipt receipt) {
    this(topic, id, timestampNanos, attempts, headers, body, receipt, false);
  }

  public Item(
      String topic, String id, long timestampNanos, int attempts, byte[] body, Receipt receipt) {
    this(topic, id, timestampNanos, attempts, Map.of(), body, receipt);
  }

  public Item withBody(byte[] changed) {
    return new Item(topic, id, timestampNanos, attempts, headers, changed, receipt, isWrapped);
  }

  /** A copy whose body is a JSON object around the former body. */
  public Item wrappedIn(byte[] object) {
    return new Item(topic, id, timestampNanos, attempts, headers, object, receipt, true);
  }

  public Item withHeaders(Map<String, String> changed) {
    return new Item(topic, id, timestampNanos, attempts, changed, body, receipt, isWrapped);
  }

  public Item withTopic(String changed) {
    return new Item(changed, id, timestampNanos, attempts, headers, body, receipt, isWrapped);
  }

  public String text() {
    return new String(body, UTF_8);
  }

  public Instant at() {
    return Instant.ofEpochSecond(0, timestampNanos);
  }
}
