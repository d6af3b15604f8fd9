package io.herald.broker.keeper;

import java.util.function.ToLongFunction;

/**
 * Decides when to take a snapshot: after a minimum number of events, and only once the events since
 * the last snapshot are about as large as the state. Snapshots then at most double the bytes
 * written, and a recovery reads little more than two snapshots' worth, however large the state is.
 *
 * @param eventsMin the minimum number of events between snapshots
 * @param eventEntries the size of an event, in entries of a few bytes each
 * @param stateEntries the size of a state, in the same unit
 */
public record SnapshotSchedule<E, S>(
    int eventsMin, ToLongFunction<E> eventEntries, ToLongFunction<S> stateEntries) {
  /** The fixed cost of storing any event, in the unit of {@code eventEntries}. */
  private static final int EVENT_OVERHEAD_ENTRIES = 64;

  /** A snapshot after a fixed number of events. */
  public static <E, S> SnapshotSchedule<E, S> every(int events) {
    return new SnapshotSchedule<>(events, event -> 0, state -> 0);
  }

  /** Like {@link #every}, but sooner if the events are large. */
  public static <E, S> SnapshotSchedule<E, S> within(int events, ToLongFunction<E> eventEntries) {
    return new SnapshotSchedule<>(1, eventEntries, state -> (long) events * EVENT_OVERHEAD_ENTRIES);
  }

  /** Whether a snapshot is due, given the events since the last one and their total entries. */
  boolean isDue(S state, long events, long entries) {
    return events >= eventsMin
        && events * EVENT_OVERHEAD_ENTRIES + entries >= stateEntries.applyAsLong(state);
  }
}
