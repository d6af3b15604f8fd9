package io.herald.cluster.lease;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/** The clocks and the single thread on which all lease operations run. */
public interface LeaseTime extends Executor {
  long nanoTime();

  /** Milliseconds since 1970; may jump. */
  long wallMillis();

  void after(Duration delay, Runnable task);

  /** Sends a request, and passes its response or exception to {@code next} on the lease thread. */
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
