package io.herald.cluster.lease;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/** The clocks and the single thread on which all lease operations run. */
public interface LeaseTime extends Executor {
  /** Like {@link System#nanoTime}; may be called on any thread. */
  long nanoTime();

  /** Milliseconds since 1970; may jump. */
  long wallMillis();

  /** Runs a task on the lease thread after a delay. */
  void after(Duration delay, Runnable task);

  /**
   * Sends a request and handles its response or failure on the lease thread. An exception while
   * sending counts as a failed request.
   */
  default <T> void send(Supplier<CompletionStage<T>> request, BiConsumer<T, Throwable> next) {
    CompletionStage<T> stage;
    try {
      stage = request.get();
    } catch (RuntimeException failure) {
      stage = CompletableFuture.failedFuture(failure);
    }
    CompletionStage<T> unused =
        stage.whenComplete((response, failure) -> execute(() -> next.accept(response, failure)));
  }
}
