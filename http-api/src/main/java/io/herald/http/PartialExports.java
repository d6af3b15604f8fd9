package io.herald.http;

import io.herald.protocol.name.TopicName;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;

/**
 * Records which batches of failed OTLP requests are stored, because a client can only retry a whole
 * request (docs/design/integrations.md). Losing an entry causes duplicates, but no loss.
 * Thread-safe.
 */
final class PartialExports {
  /** An entry needs about 300 bytes, plus one bit for each batch. */
  static final int ENTRIES_MAX = 1024;

  /** How long an entry is kept after its retry is due. */
  static final Duration RETENTION = Duration.ofMinutes(10);

  private record Progress(BitSet stored, Object incarnation, long expiresNanos) {}

  private final Map<String, Progress> byRequest = new LinkedHashMap<>(); // oldest first

  /** Identifies a request. The same body from another sender is not a retry. */
  static String key(TopicName topic, String sender, byte[] body) {
    try {
      return topic
          + " "
          + sender
          + " "
          + HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(body));
    } catch (NoSuchAlgorithmException impossible) {
      throw new AssertionError("every JVM supports SHA-256", impossible);
    }
  }

  /**
   * Removes and returns a request's stored batches, so that a second, identical request is stored
   * in full.
   *
   * @param key not evaluated while there are no entries, which is the normal case
   * @param incarnation changes when the topic is deleted, and with it the stored batches
   */
  BitSet take(Supplier<String> key, Object incarnation, long nowNanos) {
    synchronized (this) {
      byRequest.values().removeIf(each -> nowNanos - each.expiresNanos() > 0);
      if (byRequest.isEmpty()) {
        return new BitSet();
      }
    }
    return remove(key.get(), incarnation);
  }

  private synchronized BitSet remove(String key, Object incarnation) {
    Progress progress = byRequest.remove(key);
    return progress == null || !Objects.equals(progress.incarnation(), incarnation)
        ? new BitSet()
        : progress.stored();
  }

  /** Records a failed request, whose retry is due at the given time. */
  synchronized void put(String key, Object incarnation, BitSet stored, long dueNanos) {
    byRequest.put(key, new Progress(stored, incarnation, dueNanos + RETENTION.toNanos()));
    if (byRequest.size() > ENTRIES_MAX) {
      byRequest.remove(byRequest.keySet().iterator().next());
    }
  }
}
