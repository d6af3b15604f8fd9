package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I12_ATOMIC;
import static io.herald.multijvm.faults.history.Invariant.I2_EXPECTED;
import static io.herald.multijvm.faults.history.Invariant.I6_TIMELY;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The history of a schedule that fires every minute. I2, I6 and I12: it stores each occurrence at
 * most once, never early, and only the latest of those that it has missed. Thread-safe.
 */
public final class Occurrences {
  public static final long PERIOD_MILLIS = 60_000;

  /** A message of the schedule, with the time in its header and its own timestamp. */
  public record Stored(long scheduledAt, long storedAt) {}

  private final History history;
  private final Register<Boolean> exists;
  private final List<Call> changes = new CopyOnWriteArrayList<>();
  private final List<Call> manualRuns = new CopyOnWriteArrayList<>();

  public Occurrences(History history) {
    this.history = history;
    this.exists = new Register<>(history, false);
  }

  /** Records a request that sets or deletes the schedule. */
  public void change(Call call, boolean isSet) {
    exists.write(call, isSet);
    changes.add(call);
  }

  public void runManually(Call call) {
    manualRuns.add(call);
  }

  /** Whether the schedule has existed, without a change, since before some time. */
  public boolean isUnchangedSince(long time) {
    return exists.is(true, time - 1, history.now())
        && !Call.anyOverlaps(changes, time - 1, history.now());
  }

  /** Checks all messages of the schedule that its topic contains at one time. */
  public void check(List<Stored> all, Limits limits) {
    Set<Long> times = new HashSet<>();
    for (Stored each : all) {
      long time = each.scheduledAt();
      if (Call.anyOverlaps(manualRuns, time, each.storedAt())) {
        continue;
      }
      require(times.add(time), I12_ATOMIC, "is stored twice", each);
      require(time % PERIOD_MILLIS == 0 && mayFire(each), I2_EXPECTED, "is not scheduled", each);
      long delay = each.storedAt() - time;
      require(delay >= -limits.inexactMillis(), I6_TIMELY, "is early", each);
      require(
          delay < PERIOD_MILLIS + limits.recovery().toMillis(),
          I6_TIMELY,
          "is not the latest of those that were missed",
          each);
    }
  }

  /** A restored schedule catches up on a time at which it may have been deleted. */
  private boolean mayFire(Stored each) {
    long at = each.storedAt();
    return exists.mayBe(true, history.knownAt(at), at)
        && (exists.mayBe(true, each.scheduledAt(), each.scheduledAt())
            || !history.restores.isEmpty());
  }

  private static void require(boolean condition, Invariant invariant, String problem, Stored each) {
    if (!condition) {
      throw new Finding(invariant, "an occurrence " + problem + ": " + each);
    }
  }
}
