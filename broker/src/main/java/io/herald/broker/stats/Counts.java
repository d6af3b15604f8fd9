package io.herald.broker.stats;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.ToLongFunction;

/**
 * One number for each {@link Count}, with one writer at a time and any number of readers. Writing
 * takes no lock. All are in one array: with thousands of topics, readers mostly wait for memory.
 */
@SuppressWarnings("EnumOrdinal") // only an index in an array that is never stored
public final class Counts {
  private static final VarHandle NUMBER = MethodHandles.arrayElementVarHandle(long[].class);
  private static final Count[] ALL = Count.values();

  private final long[] numbers = new long[ALL.length];
  private volatile Counts inherited; // null unless another node has counted before

  /** Takes a snapshot of the numbers that {@code source} returns. */
  public static Counts of(ToLongFunction<Count> source) {
    Counts counts = new Counts();
    for (Count count : ALL) {
      counts.set(count, source.applyAsLong(count));
    }
    return counts;
  }

  /** Adds {@code amount}. Only the writer may call this. */
  public void add(Count count, long amount) {
    set(count, numbers[count.ordinal()] + amount);
  }

  /** Replaces the number. Only the writer may call this. */
  public void set(Count count, long number) {
    NUMBER.setRelease(numbers, count.ordinal(), number);
  }

  public long value(Count count) {
    return (long) NUMBER.getAcquire(numbers, count.ordinal());
  }

  /**
   * The value, plus what earlier owners of the partition have counted. It continues when the
   * partition moves, and so does not give this node's rate.
   */
  public long total(Count count) {
    Counts before = inherited;
    return value(count) + (before == null ? 0 : before.value(count));
  }

  /** Lets {@link #total} continue from a stored number. Only the writer may call this. */
  public void continueFrom(Count count, long total) {
    if (total > total(count)) {
      Counts before = inherited == null ? new Counts() : inherited;
      before.set(count, total - value(count));
      inherited = before;
    }
  }

  public Counts copy() {
    return of(this::value);
  }

  /** Combines the numbers of two channels or nodes into new counts. */
  public Counts plus(Counts other) {
    return of(count -> count.together(value(count), other.value(count)));
  }
}
