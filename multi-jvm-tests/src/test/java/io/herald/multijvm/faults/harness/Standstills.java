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
 * Notices when this process gets no time for a while, and so the nodes get none, either: the
 * machine was suspended, or is far too busy. Such a moment excuses as much as a fault does.
 */
public final class Standstills implements AutoCloseable {
  private static final Duration BEAT = Duration.ofMillis(100);
  private static final Duration STANDSTILL = Duration.ofSeconds(2);

  /** After this time, nodes that took each other for dead have found each other again. */
  private static final Duration AFTERMATH = Duration.ofSeconds(20);

  /** More would hide a channel that is stuck. */
  private static final double SLOWNESS_MAX = 3;

  private final History history;
  private final DoubleSummaryStatistics slowness = new DoubleSummaryStatistics();
  private final FutureTask<Void> watching = new FutureTask<>(this::watch, null);
  private volatile boolean isOver;

  /** Begins to watch. */
  public Standstills(History history) {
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
      slowness.accept((double) Await.patience(BEAT).toMillis() / BEAT.toMillis());
      if (now - before > STANDSTILL.toNanos()) {
        last = now;
        window =
            window == null ? history.fault("standstill", Duration.ofNanos(now - before)) : window;
      } else if (window != null && now - last > AFTERMATH.toNanos()) {
        window.close();
        window = null;
      }
    }
    if (window != null) {
      window.close();
    }
  }

  /** From now on, nothing is excused. */
  public void end() throws InterruptedException, ExecutionException {
    isOver = true;
    watching.get();
  }

  /** After {@link #end}: how many times longer than on a free machine things took, from 1 to 3. */
  public double slowness() {
    return Math.max(1, Math.min(SLOWNESS_MAX, slowness.getAverage()));
  }

  @Override
  public void close() {
    isOver = true;
  }
}
