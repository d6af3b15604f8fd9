package io.herald.cluster.routing;

import io.herald.cluster.routing.ShardHost.Request;
import io.herald.cluster.runtime.Timeouts;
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
 * queued ──below limit──► in the batch ──leader accepts it──► awaited ──answer──► (removed)
 *                              ▲                                 │
 *                              └─────────────backoff─────────────┘
 * </pre>
 *
 * <p>Only one batch is outstanding, so a silent leader gets no new work. Each priority has a limit
 * on unanswered requests, so a busy leader gets new ones only as it completes earlier ones. Time is
 * counted in ticks, so a pause of this node causes no retries.
 */
final class LocatorQueue {
  static final Duration TICK = Duration.ofMillis(100);

  /** An unanswered request counts toward the concurrency limit for this many ticks at most. */
  static final int COUNTED_TICKS = 10;

  /**
   * If the leader is overloaded, COUNTED_TICKS grows by up to this factor for background requests.
   */
  private static final int SLOWDOWN_MAX = 5;

  /** The concurrency limit for urgent requests, as a multiple of that for background requests. */
  static final int URGENT_FACTOR = 4;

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
    long countedUntilTick;

    Entry(Request request, long number, Lane lane) {
      this.lane = lane;
      this.request = request;
      this.number = number;
    }
  }

  /** The requests of one priority. */
  private static final class Lane {
    final int concurrencyMax;
    final Backoff backoff;
    final Set<Entry> counted = new HashSet<>();

    /** Unsent requests. Partitions come first, so that half-opened topics finish opening sooner. */
    final NavigableSet<Entry> queued =
        new TreeSet<>(
            Comparator.comparing((Entry entry) -> entry.request.key().isTopic())
                .thenComparingLong(entry -> entry.number));

    final NavigableSet<Entry> awaited =
        new TreeSet<>(
            Comparator.comparingLong((Entry entry) -> entry.dueTick)
                .thenComparingLong(entry -> entry.number));

    Lane(int concurrencyMax, Backoff backoff) {
      this.concurrencyMax = concurrencyMax;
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

  LocatorQueue(int concurrencyMax) {
    this.urgent = new Lane(URGENT_FACTOR * concurrencyMax, URGENT_BACKOFF);
    this.background = new Lane(concurrencyMax, BACKGROUND_BACKOFF);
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

  void remove(Request request) {
    Entry entry = entries.remove(request);
    if (entry != null) {
      batch.remove(entry);
      entry.lane.queued.remove(entry);
      entry.lane.awaited.remove(entry);
      entry.lane.counted.remove(entry);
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

  void accepted(long number) {
    if (number == batchNumber) {
      int overdue = Math.max(0, background.awaited.size() - background.counted.size());
      long slowdown = Math.min(SLOWDOWN_MAX, 1 + overdue / background.concurrencyMax);
      for (Entry entry : batch) {
        long ticks = COUNTED_TICKS * (entry.lane == urgent ? 1 : slowdown);
        entry.countedUntilTick = Math.min(entry.countedUntilTick, now + ticks);
        entry.dueTick = after(entry.lane.backoff, entry.retries++);
        entry.lane.awaited.add(entry);
      }
      batch.clear();
    }
  }

  /** Whether the leader has not accepted the current batch for {@link Timeouts#LEADER_WAIT}. */
  boolean isLeaderSilent() {
    return !batch.isEmpty() && now - batchSinceTick >= Timeouts.LEADER_WAIT.dividedBy(TICK);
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

  /** Adds new requests to the batch, up to the concurrency limit, and then the due retries. */
  private void fill(Lane lane) {
    lane.counted.removeIf(entry -> entry.countedUntilTick <= now);
    while (lane.counted.size() < lane.concurrencyMax && !lane.queued.isEmpty()) {
      Entry next = lane.queued.pollFirst();
      next.countedUntilTick = Long.MAX_VALUE;
      lane.counted.add(next);
      batch.add(next);
    }
    for (int n = 0;
        n < lane.concurrencyMax && !lane.awaited.isEmpty() && lane.awaited.first().dueTick <= now;
        n++) {
      batch.add(lane.awaited.pollFirst());
    }
  }

  /** The tick of the next retry. There is no jitter, so that requests stay batched when retried. */
  private long after(Backoff backoff, int retries) {
    return now + backoff.exactDelay(retries).toMillis() / TICK.toMillis();
  }
}
