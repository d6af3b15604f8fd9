package io.herald.cluster.runtime;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import akka.actor.AbstractScheduler;
import akka.actor.Cancellable;
import akka.actor.Scheduler;
import akka.event.LoggingAdapter;
import com.typesafe.config.Config;
import java.io.Closeable;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.LongUnaryOperator;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;
import scala.util.control.NoStackTrace;

/**
 * An {@code akka.scheduler.implementation} on the JDK's timer, which sleeps until a task is due.
 * The default wakes on every tick. Due times are still rounded up to {@code
 * akka.scheduler.tick-duration}, so that timers share wake-ups. Thread-safe.
 */
@SuppressWarnings("deprecation") // Akka builds its fixed-rate timers on the deprecated method
public final class TicklessScheduler extends AbstractScheduler implements Closeable {
  private static final long SLOWED_FROM_NANOS = Duration.ofSeconds(1).toNanos();

  private final long tickNanos;
  private final ScheduledThreadPoolExecutor thread;
  private final Set<Timer> runOnClose = ConcurrentHashMap.newKeySet();
  private volatile long pauseMinNanos;

  @SuppressWarnings("UnusedVariable") // Akka requires this signature
  public TicklessScheduler(Config config, LoggingAdapter log, ThreadFactory threads) {
    tickNanos = config.getDuration("akka.scheduler.tick-duration", NANOSECONDS);
    thread = new ScheduledThreadPoolExecutor(1, threads, new ThreadPoolExecutor.DiscardPolicy());
    thread.setRemoveOnCancelPolicy(true);
    thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  @Override
  public Cancellable scheduleOnce(FiniteDuration delay, Runnable task, ExecutionContext on) {
    return start(delay, new Timer(task, on, 0, null));
  }

  @Override
  public Cancellable schedule(
      FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext on) {
    return start(delay, new Timer(task, on, interval.toNanos(), due -> due + interval.toNanos()));
  }

  @Override
  public Cancellable scheduleWithFixedDelay(
      FiniteDuration delay, FiniteDuration pause, Runnable task, ExecutionContext on) {
    return start(
        delay, new Timer(task, on, pause.toNanos(), due -> System.nanoTime() + pause.toNanos()));
  }

  /**
   * Slows down all timers with an interval of a second or more: they skip their task until {@code
   * pauseMin} has passed since its last run. Zero restores their normal intervals.
   */
  public void slowDown(Duration pauseMin) {
    pauseMinNanos = pauseMin.toNanos();
  }

  private Timer start(FiniteDuration delay, Timer timer) {
    if (timer.task instanceof Scheduler.TaskRunOnClose) {
      runOnClose.add(timer);
    }
    if (thread.isShutdown()) {
      throw new IllegalStateException("cannot start a timer: the actor system has terminated");
    }
    timer.dueNanos = System.nanoTime() + delay.toNanos();
    if (delay.length() > 0) {
      timer.arm();
    } else {
      timer.fire();
    }
    return timer;
  }

  @Override
  public double maxFrequency() {
    return 1e9 / tickNanos;
  }

  /** Called by Akka when the actor system has terminated. */
  @Override
  public void close() {
    thread.shutdown();
    runOnClose.forEach(Timer::fire);
  }

  private final class Timer implements Cancellable {
    final Runnable task;
    private final ExecutionContext executor;
    private final LongUnaryOperator nextDue; // null if it runs once
    private final long intervalNanos;
    private long ranNanos = System.nanoTime();
    long dueNanos;
    private Future<?> armed;
    private boolean hasEnded;
    private boolean isCanceled;

    Timer(Runnable task, ExecutionContext executor, long intervalNanos, LongUnaryOperator nextDue) {
      this.intervalNanos = intervalNanos;
      this.task = task;
      this.executor = executor;
      this.nextDue = nextDue;
    }

    synchronized void arm() {
      if (!hasEnded) {
        long delay = Math.min(Long.MAX_VALUE / 2, dueNanos - System.nanoTime());
        armed =
            thread.schedule(this::fire, delay + Math.floorMod(-dueNanos, tickNanos), NANOSECONDS);
      }
    }

    void fire() {
      synchronized (this) {
        if (hasEnded) {
          return;
        }
        hasEnded = nextDue == null;
      }
      runOnClose.remove(this);
      try {
        executor.execute(nextDue == null ? task : this::runAndRepeat);
      } catch (RuntimeException failure) {
        executor.reportFailure(failure);
      } catch (Error fatal) { // report it, or the JDK's executor would swallow it
        Thread.currentThread()
            .getUncaughtExceptionHandler()
            .uncaughtException(Thread.currentThread(), fatal);
      }
    }

    private void runAndRepeat() {
      try {
        long now = System.nanoTime();
        if (intervalNanos < SLOWED_FROM_NANOS || now - ranNanos >= pauseMinNanos) {
          ranNanos = now;
          task.run();
        }
        dueNanos = nextDue.applyAsLong(dueNanos);
        arm();
      } catch (RuntimeException failure) {
        // Akka throws an exception without a stack trace to end a stopped actor's timer.
        if (!(failure instanceof NoStackTrace)) {
          throw failure;
        }
      }
    }

    @Override
    public synchronized boolean cancel() {
      if (hasEnded) {
        return false;
      }
      hasEnded = true;
      isCanceled = true;
      runOnClose.remove(this);
      if (armed != null) {
        armed.cancel(false);
      }
      return true;
    }

    @Override
    public synchronized boolean isCancelled() {
      return isCanceled;
    }
  }
}
