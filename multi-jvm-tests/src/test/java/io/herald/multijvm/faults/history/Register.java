package io.herald.multijvm.faults.history;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A value that concurrent requests write, such as a setting. A write stays possible until a
 * successful write that began after its end has ended, as in Lamport's regular register.
 * Thread-safe.
 */
public final class Register<V> {
  /**
   * One write.
   *
   * @param isCertain false if the request may leave the value as it is although it succeeds
   */
  private record Write<V>(Call call, Set<V> values, boolean isCertain) {}

  private final History history;
  private final Set<V> initial;
  private final boolean isInBackups;
  private final List<Write<V>> writes = new CopyOnWriteArrayList<>();

  Register(History history, V initial) {
    this(history, initial, true);
  }

  Register(History history, V initial, boolean isInBackups) {
    this.isInBackups = isInBackups;
    this.history = history;
    this.initial = Set.of(initial);
  }

  public void write(Call call, V value) {
    write(call, value, true);
  }

  public void write(Call call, V value, boolean isCertain) {
    writes.add(new Write<>(call, Set.of(value), isCertain));
  }

  /** Whether it had this value all the time between two instants. */
  public boolean is(V value, long from, long to) {
    Set<V> values = possible(from, to);
    return values.size() == 1 && values.contains(value);
  }

  /** Whether it may have had this value at some time between two instants. */
  public boolean mayBe(V value, long from, long to) {
    return possible(from, to).contains(value);
  }

  /** The values that it may have had at some time between two instants. */
  Set<V> possible(long from, long to) {
    if (writes.isEmpty()) {
      return initial;
    }
    List<Write<V>> all = new ArrayList<>(writes);
    for (History.Restore restore : history.restores) {
      if (isInBackups && restore.call().begin <= to) {
        Call backup = restore.backup();
        long end = Math.min(backup.end(), restore.call().begin - 1);
        all.add(new Write<>(restore.call(), possible(backup.begin, end), true));
      }
    }
    long overwrittenBefore = Long.MIN_VALUE;
    for (Write<V> each : all) {
      if (each.isCertain() && each.call().isOk() && each.call().end() < from) {
        overwrittenBefore = Math.max(overwrittenBefore, each.call().begin);
      }
    }
    Set<V> values = overwrittenBefore == Long.MIN_VALUE ? initial : Set.of();
    for (Write<V> each : all) {
      if (each.call().overlaps(overwrittenBefore, to)) {
        values = values.isEmpty() ? each.values() : union(values, each.values());
      }
    }
    return values;
  }

  private static <V> Set<V> union(Set<V> some, Set<V> more) {
    Set<V> all = new HashSet<>(some);
    all.addAll(more);
    return all;
  }
}
