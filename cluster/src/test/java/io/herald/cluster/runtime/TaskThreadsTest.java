package io.herald.cluster.runtime;

import io.herald.testkit.Await;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class TaskThreadsTest {
  private final TaskThreads thread = TaskThreads.single("test");

  @Test
  void aShutdownReleasesAPeriodicTaskThatIsNotDueYet() {
    WeakReference<?> used = repeatDaily();
    thread.shutDown();

    Await.until(
        "what the task uses is garbage",
        () -> {
          System.gc();
          return used.get() == null;
        });
  }

  private WeakReference<?> repeatDaily() {
    var runs = new AtomicInteger();
    thread.repeat(Duration.ofDays(1), Duration.ofDays(1), runs::incrementAndGet);
    return new WeakReference<>(runs);
  }
}
