package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.KeyOrder;
import io.herald.broker.delivery.LedgerView;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.TopicName;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * Caches the batches of messages that wait for an earlier message with the same key, or that were
 * requeued in the log's order, so that delivering them rarely needs a disk read. The cache is
 * charged to {@link HeapBudget#READ_AHEAD}. It leaves part of that budget free, so that other
 * channels need not drop their unread batches, but it may always use its topic's guaranteed
 * minimum. Runs in its {@link Channel}.
 */
final class WaitingBatches implements ChannelParts.Part {

  /** A cache below this size may fill the memory budget to 7/8; a larger one only to 6/8. */
  private static final long SMALL_BYTES = 1 << 20;

  /** Requeued messages that are at most this many offsets apart are read ahead. */
  private static final int GAP_MAX = 256;

  private static final int ENTRY_BYTES = 160;
  private static final long IDLE_MILLIS_MAX = 5_000;
  private static final long CHECK_MILLIS = 1_000;

  /** A batch with the byte position of each message, because messages are fetched in any order. */
  static final class Entry {
    final MessageBatch batch;
    private int[] positions; // null until needed
    private long usedMillis;

    private Entry(MessageBatch batch) {
      this.batch = batch;
    }

    int position(long offset) {
      if (positions == null) {
        positions = new int[batch.count()];
        positions[0] = batch.from();
        for (int n = 1; n < positions.length; n++) {
          positions[n] = MessageFrame.next(batch.bytes(), positions[n - 1]);
        }
      }
      return positions[(int) (offset - batch.baseOffset())];
    }

    private long heapBytes() {
      return ENTRY_BYTES + batch.heapBytes() + (long) Integer.BYTES * batch.count();
    }
  }

  private final HeapBudget budget;
  private final KeyOrder order;
  private final LedgerView view;
  private final TreeMap<Long, Entry> byOffset = new TreeMap<>(); // by base offset
  private Map<Long, Entry> byUse = leastRecentFirst();
  private long bytes;
  private long countedBytes;
  private long nowMillis;
  private long requeuedFrom = Long.MAX_VALUE; // later messages are probably redelivered next

  WaitingBatches(TopicName topic, ChannelLedger ledger) {
    this.budget = HeapBudget.READ_AHEAD.of(topic);
    this.order = ledger.order();
    this.view = ledger.view();
  }

  private static Map<Long, Entry> leastRecentFirst() {
    return new LinkedHashMap<>(16, 0.75f, true);
  }

  /** The batch with this message, or null. */
  Entry find(long offset) {
    Map.Entry<Long, Entry> floor = bytes == 0 ? null : byOffset.floorEntry(offset);
    if (floor == null || !floor.getValue().batch.contains(offset)) {
      return null;
    }
    Entry entry = byUse.get(floor.getKey());
    entry.usedMillis = nowMillis;
    return entry;
  }

  /** Notes the highest offset of a round of redeliveries, and whether the next round follows it. */
  void redelivering(long last) {
    long next = view.nextRedelivery();
    boolean follows = !order.isOn() && next > last && next - last <= GAP_MAX;
    requeuedFrom = follows ? next : Long.MAX_VALUE;
  }

  /** The first waiting message at or after an offset; Long.MAX_VALUE if there is none. */
  long nextWaiting(long from) {
    return Math.min(order.nextWaiting(from), Math.max(from, requeuedFrom));
  }

  /**
   * Adds a batch if one of its messages is waiting.
   *
   * @param evicts whether older batches may be evicted to make room. False for a batch that is read
   *     for the first time, because the older ones are needed sooner
   * @return false if the batch was needed but did not fit
   */
  boolean add(MessageBatch batch, boolean evicts) {
    if (nextWaiting(batch.baseOffset()) >= batch.endOffset()
        || byOffset.containsKey(batch.baseOffset())) {
      return true;
    }
    Entry entry = new Entry(batch);
    while (evicts && bytes > 0 && !fits(entry.heapBytes())) {
      remove(leastRecent());
    }
    if (!fits(entry.heapBytes())) {
      return false;
    }
    entry.usedMillis = NodeClock.millis();
    byOffset.put(batch.baseOffset(), entry);
    byUse.put(batch.baseOffset(), entry);
    count(entry.heapBytes());
    return true;
  }

  private boolean fits(long more) {
    long eighths = bytes < SMALL_BYTES ? 7 : 6;
    return budget.bytes() + more <= budget.bytesMax() / 8 * eighths || budget.isGuaranteed(more);
  }

  /** Evicts finished and idle batches, and any others while the memory budget is exceeded. */
  void trim(long ackFloor, long now) {
    nowMillis = now;
    while (bytes > 0 && byOffset.firstEntry().getValue().batch.endOffset() <= ackFloor) {
      remove(byOffset.firstEntry().getValue());
    }
    while (bytes > 0 && (leastRecent().usedMillis < now - IDLE_MILLIS_MAX || !budget.fits(0))) {
      remove(leastRecent());
    }
  }

  boolean isEmpty() {
    return bytes == 0;
  }

  @Override
  public long nextWakeMillis() {
    return bytes == 0 ? Long.MAX_VALUE : nowMillis + CHECK_MILLIS;
  }

  @Override
  public void release() {
    byOffset.clear();
    count(-bytes);
  }

  private Entry leastRecent() {
    return byUse.values().iterator().next();
  }

  private void remove(Entry entry) {
    byOffset.remove(entry.batch.baseOffset());
    byUse.remove(entry.batch.baseOffset());
    count(-entry.heapBytes());
  }

  private void count(long more) {
    bytes += more;
    countedBytes = budget.recountChannel(countedBytes, bytes);
    if (bytes == 0) {
      byUse = leastRecentFirst(); // replaced, because a map's table never shrinks
    }
  }
}
