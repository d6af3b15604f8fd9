package io.herald.broker.loop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.Cancellable;
import akka.actor.Scheduler;
import akka.actor.SchedulerException;
import akka.event.NoLogging;
import com.typesafe.config.ConfigFactory;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import scala.concurrent.ExecutionContext;

class SleepingSchedulerTest {
  private static final Duration SOON = Duration.ofMillis(15);
  private static final Duration NEVER = Duration.ofDays(1);

  private final List<Throwable> uncaught = new CopyOnWriteArrayList<>();
  private final SleepingScheduler scheduler =
      new SleepingScheduler(
          ConfigFactory.parseString("akka.scheduler.tick-duration = 10ms"),
          NoLogging.getInstance(),
          task -> {
            Thread thread = new Thread(task);
            thread.setUncaughtExceptionHandler((any, failure) -> uncaught.add(failure));
            return thread;
          });
  private final List<Throwable> failures = new CopyOnWriteArrayList<>();
  private final ExecutionContext executor =
      ExecutionContext.fromExecutor(
          Runnable::run,
          failure -> {
            failures.add(failure);
            return null;
          });
  private final AtomicInteger runs = new AtomicInteger();

  @AfterEach
  void close() {
    scheduler.close();
    assertThat(failures).isEmpty();
  }

  /** Returns when all timers that are due within {@code delay} have fired. */
  private void pass(Duration delay) {
    AtomicInteger fired = new AtomicInteger();
    scheduler.scheduleOnce(delay, fired::incrementAndGet, executor);
    Await.until("the timer has fired", () -> fired.get() == 1);
  }

  @Test
  void aTimerIsNeverEarlyAndDoesNotWaitForALaterOne() {
    scheduler.scheduleOnce(NEVER, runs::incrementAndGet, executor);
    for (int millis = 0; millis < 25; millis++) {
      long begun = System.nanoTime();
      Duration delay = Duration.ofMillis(millis);
      List<Duration> waited = new CopyOnWriteArrayList<>();
      scheduler.scheduleOnce(
          delay, () -> waited.add(Duration.ofNanos(System.nanoTime() - begun)), executor);
      Await.until("the timer has fired", () -> !waited.isEmpty());
      assertThat(waited.get(0)).isGreaterThanOrEqualTo(delay);
    }
    assertThat(runs).hasValue(0);
  }

  @Test
  void aTimerEitherFiresOrIsCancelled() {
    int cancelled = 0;
    for (int n = 0; n < 10_000; n++) {
      Cancellable timer =
          scheduler.scheduleOnce(Duration.ofNanos(n % 3), runs::incrementAndGet, executor);
      cancelled += timer.cancel() ? 1 : 0;
      assertThat(timer.cancel()).isFalse();
    }
    pass(SOON);
    assertThat(runs).hasValue(10_000 - cancelled);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTimerRepeatsUntilItIsCancelled(boolean hasFixedRate) {
    Cancellable timer =
        hasFixedRate
            ? scheduler.scheduleAtFixedRate(Duration.ZERO, SOON, runs::incrementAndGet, executor)
            : scheduler.scheduleWithFixedDelay(SOON, SOON, runs::incrementAndGet, executor);
    Await.until("it repeats", () -> runs.get() > 3);
    assertThat(timer.cancel()).isTrue();
    assertThat(timer.isCancelled()).isTrue();
    pass(SOON);
    int last = runs.get();
    pass(SOON.multipliedBy(3));
    assertThat(runs).hasValue(last);
  }

  /** This is how Akka cancels the timer of a stopped actor. */
  @Test
  void aSchedulerExceptionEndsARepeatedTaskQuietly() {
    Runnable task =
        () -> {
          throw new SchedulerException("timer active for terminated actor");
        };
    Cancellable timer = scheduler.scheduleAtFixedRate(SOON, SOON, task, executor);
    Await.until("the timer has ended", timer::isCancelled);
  }

  /**
   * The Akka handler then terminates the process, which must not keep running with a missing timer.
   */
  @Test
  void anErrorReachesTheHandlerOfTheThread() {
    Error noThread = new OutOfMemoryError("unable to create native thread");
    Runnable task =
        () -> {
          throw noThread;
        };
    scheduler.scheduleWithFixedDelay(SOON, SOON, task, executor);
    pass(SOON.multipliedBy(2));
    assertThat(uncaught).containsExactly(noThread);
  }

  @Test
  void closingRunsOnlyTheTasksThatAskForItAndRejectsNewOnes() {
    Scheduler.TaskRunOnClose last = () -> runs.addAndGet(10);
    scheduler.scheduleOnce(NEVER, last, executor);
    scheduler.scheduleOnce(NEVER, runs::incrementAndGet, executor);
    scheduler.close();
    assertThatThrownBy(() -> scheduler.scheduleOnce(SOON, last, executor))
        .isInstanceOf(IllegalStateException.class)
        .hasCauseInstanceOf(SchedulerException.class);
    assertThat(runs).hasValue(10);
  }
}
