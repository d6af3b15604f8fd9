package io.herald.cluster.runtime;

import io.herald.common.file.IoCallable;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Threads of the {@link NodeRuntime} for blocking and periodic tasks. Thread-safe. */
public final class TaskThreads implements Executor {
  private static final Logger LOG = LoggerFactory.getLogger(TaskThreads.class);

  private final NodeRuntime runtime = NodeRuntime.current();
  private final String name;
  private final ExecutorService pool;
  private final Map<Runnable, Future<?>> nextRuns = new LinkedHashMap<>(); // guarded by itself

  private TaskThreads(String name, int threads) {
    this.name = name;
    this.pool = runtime.pool(name, threads);
  }

  /** Runs one task at a time, in order. */
  public static TaskThreads single(String name) {
    return new TaskThreads(name, 1);
  }

  /** Runs each task at once. The caller must limit their number. */
  public static TaskThreads unbounded(String name) {
    return new TaskThreads(name, NodeRuntime.UNBOUNDED);
  }

  /** Throws a {@link RejectedExecutionException} after a shutdown. */
  @Override
  public void execute(Runnable task) {
    pool.execute(task);
  }

  /** Like {@link #execute}, but drops the task after a shutdown. */
  public void executeUnlessShutDown(Runnable task) {
    try {
      pool.execute(task);
    } catch (RejectedExecutionException shutDown) {
      LOG.trace("{} has shut down", name);
    }
  }

  /** Runs a task. The result fails with an IOException if there is no thread for it. */
  public <T> CompletableFuture<T> async(IoCallable<T> task) {
    try {
      return CompletableFuture.supplyAsync(
          () -> {
            try {
              return task.run();
            } catch (IOException e) {
              throw new CompletionException(e);
            }
          },
          pool);
    } catch (RejectedExecutionException | OutOfMemoryError noThread) {
      return CompletableFuture.failedFuture(new IOException(noThread));
    }
  }

  /**
   * Runs a task until the shutdown, with a pause after each run. An exception is logged, and does
   * not prevent the next run.
   */
  public void repeat(Duration firstDelay, Duration pause, Runnable task) {
    Runnable once =
        () -> {
          try {
            if (!isShutDown()) {
              task.run();
            }
          } catch (Throwable e) {
            if (isShutDown()) { // what the task uses may have shut down too
              LOG.debug("A periodic task of {} has failed during the shutdown", name, e);
            } else {
              LOG.warn("A periodic task of {} has failed; retrying", name, e);
            }
          }
          repeat(pause, pause, task);
        };
    synchronized (nextRuns) {
      if (!isShutDown()) {
        nextRuns.put(
            task, runtime.schedule(firstDelay.toNanos(), () -> executeUnlessShutDown(once)));
      }
    }
  }

  /** The timer outlives these threads, and would keep all that the tasks use in memory. */
  private void cancelNextRuns() {
    synchronized (nextRuns) {
      nextRuns.values().forEach(run -> run.cancel(false));
      nextRuns.clear();
    }
  }

  /** Accepts no more tasks. Those that it has accepted still run. */
  public void shutDown() {
    pool.shutdown();
    cancelNextRuns();
  }

  /** Also drops the waiting tasks and interrupts the running ones, which can close their files. */
  public void shutDownNow() {
    var unused = pool.shutdownNow();
    cancelNextRuns();
  }

  public boolean isShutDown() {
    return pool.isShutdown();
  }
}
