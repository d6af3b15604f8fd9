package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Await;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class FsyncThreadsTest {
  private final AtomicInteger done = new AtomicInteger();

  @Test
  void allTasksRunIfTheSystemHasNoMoreThreads() {
    try (var threads =
        new FsyncThreads(
            Executors.newCachedThreadPool(
                task -> {
                  throw new OutOfMemoryError("unable to create native thread");
                }))) {
      threads.runAll(List.of(done::incrementAndGet, done::incrementAndGet, done::incrementAndGet));
    }
    assertThat(done).hasValue(3);
  }

  /** The caller may roll back failed work, so no task may still be running. */
  @Test
  void aFailureWaitsForTheOtherTasks() {
    Thread caller = Thread.currentThread();
    Runnable slow =
        () -> {
          Await.until("the caller waits", () -> caller.getState() == Thread.State.WAITING);
          done.incrementAndGet();
        };
    Runnable failing =
        () -> {
          throw new OutOfMemoryError("for a test");
        };
    try (var threads = new FsyncThreads("test", 4)) {
      assertThatThrownBy(() -> threads.runAll(List.of(failing, slow)))
          .hasRootCauseInstanceOf(OutOfMemoryError.class);
    }
    assertThat(done).hasValue(1);
  }
}
