package io.herald.multijvm.model;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** The clock of one script, and its events that concern all topics. Thread-safe. */
final class History {
  /** A restore that sets everything back to its state during a backup. */
  record Restore(Call backup, Call call) {}

  final List<Restore> restores = new CopyOnWriteArrayList<>();

  /** Crashes, restarts and failovers, which may lose recent FINs. */
  final List<Call> crashes = new CopyOnWriteArrayList<>();

  /** Whether disks have been small, so that history is deleted and segments are evicted early. */
  volatile boolean wasDiskSmall;

  private final LongSupplier clock;
  private final BooleanSupplier mayHaveFailedOver;

  /**
   * Creates an empty history.
   *
   * @param clock monotonic milliseconds
   * @param mayHaveFailedOver whether leaders may have changed without a step that says so
   */
  History(LongSupplier clock, BooleanSupplier mayHaveFailedOver) {
    this.clock = clock;
    this.mayHaveFailedOver = mayHaveFailedOver;
  }

  long now() {
    return clock.getAsLong();
  }

  Call begin() {
    return begin(now());
  }

  /** A call that began at an earlier instant. */
  Call begin(long time) {
    return new Call(this, time);
  }

  boolean mayHaveCrashedSince(long time) {
    return crashes.stream().anyMatch(crash -> crash.overlaps(time, now()))
        || mayHaveFailedOver.getAsBoolean();
  }
}
