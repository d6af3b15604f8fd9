package io.herald.broker.loop;

import akka.actor.AbstractScheduler;
import akka.actor.Cancellable;
import akka.actor.Scheduler;
import akka.actor.SchedulerException;
import akka.event.LoggingAdapter;
import com.typesafe.config.Config;
import java.io.Closeable;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;

/**
 * Akka's timers, on a thread that sleeps until one is due. The default scheduler wakes up at every
 * tick, a hundred times a second, which is half of the CPU time of an idle node.
 *
 * <p>As there, a timer fires at the first tick after it is due. So timers share a wake-up, and what
 * becomes due within a tick is one batch.
 */
public final class SleepingScheduler extends AbstractScheduler implements Closeable {
  private static final long DELAY_NANOS_MAX = Long.MAX_VALUE / 4;

  private final long tickNanos;
  private final ScheduledThreadPoolExecutor thread;
  private final Set<Timer> dueAtClose = ConcurrentHashMap.newKeySet();

  /** Akka finds this constructor by {@code akka.scheduler.implementation}. */
  public SleepingScheduler(Config config, LoggingAdapter unusedLog, ThreadFactory threads) {
    tickNanos = config.getDuration("akka.scheduler.tick-duration").toNanos();
    thread = new ScheduledThreadPoolExecutor(1, threads);
    thread.setRemoveOnCancelPolicy(true);
    thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  @Override
  public Cancellable scheduleOnce(FiniteDuration delay, Runnable task, ExecutionContext executor) {
    return new Timer(task, executor, 0).start(delay);
  }

  @Override
  @SuppressWarnings("deprecation") // for callers; scheduleAtFixedRate is made of it
  public Cancellable schedule(
      FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext executor) {
    return new Timer(task, executor, Math.max(1, interval.toNanos())).start(delay);
  }

  @Override
  public double maxFrequency() {
    return (double) TimeUnit.SECONDS.toNanos(1) / tickNanos;
  }

  /** Drops all timers but those with which Akka ends the threads of its dispatchers. */
  @Override
  public void close() {
    thread.shutdown();
    for (Timer timer : dueAtClose) {
      if (timer.cancel()) {
        timer.task.run();
      }
    }
  }

  private enum Phase {
    WAITING,
    FIRED,
    CANCELLED
  }

  private final class Timer implements Cancellable {
    private final Runnable task;
    private final ExecutionContext executor;
    private final long intervalNanos; // 0: once
    private long dueNanos;
    private Phase phase = Phase.WAITING;
    private Future<?> planned; // null if the timer was due at once

    Timer(Runnable task, ExecutionContext executor, long intervalNanos) {
      this.task = task;
      this.executor = executor;
      this.intervalNanos = intervalNanos;
    }

    Timer start(FiniteDuration delay) {
      dueNanos = System.nanoTime() + Math.max(0, Math.min(delay.toNanos(), DELAY_NANOS_MAX));
      if (delay.toNanos() <= 0) {
        fire();
        return this;
      }
      if (task instanceof Scheduler.TaskRunOnClose) {
        dueAtClose.add(this);
      }
      if (!plan() && cancel()) {
        // Akka recognizes a closed scheduler by exactly this pair of exceptions.
        String message = "cannot enqueue after timer shutdown";
        throw new IllegalStateException(message, new SchedulerException(message));
      }
      return this;
    }

    /** Returns false if the scheduler is closed. */
    private synchronized boolean plan() {
      long tick = dueNanos + Math.floorMod(-dueNanos, tickNanos);
      try {
        if (phase == Phase.WAITING) {
          planned = thread.schedule(this::wake, tick - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
        return true;
      } catch (RejectedExecutionException closed) {
        return false;
      }
    }

    /** The pool would swallow an Error and lose the timer; Akka's handler ends the process. */
    private void wake() {
      try {
        fire();
      } catch (Error fatal) {
        Thread current = Thread.currentThread();
        current.getUncaughtExceptionHandler().uncaughtException(current, fatal);
      }
    }

    private void fire() {
      try {
        if (intervalNanos > 0) {
          executor.execute(this::repeat);
        } else if (end(Phase.FIRED)) {
          executor.execute(task);
        }
      } catch (RuntimeException failure) {
        executor.reportFailure(failure);
      }
    }

    /** The next run is planned after this one, so that runs never overlap. */
    private void repeat() {
      try {
        if (!isCancelled()) {
          task.run();
          dueNanos += intervalNanos;
          plan();
        }
      } catch (SchedulerException receiverHasEnded) {
        cancel();
      }
    }

    @Override
    public boolean cancel() {
      return end(Phase.CANCELLED);
    }

    private synchronized boolean end(Phase next) {
      if (phase != Phase.WAITING) {
        return false;
      }
      phase = next;
      dueAtClose.remove(this);
      if (planned != null) {
        planned.cancel(false);
      }
      return true;
    }

    @Override
    public synchronized boolean isCancelled() {
      return phase == Phase.CANCELLED;
    }
  }
}
