package io.herald.common.retry;

import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/** Repeats blocking calls that fail temporarily, with backoff, and reports that now and then. */
public final class Retries {
  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(5));

  /** A call that may be repeated. */
  @FunctionalInterface
  public interface Call<T, E extends Exception> {
    T run() throws E;
  }

  private final Duration timeout;
  private final Predicate<Exception> isTemporary;
  private final Consumer<String> log;
  private final LongSupplier nanoTime;
  private final LongConsumer sleepNanos;
  private final LogLimit lines = new LogLimit(Duration.ofSeconds(10));

  /** After {@code timeout}, a call's next failure is final. */
  public Retries(
      Duration timeout,
      Predicate<Exception> isTemporary,
      Consumer<String> log,
      LongSupplier nanoTime,
      LongConsumer sleepNanos) {
    this.timeout = timeout;
    this.isTemporary = isTemporary;
    this.log = log;
    this.nanoTime = nanoTime;
    this.sleepNanos = sleepNanos;
  }

  public <T, E extends Exception> T run(Call<T, E> call) throws E {
    long begun = nanoTime.getAsLong();
    for (int retries = 0; ; retries++) {
      try {
        return call.run();
      } catch (Exception failure) {
        if (!isTemporary.test(failure) || nanoTime.getAsLong() - begun >= timeout.toNanos()) {
          throw failure;
        } else if (lines.allows(nanoTime.getAsLong())) {
          log.accept("retrying: " + failure.getMessage());
        }
        sleepNanos.accept(BACKOFF.delay(retries).toNanos());
      }
    }
  }
}
