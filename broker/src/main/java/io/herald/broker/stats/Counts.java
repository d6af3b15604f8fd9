package io.herald.broker.stats;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.ToLongFunction;

/**
 * One value for each {@link Count}, with one writer at a time and any number of readers. Writes are
 * lock-free. The values share one array because, with thousands of topics, readers are bound by
 * memory latency.
 */
@SuppressWarnings("EnumOrdinal") // only an index in an array that is never stored
public final class Counts {
  private static final VarHandle NUMBER = MethodHandles.arrayElementVarHandle(long[].class);
  private static final Count[] ALL = Count.values();

  private final long[] numbers = new long[ALL.length];
  private volatile boolean isIdle;
  private volatile Counts inherited; // null unless a previous leader had counts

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
   * The value including the counts of the partition's previous leaders. It jumps when the partition
   * moves to this node.
   */
  public long total(Count count) {
    Counts before = inherited;
    return value(count) + (before == null ? 0 : before.value(count));
  }

  /** Resumes {@link #total} from a stored value. Only the writer may call this. */
  public void continueFrom(Count count, long total) {
    if (total > total(count)) {
      Counts before = inherited == null ? new Counts() : inherited;
      before.set(count, total - value(count));
      inherited = before;
    }
  }

  /** Sets whether the partition that writes these counts is passivated. */
  public void idle(boolean isNowIdle) {
    isIdle = isNowIdle;
  }

  boolean isIdle() {
    return isIdle;
  }

  public Counts copy() {
    return of(this::value);
  }

  /** Combines the numbers of two channels or nodes into new counts. */
  public Counts plus(Counts other) {
    return of(count -> count.combine(value(count), other.value(count)));
  }
}
