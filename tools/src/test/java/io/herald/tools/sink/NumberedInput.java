package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Receipt;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/** Offers items numbered from 0 and records their outcomes. */
final class NumberedInput implements Input {
  private static final int PORTION = 100;
  private static final long START_NANOS = 1_766_181_662_000_000_000L;

  private final int count;
  private final IntFunction<String> bodies;
  private final Map<String, String> rejected = new ConcurrentHashMap<>(); // reason by body

  NumberedInput(int count, IntFunction<String> bodies) {
    this.count = count;
    this.bodies = bodies;
  }

  /** One item of the topic {@code orders}, a millisecond after the one before it. */
  static Item item(int number, String body, Receipt receipt) {
    return new Item(
        "orders",
        "%016x".formatted(number),
        START_NANOS + number * 1_000_000L,
        1,
        body.getBytes(UTF_8),
        receipt);
  }

  /** Reads options as the command line does. */
  static <T extends Output> T with(T output, String... options) {
    PartOptions.commandLine(output).parseArgs(options);
    return output;
  }

  @Override
  public void start(Feed feed) {
    for (int from = 0; from < count; from += PORTION) {
      List<Item> items = new ArrayList<>();
      for (int i = from; i < Math.min(count, from + PORTION); i++) {
        String body = bodies.apply(i);
        items.add(item(i, body, receipt(body)));
      }
      feed.offer(0, items);
    }
    feed.complete();
  }

  private Receipt receipt(String body) {
    return new Receipt() {
      @Override
      public void rejected(String reason) {
        rejected.put(body, reason);
      }
    };
  }

  /** Moves all of them, and returns why some could not be stored, by their bodies. */
  Map<String, String> moveTo(Output output) throws Exception {
    Pipe pipe = Pipe.start(this, List.of(), output);
    pipe.ended().toCompletableFuture().get(1, TimeUnit.MINUTES);
    return rejected;
  }

  @Override
  public void close(Duration timeout) {}
}
