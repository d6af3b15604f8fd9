package io.herald.broker.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Simulates a thread, on a clock that its tasks advance. */
class FairSchedulerTest {
  private static final long MILLI = 1_000_000;

  private long now = -5 * MILLI;
  private final Queue<Runnable> thread = new ArrayDeque<>();
  private final FairScheduler scheduler = new FairScheduler(thread::add, () -> now);
  private final Map<String, Long> usedMillis = new HashMap<>();

  /** Submits a task that submits itself again, until it has run this many times. */
  private void repeat(String owner, long millis, int times) {
    Runnable task =
        () -> {
          now += millis * MILLI;
          usedMillis.merge(owner, millis, Long::sum);
          if (times > 1) {
            repeat(owner, millis, times - 1);
          }
        };
    thread.add(() -> scheduler.run(owner, task));
  }

  private void run(long millis) {
    long end = now + millis * MILLI;
    while (now < end && !thread.isEmpty()) {
      thread.remove().run();
    }
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "1, 65", "2000, 1", "200, 40"})
  void busyOwnersGetAboutEqualTimeWhateverTheirTasks(int tasks, long millis) {
    IntStream.range(0, tasks).forEach(n -> repeat("noisy", millis, Integer.MAX_VALUE));
    repeat("busy", 1, Integer.MAX_VALUE);
    run(20_000);
    assertThat(usedMillis.values())
        .hasSize(2)
        .allSatisfy(used -> assertThat(used).isBetween(8_500L, 11_500L));
  }

  @Test
  void allStepsOfAQuietOwnerWaitForOneTaskAtMost() {
    IntStream.range(0, 2000).forEach(n -> repeat("noisy", 40, Integer.MAX_VALUE));
    run(5_000);
    repeat("quiet", 1, 10);
    run(50);
    assertThat(usedMillis).containsEntry("quiet", 10L);
  }

  @Test
  void aStreamOfNewOwnersDoesNotStarveOneWithoutCredit() {
    IntStream.range(0, 5000).forEach(n -> repeat("busy", 1, 1));
    IntStream.range(0, 5000).forEach(n -> repeat("new-" + n, 5, 1));
    run(4_000);
    assertThat(usedMillis.get("busy")).isBetween(1_800L, 2_200L);
  }

  @Test
  void waitingTasksKeepTheirOrderAndAreAwaited() {
    List<Integer> ran = new ArrayList<>();
    IntStream.range(0, 100)
        .forEach(
            n ->
                scheduler.run(
                    "noisy",
                    () -> {
                      now += 10 * MILLI;
                      ran.add(n);
                    }));
    CompletableFuture<Integer> seen = scheduler.caughtUp().thenApply(done -> ran.size());
    assertThat(seen).isNotDone();
    run(2_000);
    assertThat(ran).isSorted();
    assertThat(seen).isCompletedWithValue(100);
  }
}
