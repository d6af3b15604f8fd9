package io.herald.cluster.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import akka.actor.Cancellable;
import akka.actor.Scheduler;
import akka.dispatch.ExecutionContexts;
import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import scala.concurrent.ExecutionContext;

/** The test's thread runs the tasks that have become due. */
@Timeout(120)
class TicklessSchedulerTest {
  private static final Duration SOON = Duration.ofMillis(1);
  private static final Duration NEVER = Duration.ofNanos(Long.MAX_VALUE);

  private final Scheduler scheduler =
      new TicklessScheduler(ConfigFactory.load(), null, Thread::new);
  private final BlockingQueue<Runnable> due = new LinkedBlockingQueue<>();
  private final ExecutionContext executor = ExecutionContexts.fromExecutor(due::add);
  private final List<String> ran = new ArrayList<>();

  @AfterEach
  void close() {
    ((TicklessScheduler) scheduler).close();
  }

  @Test
  void onlyATimerThatHasNotFiredCanBeCanceled() throws Exception {
    Cancellable late = scheduler.scheduleOnce(NEVER, () -> ran.add("late"), executor);
    Cancellable soon = scheduler.scheduleOnce(SOON, () -> ran.add("soon"), executor);
    due.take().run();
    assertThat(ran).containsExactly("soon");
    assertThat(List.of(late.cancel(), late.isCancelled())).containsOnly(true);
    assertThat(List.of(late.cancel(), soon.cancel(), soon.isCancelled())).containsOnly(false);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPeriodicTimerEndsIfItIsCanceledWhileItRuns(boolean hasFixedRate) throws Exception {
    Runnable tick = () -> ran.add("tick");
    Cancellable timer =
        hasFixedRate
            ? scheduler.scheduleAtFixedRate(Duration.ZERO, SOON, tick, executor)
            : scheduler.scheduleWithFixedDelay(Duration.ZERO, SOON, tick, executor);
    due.take().run();
    Runnable second = due.take();
    timer.cancel();
    second.run();
    scheduler.scheduleOnce(Duration.ofMillis(30), () -> ran.add("end"), executor);
    due.take().run();
    assertThat(ran).containsExactly("tick", "tick", "end");
  }

  @Test
  void slowingDownSkipsOnlyTheTasksOfSlowTimers() throws Exception {
    ((TicklessScheduler) scheduler).slowDown(Duration.ofDays(1));
    Cancellable fast =
        scheduler.scheduleWithFixedDelay(Duration.ZERO, SOON, () -> ran.add("fast"), executor);
    scheduler.scheduleWithFixedDelay(
        Duration.ZERO, Duration.ofSeconds(1), () -> ran.add("slow"), executor);
    fast.cancel();
    due.take().run();
    due.take().run();
    assertThat(ran).containsExactly("fast");
    ((TicklessScheduler) scheduler).slowDown(Duration.ZERO);
    due.take().run();
    assertThat(ran).containsExactly("fast", "slow");
  }

  @Test
  void closingRunsOnlyTheTasksThatAskForIt() {
    scheduler.scheduleOnce(NEVER, () -> ran.add("plain"), executor);
    scheduler.scheduleOnce(NEVER, (Scheduler.TaskRunOnClose) () -> ran.add("marked"), executor);
    close();
    due.forEach(Runnable::run);
    assertThat(ran).containsExactly("marked");
    assertThatIllegalStateException()
        .isThrownBy(() -> scheduler.scheduleOnce(SOON, () -> {}, executor));
  }
}
