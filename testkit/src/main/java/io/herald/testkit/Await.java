package io.herald.testkit;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Waits for what cannot notify us, such as the state of another process, by looking again and
 * again. A failure says what was awaited and what was seen last. On a machine that has more to do
 * than it can, every limit is longer in proportion ({@link #patience}).
 */
public final class Await {
  private static final long SHORTEST_PAUSE_NANOS = 5_000_000;
  private static final long LONGEST_PAUSE_NANOS = 100_000_000;

  /** Of the time that has passed: looking takes the processor from what is awaited. */
  private static final int PAUSE_PART = 20;

  /** Long enough for a busy machine; only a test that fails waits so long. */
  private static final Duration LIMIT = Duration.ofSeconds(30);

  /** What is looked at, or whether it is so. Whatever it throws ends the wait. */
  @FunctionalInterface
  public interface Look<T, E extends Exception> {
    T see() throws E;
  }

  private static final double BUSIEST = 20;

  private Await() {}

  /**
   * How long to wait at the moment for what takes at most {@code limit} on a machine with a free
   * processor: so many times longer as more threads want to run than there are processors.
   */
  public static Duration patience(Duration limit) {
    var system = ManagementFactory.getOperatingSystemMXBean();
    double load = system.getSystemLoadAverage() / system.getAvailableProcessors(); // < 0: unknown
    return Duration.ofMillis((long) (limit.toMillis() * Math.min(BUSIEST, Math.max(1, load))));
  }

  /** The time limit, in milliseconds, for a socket or a future that is expected to answer. */
  public static int limitMillis() {
    return (int) patience(LIMIT).toMillis();
  }

  /**
   * A timeout for the program under test, if a test waits for it to expire although other steps
   * must finish within it: a second on a machine with a free processor, and at most three.
   */
  public static Duration shortTimeout() {
    return Duration.ofMillis(Math.min(3000, patience(Duration.ofSeconds(1)).toMillis()));
  }

  private static boolean isOver(long begin, Duration limit) {
    long waited = System.nanoTime() - begin;
    return waited > limit.toNanos() && waited > patience(limit).toNanos();
  }

  /**
   * Looks until {@code isExpected} accepts what is seen, and returns it.
   *
   * @param what the expected state in words, for the failure: "both consumers are connected"
   * @throws AssertionError if that takes longer than {@code limit}
   */
  public static <T, E extends Exception> T until(
      String what, Duration limit, Look<T, E> look, Predicate<? super T> isExpected) throws E {
    long begin = System.nanoTime();
    while (true) {
      T seen = look.see();
      if (isExpected.test(seen)) {
        return seen;
      }
      if (isOver(begin, limit)) {
        throw new AssertionError("not within " + limit + ": " + what + "; last seen: " + seen);
      }
      pause(begin);
    }
  }

  /** The same with a limit of 30 s. */
  public static <T, E extends Exception> T until(
      String what, Look<T, E> look, Predicate<? super T> isExpected) throws E {
    return until(what, LIMIT, look, isExpected);
  }

  /** The same where there is nothing to see but whether it is so. */
  public static <E extends Exception> void until(String what, Look<Boolean, E> condition) throws E {
    until(what, LIMIT, condition, isSo -> isSo);
  }

  /**
   * Returns as soon as {@code condition} is true: for conditions of several parts.
   *
   * @param state tells, once the wait has failed, what was awaited and what there is
   */
  public static <E extends Exception> void until(
      Supplier<String> state, Duration limit, Look<Boolean, E> condition) throws E {
    if (!isMetWithin(limit, condition)) {
      throw new AssertionError("not within " + limit + ": " + state.get());
    }
  }

  /** Returns true as soon as {@code condition} is, or false after {@code limit}. */
  public static <E extends Exception> boolean isMetWithin(
      Duration limit, Look<Boolean, E> condition) throws E {
    long begin = System.nanoTime();
    while (!condition.see()) {
      if (isOver(begin, limit)) {
        return false;
      }
      pause(begin);
    }
    return true;
  }

  /** The longer it has taken, the less a moment more matters. */
  private static void pause(long begin) {
    long part = (System.nanoTime() - begin) / PAUSE_PART;
    LockSupport.parkNanos(Math.max(SHORTEST_PAUSE_NANOS, Math.min(part, LONGEST_PAUSE_NANOS)));
  }

  /** Returns the exit code of a process, which must end within {@code limit}. */
  public static int exitCode(Process process, Duration limit) {
    until(process::toString, limit, () -> !process.isAlive());
    return process.exitValue();
  }

  /** Lets {@code span} pass: only for asserting that nothing happens during it. */
  public static void pass(Duration span) {
    long end = System.nanoTime() + span.toNanos();
    for (long left = span.toNanos(); left > 0; left = end - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }
}
