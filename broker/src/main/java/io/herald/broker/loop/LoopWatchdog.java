package io.herald.broker.loop;

import io.herald.cluster.runtime.LogQueue;
import io.herald.common.concurrent.DaemonThread;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.EventExecutorGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Terminates the process when an event loop has not run a task for a minute, so that the supervisor
 * restarts it. A graceful shutdown would need that loop.
 *
 * <p>The watchdog counts checks instead of reading a clock. A pause of the whole process (SIGSTOP,
 * a suspended VM, garbage collection) also pauses the watchdog, so it counts as at most one check.
 */
public final class LoopWatchdog {
  private static final Logger LOG = LoggerFactory.getLogger(LoopWatchdog.class);
  private static final Duration INTERVAL = Duration.ofSeconds(5);
  private static final Duration LOG_TIMEOUT = Duration.ofSeconds(5);
  private static final int EXIT_CODE = 1;

  /** Consecutive checks that a loop must miss to count as stuck. */
  static final int MISSED_CHECKS_MAX = 12;

  private final List<Probe> probes = new ArrayList<>();

  /** Queues one task at a time on an event loop, and counts the checks until it has run. */
  private static final class Probe {
    final EventExecutor loop;
    volatile boolean isQueued;
    int missedChecks;

    Probe(EventExecutor loop) {
      this.loop = loop;
    }

    boolean isStuck() {
      if (isQueued) {
        return ++missedChecks >= MISSED_CHECKS_MAX;
      }
      missedChecks = 0;
      isQueued = true;
      loop.execute(() -> isQueued = false);
      return false;
    }
  }

  LoopWatchdog(Iterable<EventExecutor> loops) {
    loops.forEach(loop -> probes.add(new Probe(loop)));
  }

  /** Watches the loops of a group on a daemon thread, until the group shuts down. */
  public static void watch(EventExecutorGroup group) {
    var watchdog = new LoopWatchdog(group);
    startDaemon(() -> watchdog.run(group));
  }

  private void run(EventExecutorGroup group) {
    try {
      while (!group.terminationFuture().await(INTERVAL.toMillis())) {
        check().ifPresent(LoopWatchdog::exit);
      }
    } catch (InterruptedException | RejectedExecutionException shuttingDown) {
      LOG.trace("The event loops are shutting down", shuttingDown);
    }
  }

  /** Checks all loops once; returns one that is stuck. */
  Optional<EventExecutor> check() {
    return probes.stream().filter(Probe::isStuck).map(probe -> probe.loop).findFirst();
  }

  /** Terminates the process. Logs from another thread, in case the stuck loop blocks the logger. */
  private static void exit(EventExecutor loop) {
    var logged = new CompletableFuture<Void>();
    try {
      startDaemon(
          () -> {
            logStack(loop);
            LogQueue.finish();
            logged.complete(null);
          });
      logged.completeOnTimeout(null, LOG_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS).join();
    } finally {
      Runtime.getRuntime().halt(EXIT_CODE);
    }
  }

  private static void logStack(EventExecutor loop) {
    Optional<Thread> thread =
        Thread.getAllStackTraces().keySet().stream().filter(loop::inEventLoop).findFirst();
    var stack = new IllegalStateException("event loop stack trace");
    thread.map(Thread::getStackTrace).ifPresent(stack::setStackTrace);
    LOG.error(
        "Event loop {} has been stuck for {} s. Exiting, so that the node can be restarted. Unless"
            + " it was waiting for the disk, please report this as a bug",
        thread.map(Thread::getName).orElse("without a thread"),
        INTERVAL.multipliedBy(MISSED_CHECKS_MAX).toSeconds(),
        stack);
  }

  private static void startDaemon(Runnable task) {
    new DaemonThread("herald-watchdog").newThread(task).start();
  }
}
