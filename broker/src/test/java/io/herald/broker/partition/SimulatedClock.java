package io.herald.broker.partition;

import io.herald.cluster.runtime.NodeClock;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Replaces the process's {@link NodeClock} until it is closed; the test must be isolated. */
public final class SimulatedClock implements AutoCloseable {
  private final long origin =
      TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis()) - System.nanoTime();
  private volatile Duration skipped = Duration.ZERO;
  private volatile Duration error = Duration.ZERO;
  private final NodeClock real = NodeClock.install(newClock());

  private NodeClock newClock() {
    return new NodeClock(() -> origin + monotonic() + error.toNanos(), this::monotonic);
  }

  private long monotonic() {
    return System.nanoTime() + skipped.toNanos();
  }

  /** Sets how far the system clock is ahead of the true time. */
  public void error(Duration ahead) {
    error = ahead;
  }

  /** Advances the true time instantly; the node reads its clock before and after. */
  public void pass(Duration time) {
    skipped = skipped.plusMillis(2); // the node reads the system clock once a millisecond
    NodeClock.millis();
    skipped = skipped.plus(time);
    NodeClock.millis();
  }

  /** Simulates a new process, whose only state comes from the file. */
  public void restart(Path file) {
    NodeClock.install(newClock());
    NodeClock.resume(file, line -> {});
  }

  @Override
  public void close() {
    NodeClock.install(real);
  }
}
