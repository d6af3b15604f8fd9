package io.herald.config;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.protocol.text.GoDuration;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The only wall clock of a node. It follows the system clock, but protects the node from one that
 * is wrong for a while (decision 42). Thread-safe.
 *
 * <pre>
 * the system clock moves       this clock
 * forward by up to 2 s         follows at once
 * back by up to 1 h            runs 3 % slower until both agree, so it does not go back
 * further (a jump)             continues on the monotonic clock; if the jump lasts for a minute,
 *                              it follows (a step)
 * </pre>
 *
 * <p>Whatever deletes by age asks {@link #mayExpire} first, which requires running time since the
 * last step. {@link #resume} and {@link #save} extend these rules across restarts.
 */
public final class NodeClock {
  /** Errors up to this size pass unnoticed: downtime, skew between nodes, a clock set back. */
  public static final Duration ERROR_MAX = Duration.ofHours(1);

  /** A stored time further ahead than this is from a wrong clock. */
  private static final long FUTURE_MILLIS = Duration.ofMinutes(1).toMillis();

  private static final long NANOS_PER_MILLI = 1_000_000;

  /** While this clock is ahead, it loses one second in this many. */
  private static final int SLOWED_BY = 32;

  /** Smaller differences are drift or normal adjustments of the clock. */
  private static final long SET_BACK_MIN = Duration.ofMillis(50).toNanos();

  private static final long SET_BACK_MAX = ERROR_MAX.toNanos();
  private static final long SET_FORWARD_MAX = Duration.ofSeconds(2).toNanos();
  private static final long JUMP_CONFIRMED_AFTER = Duration.ofMinutes(1).toNanos();

  /** After so long without a step, the clock is trusted with any age. */
  private static final long TRUSTED_AFTER = Duration.ofHours(1).toNanos();

  /**
   * Time between two readings of the system's clock. In between, only the monotonic clock is read,
   * because each message needs the time several times.
   */
  private static final long SAMPLE_INTERVAL = Duration.ofMillis(1).toNanos();

  /**
   * Longest time between reading the two clocks. If the thread was paused in between, the readings
   * do not belong together, and deferred messages could be delivered too early.
   */
  private static final long SAMPLE_DURATION_MAX = Duration.ofMillis(1).toNanos() / 10;

  private static final int FILE_BYTES = 2 * Long.BYTES;

  private static volatile NodeClock node = new NodeClock(NodeClock::systemNanos, System::nanoTime);

  private final LongSupplier system;
  private final LongSupplier monotonic;
  private final AtomicReference<Sample> last;
  private volatile Consumer<String> warnings = line -> {};
  private volatile Jump jump; // null unless the system clock has jumped
  private volatile long steadySince; // on the monotonic clock
  private volatile boolean wasDoubted;
  private volatile int steps;
  private boolean lacksDowntime; // it continues from the stored time; guarded by this

  /**
   * The time of this clock at one reading of the monotonic clock.
   *
   * @param isAhead whether it is ahead of the system's clock since that was set back
   */
  private record Sample(long nanos, long monotonicNanos, boolean isAhead) {}

  /** How far the system clock is ahead of this one, and since when on the monotonic clock. */
  private record Jump(long nanos, long since) {}

  /**
   * Creates a clock.
   *
   * @param system nanoseconds since 1970; may jump
   * @param monotonic nanoseconds since any moment
   */
  public NodeClock(LongSupplier system, LongSupplier monotonic) {
    this.system = system;
    this.monotonic = monotonic;
    this.last = new AtomicReference<>(new Sample(system.getAsLong(), monotonic.getAsLong(), false));
    this.steadySince = last.get().monotonicNanos();
  }

  /** Replaces the clock of this process and returns the previous one; for isolated tests. */
  public static NodeClock install(NodeClock clock) {
    NodeClock previous = node;
    node = clock;
    return previous;
  }

  /** Milliseconds since 1970. */
  public static long millis() {
    return node.now() / NANOS_PER_MILLI;
  }

  /** Nanoseconds since 1970. */
  public static long nanos() {
    return node.now();
  }

  public static Instant instant() {
    return Instant.ofEpochSecond(0, node.now());
  }

  /** Milliseconds since any moment, for durations; not affected by steps. */
  public static long monotonicMillis() {
    return Math.floorDiv(node.monotonic.getAsLong(), NANOS_PER_MILLI);
  }

  /** The number of steps so far. When it changes, deadlines in memory are no longer valid. */
  public static int steps() {
    return node.steps;
  }

  /** Whether a stored time, in milliseconds since 1970, must have come from a wrong clock. */
  public static boolean isFuture(long storedMillis, long nowMillis) {
    return storedMillis - nowMillis > FUTURE_MILLIS;
  }

  /**
   * Whether something may be deleted because this clock says that it has reached an age. That is so
   * if the clock has run without a step for as long as that age, so that the age is certain, or for
   * an hour. Call it after reading the time, which may cause a step.
   */
  public static boolean mayExpire(long ageMillis) {
    return node.steadyNanos() / NANOS_PER_MILLI >= Math.min(ageMillis, ERROR_MAX.toMillis());
  }

  /** Whether there was a step, a long downtime or a call of {@link #doubt} in the last hour. */
  public static boolean isInDoubt() {
    return node.wasDoubted && node.steadyNanos() < TRUSTED_AFTER;
  }

  /** Whether this clock is not in doubt, and no jump of the system clock is pending. */
  public static boolean isTrusted() {
    return node.jump == null && !isInDoubt(); // in this order: a step sets the doubt first
  }

  /** Suspends {@link #mayExpire} as a step does, because other nodes have another time. */
  public static void doubt() {
    node.beginDoubt();
  }

  /**
   * Continues from the time that {@link #save} has stored; call it at the start of a node.
   *
   * @param file need not exist
   * @param warnings receives a line for the operator for each jump and step from now on
   */
  public static void resume(Path file, Consumer<String> warnings) {
    node.warnings = warnings;
    try {
      ByteBuffer saved = ByteBuffer.wrap(Files.readAllBytes(file));
      if (saved.remaining() == FILE_BYTES && saved.getLong(0) > 0) {
        node.resume(saved.getLong(), saved.getLong());
      }
    } catch (IOException missing) {
      // Without a stored time, mayExpire counts from this start.
    }
  }

  /** Stores the time, unless it is in doubt; call it every few seconds. Does not fsync. */
  public static void save(Path file) {
    long now = nanos();
    if (isTrusted()) {
      byte[] saved =
          ByteBuffer.allocate(FILE_BYTES).putLong(now).putLong(node.steadyNanos()).array();
      try {
        Files.write(file, saved, CREATE, WRITE);
      } catch (IOException failure) {
        // The next start sees a longer downtime, which only delays expiry.
      }
    }
  }

  private static long systemNanos() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000_000 + now.getNano();
  }

  private synchronized void resume(long savedNanos, long savedSteadyNanos) {
    long downtime = now() - savedNanos;
    long read = monotonic.getAsLong();
    if (downtime < -SET_BACK_MAX) {
      last.set(new Sample(savedNanos, read, false));
      steadySince = read;
      lacksDowntime = true;
      onJump(downtime, read);
    } else if (downtime > ERROR_MAX.toNanos()) {
      // Not a jump, however long: the stored time may be stale, and would backdate new messages.
      beginDoubt();
      warnings.accept(
          ("by the system clock, this node was stopped for %s. In case the clock is wrong, ttl,"
                  + " retention-age and expire-unused are suspended for up to an hour")
              .formatted(text(downtime)));
    } else {
      long steady = Math.min(savedSteadyNanos, TRUSTED_AFTER) + Math.max(0, downtime);
      steadySince = read - Math.max(steady, steadyNanos());
    }
  }

  private long steadyNanos() {
    return monotonic.getAsLong() - steadySince;
  }

  private void beginDoubt() {
    steadySince = monotonic.getAsLong();
    wasDoubted = true;
  }

  long now() {
    Sample before = last.get();
    long elapsed = monotonic.getAsLong() - before.monotonicNanos();
    if (!before.isAhead() && elapsed < SAMPLE_INTERVAL) {
      return before.nanos() + elapsed;
    }
    long now = system.getAsLong();
    long read = before.monotonicNanos() + elapsed;
    long pause = monotonic.getAsLong() - read;
    long expected = before.nanos() + elapsed - (before.isAhead() ? elapsed / SLOWED_BY : 0);
    long ahead = expected - now;
    if (ahead > SET_BACK_MAX || -ahead > SET_FORWARD_MAX) {
      boolean isPaused = pause > SET_FORWARD_MAX / 2;
      return isPaused ? expected + pause : jumped(before, expected, now, read);
    }
    if (jump != null) {
      onReturn();
    }
    if (before.isAhead() ? ahead <= 0 : ahead < SET_BACK_MIN) {
      if (pause < SAMPLE_DURATION_MAX) {
        last.compareAndSet(before, new Sample(now, read + pause, false));
      }
      return now;
    }
    if (!before.isAhead() && last.compareAndSet(before, new Sample(expected, read, true))) {
      warnings.accept(
          ("the system clock was set back by %s; timeouts and delays are not affected, and"
                  + " timestamps of messages approach it slowly")
              .formatted(text(ahead)));
    }
    return expected;
  }

  /** The time while the system clock is far from this one. */
  private synchronized long jumped(Sample before, long expected, long now, long read) {
    if (!before.equals(last.get())) {
      return now(); // another thread may have stepped
    }
    long distance = now - expected;
    Jump known = jump;
    if (lacksDowntime && distance > 0 && distance <= ERROR_MAX.toNanos()) {
      last.set(new Sample(now, read, false));
      onReturn();
      return now;
    } else if (known == null || Math.abs(distance - known.nanos()) > SET_FORWARD_MAX) {
      onJump(distance, read);
    } else if (read - known.since() >= JUMP_CONFIRMED_AFTER) {
      beginDoubt(); // before any thread sees the new time
      last.set(new Sample(now, read, false));
      jump = null;
      lacksDowntime = false;
      steps++;
      warnings.accept(
          ("following the system clock, %s. Messages in flight are delivered again, and ttl,"
                  + " retention-age and expire-unused are suspended for up to an hour")
              .formatted(direction(distance)));
      return now;
    }
    last.set(new Sample(expected, read, false));
    return expected;
  }

  private void onJump(long distance, long read) {
    jump = new Jump(distance, read);
    warnings.accept(
        "the system clock has jumped %s; ignoring that unless it lasts for a minute. Check NTP"
            .formatted(direction(distance)));
  }

  private synchronized void onReturn() {
    lacksDowntime = false;
    if (jump != null) {
      jump = null;
      warnings.accept("the system clock is back after its jump");
    }
  }

  private static String direction(long nanos) {
    return (nanos < 0 ? "back by " : "forward by ") + text(Math.abs(nanos));
  }

  private static String text(long nanos) {
    return GoDuration.format(Duration.ofMillis(nanos / NANOS_PER_MILLI));
  }
}
