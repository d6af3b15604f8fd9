package io.herald.testkit;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Polls for conditions that cannot signal a change, such as the state of another process. A failure
 * reports the expected state and the last observed value. On an overloaded machine, all timeouts
 * scale with the load ({@link #scaled}).
 */
public final class Await {
  private static final long SHORTEST_PAUSE_NANOS = 5_000_000;
  private static final long LONGEST_PAUSE_NANOS = 100_000_000;

  /**
   * The poll interval is the elapsed time divided by this, because polling takes CPU from the code
   * under test.
   */
  private static final int PAUSE_PART = 20;

  /**
   * The default timeout. It is long enough for a busy machine, and only failing tests wait this
   * long.
   */
  private static final Duration LIMIT = Duration.ofSeconds(30);

  /** Supplies the observed value or condition. An exception aborts the wait. */
  @FunctionalInterface
  public interface Probe<T, E extends Exception> {
    T get() throws E;
  }

  private static final double BUSIEST = 20;

  /** The clock of all waits. */
  public interface Time {
    default long nanos() {
      return System.nanoTime();
    }

    default void pause(long nanos) {
      LockSupport.parkNanos(nanos);
    }

    /** The runnable threads per processor; negative if that is unknown. */
    default double load() {
      return ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage() / Cores.ACTUAL;
    }
  }

  private static volatile Time time = new Time() {};

  private Await() {}

  /** Replaces the clock in this process; for the simulation. */
  public static void use(Time simulated) {
    time = simulated;
  }

  /**
   * Scales {@code limit}, a timeout for an idle machine, by the current number of runnable threads
   * per processor.
   */
  public static Duration scaled(Duration limit) {
    double load = time.load();
    return Duration.ofMillis((long) (limit.toMillis() * Math.min(BUSIEST, Math.max(1, load))));
  }

  /** The timeout in milliseconds for a socket read or a future that is expected to succeed. */
  public static int limitMillis() {
    return (int) scaled(LIMIT).toMillis();
  }

  /**
   * A timeout for the program under test that a test waits out, but within which other steps must
   * finish: one second on an idle machine, and at most three.
   */
  public static Duration shortTimeout() {
    return Duration.ofMillis(Math.min(3000, scaled(Duration.ofSeconds(1)).toMillis()));
  }

  private static boolean isOver(long begin, Duration limit) {
    long waited = time.nanos() - begin;
    return waited > limit.toNanos() && waited > scaled(limit).toNanos();
  }

  /**
   * Polls until {@code isExpected} accepts the observed value, and returns that value.
   *
   * @param what describes the expected state in the failure message, e.g. "both consumers are
   *     connected"
   * @throws AssertionError if this takes longer than {@code limit}
   */
  public static <T, E extends Exception> T until(
      String what, Duration limit, Probe<T, E> probe, Predicate<? super T> isExpected) throws E {
    long begin = time.nanos();
    while (true) {
      T seen = probe.get();
      if (isExpected.test(seen)) {
        return seen;
      }
      if (isOver(begin, limit)) {
        throw new AssertionError(
            "timed out after " + limit + " waiting until: " + what + "; last seen: " + seen);
      }
      pause(begin);
    }
  }

  /** Polls with a timeout of 30 s. */
  public static <T, E extends Exception> T until(
      String what, Probe<T, E> probe, Predicate<? super T> isExpected) throws E {
    return until(what, LIMIT, probe, isExpected);
  }

  /** Polls until a boolean condition is true. */
  public static <E extends Exception> void until(String what, Probe<Boolean, E> condition)
      throws E {
    until(what, LIMIT, condition, isSo -> isSo);
  }

  /**
   * Returns as soon as {@code condition} is true. Intended for compound conditions.
   *
   * @param state describes the expected and actual state if the wait fails
   */
  public static <E extends Exception> void until(
      Supplier<String> state, Duration limit, Probe<Boolean, E> condition) throws E {
    if (!isMetWithin(limit, condition)) {
      throw new AssertionError("timed out after " + limit + ": " + state.get());
    }
  }

  /** Returns true as soon as {@code condition} holds, or false after {@code limit}. */
  public static <E extends Exception> boolean isMetWithin(
      Duration limit, Probe<Boolean, E> condition) throws E {
    long begin = time.nanos();
    while (!condition.get()) {
      if (isOver(begin, limit)) {
        return false;
      }
      pause(begin);
    }
    return true;
  }

  /** Sleeps between polls, with a delay that grows with the elapsed time. */
  private static void pause(long begin) {
    long part = (time.nanos() - begin) / PAUSE_PART;
    time.pause(Math.max(SHORTEST_PAUSE_NANOS, Math.min(part, LONGEST_PAUSE_NANOS)));
  }

  /** Returns the exit code of a process, which must exit within {@code limit}. */
  public static int exitCode(Process process, Duration limit) {
    until(process::toString, limit, () -> !process.isAlive());
    return process.exitValue();
  }

  /** Sleeps for {@code span}. Use this only to assert that nothing happens during that time. */
  public static void pass(Duration span) {
    long end = time.nanos() + span.toNanos();
    for (long left = span.toNanos(); left > 0; left = end - time.nanos()) {
      time.pause(left);
    }
  }
}
