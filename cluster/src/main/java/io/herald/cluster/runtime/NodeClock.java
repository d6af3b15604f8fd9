package io.herald.cluster.runtime;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.format.FileFormat;
import io.herald.common.text.GoDuration;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The only wall clock of a node. It follows the system clock, but protects the node from one that
 * is temporarily wrong (docs/design/storage.md). Thread-safe.
 *
 * <pre>
 * the system clock moves       this clock
 * forward by up to 2 s         follows immediately
 * back by up to 1 h            runs 3% slower until they agree, so it never goes back
 * further (a jump)             continues on the monotonic clock; if the jump lasts for a minute,
 *                              it follows (a step)
 * </pre>
 *
 * <p>Code that deletes by age first calls {@link #mayExpire}, which requires enough uptime since
 * the last step. {@link #resume} and {@link #save} extend these rules across restarts.
 */
public final class NodeClock {
  /** A clock error up to this size can go undetected, for example across a restart. */
  public static final Duration ERROR_MAX = Duration.ofHours(1);

  /** How far in the future a stored time may be before it is attributed to an incorrect clock. */
  private static final long FUTURE_MILLIS = Duration.ofMinutes(1).toMillis();

  private static final long NANOS_PER_MILLI = 1_000_000;

  /** After the system clock is set back, this clock runs slower by 1/32 until they agree. */
  private static final int SLOWED_BY = 32;

  /** If the system clock goes back by less than this, this clock follows it at once. */
  private static final long SET_BACK_MIN = Duration.ofMillis(50).toNanos();

  private static final long SET_BACK_MAX = ERROR_MAX.toNanos();
  private static final long SET_FORWARD_MAX = Duration.ofSeconds(2).toNanos();
  private static final long JUMP_CONFIRMED_AFTER = Duration.ofMinutes(1).toNanos();

  /** How long this clock must run after following a system clock jump before it is trusted. */
  private static final long TRUSTED_AFTER = Duration.ofHours(1).toNanos();

  /** How often the system clock is read. In between, only the monotonic clock is read. */
  private static final long SAMPLE_INTERVAL = Duration.ofMillis(1).toNanos();

  /**
   * The maximum time between reading the monotonic clock and the system clock for one sample. A
   * slower sample is discarded, because its error could cause deferred messages to be delivered
   * early.
   */
  private static final long SAMPLE_DURATION_MAX = Duration.ofMillis(1).toNanos() / 10;

  private static final int FILE_BYTES = 4 * Long.BYTES;

  private static volatile NodeClock node = new NodeClock(NodeClock::systemNanos, System::nanoTime);

  private final LongSupplier system;
  private final LongSupplier monotonic;
  private final AtomicReference<Sample> last;
  private volatile Consumer<String> warnings = line -> {};
  private volatile Jump jump; // null unless the system clock has jumped
  private volatile long steadySince; // monotonic time since which the clock has run steadily
  private volatile boolean wasDoubted;
  private volatile int steps;
  private volatile long misdatedFromMillis = Long.MAX_VALUE;
  private volatile Saved trusted = Saved.NONE; // the last time that was saved while it was trusted
  private boolean lacksDowntime; // set from the saved time at startup; guarded by "this"

  /**
   * The time of this clock at one reading of the monotonic clock.
   *
   * @param isAhead whether this clock is ahead because the system clock was set back
   */
  private record Sample(long nanos, long monotonicNanos, boolean isAhead) {}

  /**
   * A jump of the system clock that is still being ignored. {@code since} is a monotonic time, and
   * {@code beganNanos} the same moment on this clock.
   */
  private record Jump(long nanos, long since, long beganNanos) {}

  /** A time of this clock, and how long the clock had run steadily by then. */
  private record Saved(long nanos, long steadyNanos) {
    static final Saved NONE = new Saved(0, 0);
  }

  /** Both clocks are in nanoseconds. {@code system} counts from 1970, and may jump. */
  public NodeClock(LongSupplier system, LongSupplier monotonic) {
    this.system = system;
    this.monotonic = monotonic;
    this.last = new AtomicReference<>(new Sample(system.getAsLong(), monotonic.getAsLong(), false));
    this.steadySince = last.get().monotonicNanos();
  }

  /** Replaces the clock of this process, for tests, and returns the previous one. */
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

  /** Milliseconds since an arbitrary origin, for durations. System clock changes have no effect. */
  public static long monotonicMillis() {
    return Math.floorDiv(node.monotonic.getAsLong(), NANOS_PER_MILLI);
  }

  /** Like {@code System.nanoTime()}, for durations; not affected by system clock changes. */
  public static long monotonicNanos() {
    return node.monotonic.getAsLong();
  }

  /**
   * The number of system clock jumps that this clock has followed. Each invalidates all deadlines.
   */
  public static int steps() {
    return node.steps;
  }

  /** Whether a stored time, in milliseconds since 1970, must have come from a wrong clock. */
  public static boolean isFuture(long storedMillis, long nowMillis) {
    return storedMillis - nowMillis > FUTURE_MILLIS;
  }

  /**
   * Whether the clock is reliable enough to delete data of this age. The clock must have run
   * without a jump for {@code ageMillis}, or for an hour if that is shorter. Call this method after
   * reading the current time, because jumps are applied when the time is read.
   */
  public static boolean mayExpire(long ageMillis) {
    return node.steadyNanos() / NANOS_PER_MILLI >= Math.min(ageMillis, ERROR_MAX.toMillis());
  }

  /**
   * The latest time, in epoch milliseconds, from which data seems to have this age according to a
   * clock that is in doubt; 0 if there is no such clock. That is this clock while {@link
   * #mayExpire} is false, or the system clock while its jump forward is being ignored.
   */
  public static long seemsExpiredTo(long ageMillis, long nowMillis) {
    long own = mayExpire(ageMillis) ? 0 : nowMillis - ageMillis;
    Jump ignored = node.jump;
    if (ignored == null || ignored.nanos() < 0) {
      return own;
    }
    long bySystem = nowMillis + ignored.nanos() / NANOS_PER_MILLI - ageMillis;
    return Math.max(own, Math.min(bySystem, ignored.beganNanos() / NANOS_PER_MILLI - 1));
  }

  /**
   * If this clock is in doubt because it has followed a jump: when it began to ignore that jump.
   * Data from then on is younger than it seems. Otherwise Long.MAX_VALUE.
   */
  public static long misdatedFromMillis() {
    return isInDoubt() ? node.misdatedFromMillis : Long.MAX_VALUE;
  }

  /** The epoch millisecond at which data written at {@code sinceMillis} may expire. */
  public static long expiryMillis(long sinceMillis, long ageMillis) {
    long steadyFrom = millis() - node.steadyNanos() / NANOS_PER_MILLI;
    return Math.max(
        sinceMillis + ageMillis, steadyFrom + Math.min(ageMillis, ERROR_MAX.toMillis()));
  }

  /**
   * Whether this clock may be wrong. This is true for an hour after it follows a jump of the system
   * clock, after the node starts from a long downtime, and after {@link #doubt} is called.
   */
  public static boolean isInDoubt() {
    return node.wasDoubted && node.steadyNanos() < TRUSTED_AFTER;
  }

  /** Whether {@code isInDoubt()} is false and no jump of the system clock is being ignored. */
  public static boolean isTrusted() {
    return node.jump == null && !isInDoubt(); // read jump first: jumped() clears it last
  }

  /** Suspends expiry for up to an hour. Call this when other nodes report a different time. */
  public static void doubt() {
    node.beginDoubt();
  }

  /** How long this clock has run without a jump, up to the time after which it is trusted. */
  public static long steadyMillis() {
    return node.jump == null ? Math.min(node.steadyNanos(), TRUSTED_AFTER) / NANOS_PER_MILLI : 0;
  }

  /**
   * Takes over the {@link #steadyMillis} of another node that has the same time. A node that has
   * joined a cluster would otherwise keep expired messages for up to an hour. A doubt is not ended
   * this way, because this clock may have stored wrong times.
   */
  public static void confirm(long steadyMillis) {
    node.extendSteady(steadyMillis * NANOS_PER_MILLI);
  }

  /**
   * Resumes from the time that {@link #save} stored. Call this at node startup.
   *
   * @param file the file with the stored time; it need not exist
   * @param warnings receives log messages about jumps of the system clock
   */
  public static void resume(Path file, Consumer<String> warnings) {
    node.warnings = warnings;
    try {
      ByteBuffer saved = ByteBuffer.wrap(FileFormat.read(file));
      // The first builds of 1.0 stored only the trusted time.
      boolean isComplete = saved.remaining() == FILE_BYTES || saved.remaining() == FILE_BYTES / 2;
      if (isComplete && saved.getLong(0) > 0) {
        Saved trusted = new Saved(saved.getLong(), saved.getLong());
        node.resume(
            trusted, saved.hasRemaining() ? new Saved(saved.getLong(), saved.getLong()) : trusted);
      }
    } catch (IOException missing) {
      // Without a stored time, the clock counts as reliable only since this startup.
    }
  }

  /**
   * Stores the last trusted time and the current time, without fsync. Call this every few seconds.
   */
  public static void save(Path file) {
    Saved latest = new Saved(nanos(), node.steadyNanos());
    if (node.jump != null) {
      return;
    } else if (isTrusted()) {
      node.trusted = latest;
    }
    write(file, node.trusted, latest);
  }

  /**
   * Stores the current time as a trusted one, if another node has recently had nearly the same
   * time. A restored node would otherwise deliver expired messages for up to an hour.
   *
   * @param otherMillis that node's time, since 1970
   */
  public static void saveIfConfirmedBy(long otherMillis, Path file) {
    if (isTrusted() && Math.abs(millis() - otherMillis) <= ERROR_MAX.toMillis()) {
      var now = new Saved(nanos(), TRUSTED_AFTER);
      write(file, now, now);
    }
  }

  private static void write(Path file, Saved trusted, Saved latest) {
    ByteBuffer bytes = ByteBuffer.allocate(FILE_BYTES);
    for (Saved each : List.of(trusted, latest)) {
      bytes.putLong(each.nanos()).putLong(each.steadyNanos());
    }
    try {
      Files.write(file, bytes.array(), CREATE, WRITE);
    } catch (IOException failure) {
      // The next startup sees a longer downtime, which only delays expiry.
    }
  }

  private static long systemNanos() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000_000 + now.getNano();
  }

  private synchronized void resume(Saved saved, Saved latest) {
    trusted = saved;
    long downtime = now() - saved.nanos();
    long pause = now() - latest.nanos();
    long read = monotonic.getAsLong();
    if (downtime < -SET_BACK_MAX) {
      last.set(new Sample(saved.nanos(), read, false));
      steadySince = read;
      lacksDowntime = true;
      onJump(downtime, read);
    } else if (downtime > ERROR_MAX.toNanos() && pause >= 0 && pause <= ERROR_MAX.toNanos()) {
      // Continue the suspension of expiry, or a node that restarts every hour would never end it.
      beginDoubt();
      steadySince = read - latest.steadyNanos() - pause;
    } else if (downtime > ERROR_MAX.toNanos()) {
      // The saved time is far behind the system clock. Use the system clock anyway, because
      // continuing from a stale saved time would backdate new messages.
      beginDoubt();
      warnings.accept(
          ("according to the system clock, this node was down for %s."
                  + " In case the clock is wrong, ttl, retention-age and expire-unused"
                  + " delete nothing for up to an hour. Messages past their ttl are withheld")
              .formatted(text(downtime)));
    } else {
      long steady = Math.min(saved.steadyNanos(), TRUSTED_AFTER) + Math.max(0, downtime);
      steadySince = read - Math.max(steady, steadyNanos());
    }
  }

  private long steadyNanos() {
    return monotonic.getAsLong() - steadySince;
  }

  private synchronized void extendSteady(long nanos) {
    if (!wasDoubted && jump == null && nanos > steadyNanos()) {
      steadySince = monotonic.getAsLong() - nanos;
    }
  }

  private synchronized void beginDoubt() {
    steadySince = monotonic.getAsLong();
    wasDoubted = true;
    misdatedFromMillis = Long.MAX_VALUE;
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
          ("the system clock was set back by %s; timeouts and delays are not affected,"
                  + " and message timestamps will converge on it gradually")
              .formatted(text(ahead)));
    }
    return expected;
  }

  /** Ignores a jump of the system clock, until it has lasted for a minute. Returns the time. */
  private synchronized long jumped(Sample before, long expected, long now, long read) {
    if (!before.equals(last.get())) {
      return now(); // retry, because another thread has updated the clock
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
      beginDoubt(); // suspend expiry before any thread sees the new time
      misdatedFromMillis = known.beganNanos() / NANOS_PER_MILLI;
      last.set(new Sample(now, read, false));
      jump = null;
      lacksDowntime = false;
      steps++;
      warnings.accept(
          ("following the system clock, %s. In-flight messages are redelivered, and"
                  + " ttl, retention-age and expire-unused delete nothing for up to an hour")
              .formatted(direction(distance)));
      return now;
    }
    last.set(new Sample(expected, read, false));
    return expected;
  }

  private void onJump(long distance, long read) {
    Sample before = last.get();
    jump = new Jump(distance, read, before.nanos() + read - before.monotonicNanos());
    warnings.accept(
        "the system clock has jumped %s; ignoring the jump unless it lasts for a minute. Check NTP"
            .formatted(direction(distance)));
  }

  private synchronized void onReturn() {
    lacksDowntime = false;
    if (jump != null) {
      jump = null;
      warnings.accept("the system clock is back to normal after a jump");
    }
  }

  private static String direction(long nanos) {
    return (nanos < 0 ? "back by " : "forward by ") + text(Math.abs(nanos));
  }

  private static String text(long nanos) {
    return GoDuration.format(Duration.ofMillis(nanos / NANOS_PER_MILLI));
  }
}
