package io.herald.broker.stats;

import io.herald.cluster.runtime.Incident;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Counts the messages that were removed from their channels unprocessed on this node. Unlike a
 * channel's counters, these counts do not change when a partition moves or is deleted. Thread-safe.
 */
public final class Discards {
  /** Why a message was not processed. */
  public enum Reason {
    /** Its bytes are corrupt or missing. */
    LOST,
    /** A client of an ephemeral channel may have abandoned it; see {@link Count#GAVE_UP}. */
    GAVE_UP,
    DEAD_LETTERED,
    EXPIRED,
    /** Its partition was full, and the {@code drop-oldest} policy dropped it. */
    TOPIC_FULL,
    /** An ephemeral topic had no memory for it. */
    EPHEMERAL,
    /** The consumers' sample rates or filters excluded it. */
    FILTERED,
    /** The channel has {@code skip=true}. */
    SKIPPED,
    /** It was deferred, and a client canceled it. */
    CANCELED,
    /** Its channel or topic was emptied or deleted, or a seek skipped it. */
    REMOVED
  }

  /** Where messages were discarded: a channel, or the topic if {@code channel} is empty. */
  public record Source(String topic, String channel) {
    /** Stands for all sources that are not listed individually. */
    public static final Source OTHERS = new Source("", "");

    /** The maximum number of sources that are listed individually for each reason. */
    public static final int NAMED_MAX = 100;
  }

  private record Burst(long count, long lastNanos) {}

  private final LongSupplier nanos;
  private final Map<Reason, Long> totals = new EnumMap<>(Reason.class);
  private final Map<Reason, Map<Source, Burst>> bursts = new EnumMap<>(Reason.class);

  /** {@code nanos} is a monotonic clock. */
  Discards(LongSupplier nanos) {
    this.nanos = nanos;
  }

  /** Counts messages, if {@code count} is positive. */
  public void add(Reason reason, String topic, String channel, long count) {
    if (count > 0) {
      add(reason, new Source(topic, channel), count);
    }
  }

  private synchronized void add(Reason reason, Source source, long count) {
    totals.merge(reason, count, Long::sum);
    long now = nanos.getAsLong();
    Map<Source, Burst> known = bursts(reason, now);
    Source key =
        known.size() < Source.NAMED_MAX || known.containsKey(source) ? source : Source.OTHERS;
    Burst before = known.remove(key);
    known.put(key, new Burst(before == null ? count : before.count() + count, now));
  }

  /** The sources with recent discards, least recent first. Removes expired entries. */
  private Map<Source, Burst> bursts(Reason reason, long now) {
    Map<Source, Burst> known = bursts.computeIfAbsent(reason, first -> new LinkedHashMap<>());
    Iterator<Burst> oldest = known.values().iterator();
    while (oldest.hasNext() && now - oldest.next().lastNanos() >= Incident.RECENT.toNanos()) {
      oldest.remove();
    }
    return known;
  }

  /** The count since the node started. */
  public synchronized long total(Reason reason) {
    return totals.getOrDefault(reason, 0L);
  }

  /** The count for each source that has discarded messages within {@link Incident#RECENT}. */
  public synchronized Map<Source, Long> recent(Reason reason) {
    Map<Source, Long> counts = new LinkedHashMap<>();
    bursts(reason, nanos.getAsLong()).forEach((source, burst) -> counts.put(source, burst.count()));
    return counts;
  }
}
