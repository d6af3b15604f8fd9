package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.protocol.error.PartitionUnavailable;
import io.herald.protocol.message.DedupKey;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the deduplication keys of a {@link Producer}'s batches. Such a key selects the partition,
 * so new keys avoid an unresponsive partition, and batches that must keep their keys wait here.
 * Times are monotonic nanoseconds. Guarded by the producer's lock.
 */
final class BatchKeys {

  /**
   * How long publishes avoid an unresponsive partition. One publish then probes it, at the cost of
   * a connection. This repeats a few times until the partition has failed over.
   */
  static final long AVOID_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** An unresponsive partition and the batches that must wait for it. */
  private record Avoided(PartitionUnavailable partition, long endNanos, List<Batch> waiting) {
    boolean concerns(Batch batch) {
      return !batch.key.isEmpty() && partition.concerns(DedupKey.of(batch.key));
    }
  }

  private final boolean isIdempotent;

  private final String keyPrefix =
      DedupKey.AUTOMATIC_PREFIX
          + Long.toString(ThreadLocalRandom.current().nextLong() >>> 1, Character.MAX_RADIX)
          + "-";

  private final Map<String, Avoided> avoided = new HashMap<>(); // by topic
  private long batches;

  BatchKeys(boolean isIdempotent) {
    this.isIdempotent = isIdempotent;
  }

  /** Appends Herald's options after the topic name; nsqd ignores them. */
  void addOptions(Batch batch) {
    Publication first = batch.messages.get(0).publication;
    boolean isAnywhere = first.partitionKey().isEmpty();
    String once = first.dedupKey();
    batch.keepsKey = !once.isEmpty();
    batch.key = isAnywhere ? once : "";
    if (once.isEmpty() && isIdempotent && !batch.last().isCancellation) {
      Avoided avoid = avoided.get(batch.queue.topic);
      do {
        once = keyPrefix + batches++;
        batch.key = isAnywhere ? once : "";
      } while (avoid != null && avoid.concerns(batch));
    }
    batch.options =
        (isAnywhere ? "" : " key=" + URLEncoder.encode(first.partitionKey(), UTF_8))
            + (once.isEmpty() ? "" : " once=" + URLEncoder.encode(once, UTF_8));
  }

  /** Avoids this partition from now on, instead of any other of its topic. */
  void avoid(String topic, PartitionUnavailable partition, long now) {
    Avoided before = avoided.get(topic);
    List<Batch> waiting = before == null ? new ArrayList<>() : before.waiting;
    avoided.put(topic, new Avoided(partition, now + AVOID_NANOS, waiting));
  }

  /**
   * Gives a batch for an unresponsive partition another key, or else makes it wait. Returns whether
   * it waits.
   */
  boolean divert(Batch batch) {
    Avoided avoid = avoided.get(batch.queue.topic);
    if (avoid == null || !avoid.concerns(batch)) {
      return false;
    }
    if (batch.keepsKey) {
      avoid.waiting.add(batch);
    } else {
      addOptions(batch);
    }
    return batch.keepsKey;
  }

  List<Batch> waiting() {
    return avoided.values().stream().flatMap(each -> each.waiting.stream()).toList();
  }

  /** Moves the messages of expired batches to {@code expired}. */
  void expire(long now, List<Pending> expired) {
    for (Avoided avoid : avoided.values()) {
      for (Iterator<Batch> it = avoid.waiting.iterator(); it.hasNext(); ) {
        Batch batch = it.next();
        if (batch.last().isExpired(now)) {
          it.remove();
          expired.addAll(batch.messages);
        }
      }
    }
  }

  /** Stops avoiding the partitions that are due for a probe, and returns their batches. */
  List<Batch> takeDue(long now) {
    List<Batch> due = new ArrayList<>();
    for (Iterator<Avoided> it = avoided.values().iterator(); it.hasNext(); ) {
      Avoided avoid = it.next();
      if (now - avoid.endNanos >= 0) {
        it.remove();
        due.addAll(avoid.waiting);
      }
    }
    return due;
  }

  void clear() {
    avoided.clear();
  }
}
