package io.herald.multijvm.faults.history;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** What one channel delivered. */
final class ChannelHistory {
  private final ChannelKey key;
  private final Map<Long, List<Receipt>> receipts = new ConcurrentHashMap<>();
  private volatile long existsFrom = Long.MAX_VALUE;
  private long consumedFrom = Long.MAX_VALUE;
  volatile boolean isOrdered;
  volatile boolean storesFins;

  ChannelHistory(ChannelKey key) {
    this.key = key;
  }

  void existsFrom(long time) {
    existsFrom = Math.min(existsFrom, time);
  }

  synchronized void consumedFrom(long time) {
    consumedFrom = Math.min(consumedFrom, time);
  }

  /** When its first consumer subscribed. */
  synchronized long consumedFrom() {
    return consumedFrom;
  }

  void add(Receipt receipt) {
    List<Receipt> sameMessage = receipts.computeIfAbsent(receipt.id(), id -> new ArrayList<>(1));
    synchronized (sameMessage) {
      sameMessage.add(receipt);
    }
  }

  ChannelKey key() {
    return key;
  }

  /** True if this message must be delivered to this channel. */
  boolean isOwed(Send send) {
    return send.topic().equals(key.topic()) && send.invokedAt() >= existsFrom;
  }

  boolean has(long id) {
    return receipts.containsKey(id);
  }

  /** The number of distinct messages delivered. */
  int size() {
    return receipts.size();
  }

  /** Receipts by message, each list in the order of arrival. */
  Map<Long, List<Receipt>> receipts() {
    return receipts;
  }
}
