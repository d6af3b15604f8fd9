package io.herald.tools.pipe;

import io.herald.common.concurrent.DaemonThread;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Base class of outputs that block, for example on disk writes. Each has its own thread. */
public abstract class BlockingOutput implements Output {
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(new DaemonThread("herald-output"));

  /**
   * Stores items, and returns when they are durable.
   *
   * @return the items that were not stored; usually none
   * @throws IOException if none could be stored
   */
  protected abstract List<Failure> store(List<Item> items) throws IOException;

  /** Called on the same thread after the last {@link #store}. */
  protected void end() throws IOException {}

  /** Runs {@code work} on the output's thread, between two calls of {@link #store}. */
  protected final void between(Runnable work) {
    thread.execute(work);
  }

  /** Runs {@code work} at this interval until the output is closed. It must not throw. */
  @SuppressWarnings("FutureReturnValueIgnored")
  protected final void every(Duration interval, Runnable work) {
    long nanos = interval.toNanos();
    thread.scheduleWithFixedDelay(work, nanos, nanos, TimeUnit.NANOSECONDS);
  }

  @Override
  public final CompletionStage<List<Failure>> write(List<Item> items) {
    CompletableFuture<List<Failure>> result = new CompletableFuture<>();
    thread.execute(
        () -> {
          try {
            result.complete(store(items));
          } catch (Exception | Error e) { // otherwise a missing native library would go unreported
            result.completeExceptionally(e);
          }
        });
    return result;
  }

  @Override
  public final void close() throws Exception {
    try {
      thread
          .submit(
              () -> {
                end();
                return null;
              })
          .get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception reason ? reason : e;
    } finally {
      thread.shutdown();
    }
  }
}
