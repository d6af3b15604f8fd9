package io.herald.cluster.lease;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.DaemonThread;
import java.time.Duration;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/** Runs lease tasks on a dedicated thread, so that renewals never queue behind other work. */
public final class LeaseThread implements LeaseTime, AutoCloseable {
  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(
          1,
          new DaemonThread("herald-leases"),
          new ThreadPoolExecutor.DiscardPolicy()); // drops tasks after shutdown

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  @Override
  public long wallMillis() {
    return NodeClock.millis();
  }

  @Override
  public void after(Duration delay, Runnable task) {
    ScheduledFuture<?> unused =
        thread.schedule(() -> run(task), delay.toNanos(), TimeUnit.NANOSECONDS);
  }

  @Override
  public void execute(Runnable task) {
    thread.execute(() -> run(task));
  }

  /** Runs a task and logs any exception, which the executor would otherwise swallow. */
  private static void run(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException bug) {
      LoggerFactory.getLogger(LeaseThread.class).error("A lease task failed; continuing", bug);
    }
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }
}
