package io.herald.cluster.routing;

import io.herald.cluster.routing.ShardHost.Request;
import io.herald.common.retry.Backoff;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/**
 * Decides which requests the {@link Locator} sends to one shard, and when. Not thread-safe.
 *
 * <pre>
 * queued ──free slot──► in the batch ──leader accepts it──► awaited ──answer──► (removed)
 *                            ▲                                 │
 *                            └─────────────backoff─────────────┘
 * </pre>
 *
 * <p>Only one batch is outstanding, so a silent leader gets no new work. A request occupies a slot
 * until it is answered, so a busy leader gets new requests only as it completes earlier ones. Each
 * priority has its own slots. Time is counted in ticks, so a pause of this node causes no retries.
 */
final class LocatorQueue {
  static final Duration TICK = Duration.ofMillis(100);

  /**
   * Ticks after which a request that the leader has accepted but not answered stops counting toward
   * the concurrency limit, so that it cannot block the shard's other requests.
   */
  static final int SLOT_TICKS = 10;

  /**
   * The largest factor by which {@code SLOT_TICKS} is extended for background requests. It is
   * extended when many requests are overdue, which indicates that the leader is overloaded.
   */
  private static final int SLOWDOWN_MAX = 5;

  /** The concurrency limit for urgent requests, as a multiple of that for background requests. */
  static final int URGENT_FACTOR = 4;

  /** A leader that accepts no batch for this long is unreachable. A failover takes less time. */
  static final Duration SILENCE_MAX = Duration.ofSeconds(15);

  private static final Backoff BATCH_BACKOFF =
      new Backoff(Duration.ofMillis(500), Duration.ofSeconds(2));

  /** The first retry comes quickly, because a request is lost if it reaches a stopping actor. */
  private static final Backoff URGENT_BACKOFF =
      new Backoff(TICK.multipliedBy(2), Duration.ofSeconds(2));

  private static final Backoff BACKGROUND_BACKOFF =
      new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(5));

  private static final class Entry {
    final Request request;
    final long number;
    final Lane lane;
    int retries;
    long dueTick;
    long slotEndTick;

    Entry(Request request, long number, Lane lane) {
      this.lane = lane;
      this.request = request;
      this.number = number;
    }
  }

  /** The requests of one priority. */
  private static final class Lane {
    final int slots;
    final Backoff backoff;
    final Set<Entry> holding = new HashSet<>();

    /**
     * Unsent requests. Partitions precede topics, so that topics already being opened finish first.
     */
    final NavigableSet<Entry> queued =
        new TreeSet<>(
            Comparator.comparing((Entry entry) -> entry.request.key().isTopic())
                .thenComparingLong(entry -> entry.number));

    final NavigableSet<Entry> awaited =
        new TreeSet<>(
            Comparator.comparingLong((Entry entry) -> entry.dueTick)
                .thenComparingLong(entry -> entry.number));

    Lane(int slots, Backoff backoff) {
      this.slots = slots;
      this.backoff = backoff;
    }
  }

  private final Lane urgent;
  private final Lane background;
  private final Map<Request, Entry> entries = new LinkedHashMap<>();
  private final Set<Entry> batch = new LinkedHashSet<>();
  private long lastEntry;
  private long now;
  private long batchNumber;
  private long batchSinceTick;
  private long batchDueTick;
  private int batchRetries;

  /** Creates a queue that allows {@code slots} concurrent background requests; at least 1. */
  LocatorQueue(int slots) {
    this.urgent = new Lane(URGENT_FACTOR * slots, URGENT_BACKOFF);
    this.background = new Lane(slots, BACKGROUND_BACKOFF);
  }

  /** Adds a request, or raises its priority. */
  void add(Request request, boolean isUrgent) {
    Entry entry = entries.get(request);
    if (entry == null || (isUrgent && entry.lane == background)) {
      boolean isInBatch = batch.contains(entry);
      remove(request);
      entry = new Entry(request, ++lastEntry, isUrgent ? urgent : background);
      entries.put(request, entry);
      (isInBatch ? batch : entry.lane.queued).add(entry);
    }
  }

  /** Removes a request that was answered or is no longer needed, if it is here. */
  void remove(Request request) {
    Entry entry = entries.remove(request);
    if (entry != null) {
      batch.remove(entry);
      entry.lane.queued.remove(entry);
      entry.lane.awaited.remove(entry);
      entry.lane.holding.remove(entry);
    }
  }

  /** Removes all requests, and returns for each, oldest first, whether it was urgent. */
  Map<Request, Boolean> clear() {
    Map<Request, Boolean> all = new LinkedHashMap<>();
    entries.forEach((request, entry) -> all.put(request, entry.lane == urgent));
    all.keySet().forEach(this::remove);
    return all;
  }

  boolean isEmpty() {
    return entries.isEmpty();
  }

  /** The sequence number of the latest batch. A retry of the batch has the same number. */
  long batchNumber() {
    return batchNumber;
  }

  /** Notes that the leader has accepted a batch. */
  void accepted(long number) {
    if (number == batchNumber) {
      int overdue = Math.max(0, background.awaited.size() - background.holding.size());
      long slowdown = Math.min(SLOWDOWN_MAX, 1 + overdue / background.slots);
      for (Entry entry : batch) {
        long ticks = SLOT_TICKS * (entry.lane == urgent ? 1 : slowdown);
        entry.slotEndTick = Math.min(entry.slotEndTick, now + ticks);
        entry.dueTick = after(entry.lane.backoff, entry.retries++);
        entry.lane.awaited.add(entry);
      }
      batch.clear();
    }
  }

  /** Whether the leader has not accepted the current batch for {@link #SILENCE_MAX}. */
  boolean isLeaderSilent() {
    return !batch.isEmpty() && now - batchSinceTick >= SILENCE_MAX.dividedBy(TICK);
  }

  void tick() {
    now++;
  }

  /** Returns the requests to send now as one batch; usually none. */
  List<Request> poll() {
    if (batch.isEmpty()) {
      batchNumber++;
      batchSinceTick = now;
      batchRetries = 0;
      fill(urgent);
      fill(background);
    } else if (now < batchDueTick) {
      return List.of();
    }
    batchDueTick = after(BATCH_BACKOFF, batchRetries++);
    return batch.stream().map(entry -> entry.request).toList();
  }

  /**
   * Adds new requests to the batch up to the lane's concurrency limit, and then the retries that
   * are due. Retries do not count toward the limit, because they cause no new work for the leader.
   */
  private void fill(Lane lane) {
    lane.holding.removeIf(entry -> entry.slotEndTick <= now);
    while (lane.holding.size() < lane.slots && !lane.queued.isEmpty()) {
      Entry next = lane.queued.pollFirst();
      next.slotEndTick = Long.MAX_VALUE;
      lane.holding.add(next);
      batch.add(next);
    }
    for (int n = 0;
        n < lane.slots && !lane.awaited.isEmpty() && lane.awaited.first().dueTick <= now;
        n++) {
      batch.add(lane.awaited.pollFirst());
    }
  }

  /**
   * The tick of the next retry. There is no jitter, so that requests sent together retry together.
   */
  private long after(Backoff backoff, int retries) {
    return now + backoff.exactDelay(retries).toMillis() / TICK.toMillis();
  }
}
