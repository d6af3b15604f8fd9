package io.herald.multijvm.model;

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
final class Register<V> {
  /**
   * One write.
   *
   * @param isCertain false if the request may leave the value as it is although it succeeds
   */
  record Write<V>(Call call, Set<V> values, boolean isCertain) {}

  private final History history;
  private final V initial;
  private final List<Write<V>> writes = new CopyOnWriteArrayList<>();

  Register(History history, V initial) {
    this.history = history;
    this.initial = initial;
  }

  void write(Call call, V value) {
    write(call, value, true);
  }

  void write(Call call, V value, boolean isCertain) {
    writes.add(new Write<>(call, Set.of(value), isCertain));
  }

  /** Whether it had this value all the time between two instants. */
  boolean is(V value, long from, long to) {
    return possible(from, to).equals(Set.of(value));
  }

  /** Whether it may have had this value at some time between two instants. */
  boolean mayBe(V value, long from, long to) {
    return possible(from, to).contains(value);
  }

  /** The values that it may have had at some time between two instants. */
  Set<V> possible(long from, long to) {
    List<Write<V>> all = new ArrayList<>(writes);
    for (History.Restore restore : history.restores) {
      if (restore.call().begin <= to) {
        Call backup = restore.backup();
        long end = Math.min(backup.end(), restore.call().begin - 1);
        all.add(new Write<>(restore.call(), possible(backup.begin, end), true));
      }
    }
    long overwrittenBefore =
        all.stream()
            .filter(each -> each.isCertain() && each.call().isOk() && each.call().end() < from)
            .mapToLong(each -> each.call().begin)
            .max()
            .orElse(Long.MIN_VALUE);
    Set<V> values = new HashSet<>();
    if (overwrittenBefore == Long.MIN_VALUE) {
      values.add(initial);
    }
    for (Write<V> each : all) {
      if (each.call().overlaps(overwrittenBefore, to)) {
        values.addAll(each.values());
      }
    }
    return values;
  }
}
