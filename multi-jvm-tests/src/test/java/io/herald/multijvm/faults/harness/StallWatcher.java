package io.herald.multijvm.faults.harness;

import io.herald.multijvm.faults.history.FaultWindow;
import io.herald.multijvm.faults.history.History;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.DoubleSummaryStatistics;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;

/**
 * Detects stalls of this process, which also affect the nodes because the machine is suspended or
 * overloaded. The checker treats a stall like a fault.
 */
public final class StallWatcher implements AutoCloseable {
  private static final Duration BEAT = Duration.ofMillis(100);
  private static final Duration STALL = Duration.ofSeconds(2);

  /** The time for nodes that declared each other dead to reconnect. */
  private static final Duration AFTERMATH = Duration.ofSeconds(20);

  /** A higher factor would hide a stuck channel. */
  private static final double SLOWNESS_MAX = 3;

  private final History history;
  private final DoubleSummaryStatistics slowness = new DoubleSummaryStatistics();
  private final FutureTask<Void> watching = new FutureTask<>(this::watch, null);
  private volatile boolean isOver;

  /** Starts watching. */
  public StallWatcher(History history) {
    this.history = history;
    Thread thread = new Thread(watching, "standstills");
    thread.setDaemon(true);
    thread.start();
  }

  private void watch() {
    FaultWindow window = null;
    long last = 0;
    while (!isOver) {
      long before = System.nanoTime();
      LockSupport.parkNanos(BEAT.toNanos());
      long now = System.nanoTime();
      slowness.accept((double) Await.scaled(BEAT).toMillis() / BEAT.toMillis());
      if (now - before > STALL.toNanos()) {
        last = now;
        window = window == null ? history.fault("stall", Duration.ofNanos(now - before)) : window;
      } else if (window != null && now - last > AFTERMATH.toNanos()) {
        window.close();
        window = null;
      }
    }
    if (window != null) {
      window.close();
    }
  }

  /** Stops watching; later stalls are not tolerated. */
  public void end() throws InterruptedException, ExecutionException {
    isOver = true;
    watching.get();
  }

  /** After {@link #end}: the slowdown factor relative to an idle machine, from 1 to 3. */
  public double slowness() {
    return Math.max(1, Math.min(SLOWNESS_MAX, slowness.getAverage()));
  }

  @Override
  public void close() {
    isOver = true;
  }
}
