package io.herald.tools.step;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Limits the message rate; a delayed message also delays later ones. */
@Command(name = "limit", description = "Limit the message rate by delaying messages.")
public final class LimitStep implements Step {
  /** After an idle period, a burst may contain as many messages as the rate allows in this time. */
  private static final long CREDIT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  @Parameters(paramLabel = "RATE", description = "Messages per second, such as 1000 or 0.5.")
  private double rate;

  private long dueNanos;
  private long delayNanos;

  @Override
  public void start() {
    require(rate > 0, "limit: the rate must be greater than 0");
    dueNanos = System.nanoTime();
  }

  @Override
  public Optional<Item> apply(Item item) {
    long now = System.nanoTime();
    dueNanos = Math.max(dueNanos - now, -CREDIT_NANOS) + now + Math.round(1e9 / rate);
    delayNanos = Math.max(0, dueNanos - now);
    return Optional.of(item);
  }

  @Override
  public Duration delay() {
    return Duration.ofNanos(delayNanos);
  }
}
