package io.herald.cluster.lease;

import java.time.Duration;

/**
 * A node with a drifting clock that pauses at times. During a pause nothing runs on it, and its
 * clock may or may not advance.
 */
public final class FakeNode implements LeaseTime {
  private static final double WORST_DRIFT = 0.04;

  private final LeaseWorld world;
  private final double rate;
  private final long offset;
  private long pausedUntil;
  private long clockPausedNanos;
  private boolean isDead;

  public FakeNode(LeaseWorld world) {
    this.world = world;
    this.rate = 1 + WORST_DRIFT * (2 * world.random().nextDouble() - 1);
    this.offset = world.random().nextLong(); // System.nanoTime may be anything and may overflow
  }

  public void pause(long nanos) {
    pausedUntil = Math.max(pausedUntil, world.now() + nanos);
  }

  /** Pauses the node and its clock, like a virtual machine being migrated. */
  public void suspend(long nanos) {
    long before = Math.max(pausedUntil, world.now());
    pause(nanos);
    clockPausedNanos += pausedUntil - Math.min(before, pausedUntil);
  }

  public void die() {
    isDead = true;
  }

  public boolean isDead() {
    return isDead;
  }

  @Override
  public long nanoTime() {
    return offset + (long) ((world.now() - clockPausedNanos) * rate);
  }

  @Override
  public long wallMillis() {
    return 1_800_000_000_000L + (long) (world.now() * rate) / 1_000_000;
  }

  @Override
  public void after(Duration delay, Runnable task) {
    runAt(world.now() + (long) (delay.toNanos() / rate) + world.span(5), task);
  }

  @Override
  public void execute(Runnable task) {
    runAt(world.now() + world.span(1), task);
  }

  private void runAt(long time, Runnable task) {
    world.at(
        time,
        () -> {
          if (isDead) {
            return;
          }
          if (world.now() < pausedUntil) {
            runAt(pausedUntil, task);
          } else {
            task.run();
          }
        });
  }
}
