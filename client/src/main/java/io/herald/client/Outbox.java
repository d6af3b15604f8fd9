package io.herald.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The messages that a {@link Producer} has assigned to one broker. Uses no socket and no clock.
 * Guarded by the producer's lock.
 *
 * <pre>
 *   add ──► TopicQueue ──► Batch ──nextWrite──► unanswered ──► removeFirst
 *                            ▲                      │
 *                            └────── retries ◄──────┘ the connection broke
 * </pre>
 */
final class Outbox {
  private static final int WRITE_BYTES = 256 << 10;

  /** The contents of an outbox. The batches are older than the queued messages of their topics. */
  record Unsent(List<Batch> batches, List<Pending> queued) {}

  private final int batchBytesMax;
  private final BatchKeys keys;
  private final Runnable wakeWriter;
  private final Map<String, TopicQueue> queues = new HashMap<>();
  private final ArrayDeque<TopicQueue> ready = new ArrayDeque<>();
  private final ArrayDeque<Batch> retries = new ArrayDeque<>();
  private final ArrayDeque<Batch> unanswered = new ArrayDeque<>();
  private long bytes;

  Outbox(int batchBytesMax, BatchKeys keys, Runnable wakeWriter) {
    this.batchBytesMax = batchBytesMax;
    this.keys = keys;
    this.wakeWriter = wakeWriter;
  }

  /** The size of all messages, written or not. */
  long bytes() {
    return bytes;
  }

  /** Queues a message, and returns whether the caller must have it written now. */
  boolean add(Pending message) {
    TopicQueue queue = queue(message.publication.topic());
    queue.add(message);
    bytes += message.bytes();
    return offer(queue);
  }

  /** Takes over a batch that has left an outbox. The caller must wake the writer. */
  void adopt(Batch batch) {
    batch.queue = queue(batch.queue.topic);
    batch.queue.unanswered++;
    bytes += batch.bytes;
    retries.add(batch);
  }

  /** See {@link Producer#sendQueued}. */
  void releaseQueued() {
    for (TopicQueue queue : queues.values()) {
      queue.release();
      if (offer(queue)) {
        wakeWriter.run();
      }
    }
  }

  private TopicQueue queue(String topic) {
    return queues.computeIfAbsent(topic, TopicQueue::new);
  }

  private boolean offer(TopicQueue queue) {
    if (!queue.isReady && queue.maySend(batchBytesMax)) {
      queue.isReady = true;
      ready.add(queue);
    }
    return queue.isReady;
  }

  /**
   * The batches to write now, retries first, except those to drop. They then count as unanswered.
   */
  List<Batch> nextWrite(Predicate<Batch> isDropped) {
    List<Batch> next = new ArrayList<>();
    int size = 0;
    while (size < WRITE_BYTES && canWrite()) {
      Batch batch = retries.isEmpty() ? gather(ready.remove()) : retries.remove();
      if (isDropped.test(batch) || keys.divert(batch)) {
        leave(batch);
      } else {
        unanswered.add(batch);
        next.add(batch);
        size += batch.bytes;
      }
    }
    if (canWrite()) {
      wakeWriter.run();
    }
    return next;
  }

  private boolean canWrite() {
    return !retries.isEmpty() || !ready.isEmpty();
  }

  private Batch gather(TopicQueue queue) {
    Batch batch = queue.nextBatch(batchBytesMax);
    queue.isReady = false;
    offer(queue);
    keys.addOptions(batch);
    return batch;
  }

  /** The batch that the next response refers to; null if there is none. */
  Batch firstUnanswered() {
    return unanswered.peek();
  }

  /** Removes {@link #firstUnanswered}, which must exist. */
  void removeFirst() {
    leave(unanswered.remove());
  }

  /** Retries {@link #firstUnanswered}, which the broker did not store this time. */
  void retryFirst() {
    retries.addFirst(unanswered.remove());
  }

  /**
   * Retries all unanswered batches with the same keys, because they may have been stored. Returns
   * the number of their messages.
   */
  int retryAll() {
    int messages = 0;
    while (!unanswered.isEmpty()) {
      Batch batch = unanswered.removeLast();
      batch.keepsKey = true;
      messages += batch.messages.size();
      retries.addFirst(batch);
    }
    return messages;
  }

  /**
   * Replaces {@link #firstUnanswered} with one batch per message; returns false unless it has
   * several.
   */
  boolean splitFirst() {
    Batch batch = unanswered.peek();
    if (batch == null || batch.messages.size() == 1) {
      return false;
    }
    unanswered.remove();
    batch.queue.unanswered += batch.messages.size() - 1;
    for (int i = batch.messages.size() - 1; i >= 0; i--) {
      Pending message = batch.messages.get(i);
      Batch single = new Batch(batch.queue);
      single.messages.add(message);
      keys.addOptions(single);
      single.bytes = message.bytes();
      unanswered.addFirst(single);
    }
    return true;
  }

  /** Removes a batch from the counters. */
  private void leave(Batch batch) {
    TopicQueue queue = batch.queue;
    bytes -= batch.bytes;
    queue.unanswered--;
    if (queue.waiting.isEmpty() && queue.unanswered == 0) {
      queues.remove(queue.topic);
    } else if (offer(queue)) {
      wakeWriter.run();
    }
  }

  /** Empties this outbox. No batch may be unanswered. */
  Unsent takeAll() {
    Unsent all =
        new Unsent(
            List.copyOf(retries),
            queues.values().stream().flatMap(queue -> queue.waiting.stream()).toList());
    retries.clear();
    queues.clear();
    ready.clear();
    bytes = 0;
    return all;
  }

  /** Moves expired messages to {@code expired}, except those that await a response. */
  void expire(long now, List<Pending> expired) {
    while (!retries.isEmpty() && retries.peek().last().isExpired(now)) {
      Batch batch = retries.remove();
      expired.addAll(batch.messages);
      leave(batch);
    }
    for (TopicQueue queue : new ArrayList<>(queues.values())) {
      int gone = Pending.moveExpired(queue.waiting, now, expired);
      queue.expired(gone, now);
      bytes -= gone;
      if (queue.waiting.isEmpty()) {
        if (queue.isReady) {
          queue.isReady = false;
          ready.remove(queue);
        }
        if (queue.unanswered == 0) {
          queues.remove(queue.topic);
        }
      }
    }
  }

  /** Adds the first message of each queue to {@code first}. */
  void addOldest(List<Pending> first) {
    unanswered.stream().limit(1).forEach(batch -> first.add(batch.messages.get(0)));
    retries.stream().limit(1).forEach(batch -> first.add(batch.messages.get(0)));
    queues.values().forEach(queue -> queue.waiting.stream().limit(1).forEach(first::add));
  }
}
