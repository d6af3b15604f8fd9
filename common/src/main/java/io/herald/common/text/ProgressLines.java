package io.herald.common.text;

import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Shows the progress of a long task every few seconds. A short task shows none. */
public final class ProgressLines {
  private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Consumer<String> out;
  private final LongSupplier nanoTime;
  private long shownNanos;

  public ProgressLines(Consumer<String> out, LongSupplier nanoTime) {
    this.out = out;
    this.nanoTime = nanoTime;
    this.shownNanos = nanoTime.getAsLong();
  }

  public void show(Supplier<String> line) {
    if (nanoTime.getAsLong() - shownNanos > INTERVAL_NANOS) {
      shownNanos = nanoTime.getAsLong();
      out.accept(line.get());
    }
  }
}
