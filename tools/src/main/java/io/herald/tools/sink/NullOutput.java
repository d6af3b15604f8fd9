package io.herald.tools.sink;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import picocli.CommandLine.Command;

/**
 * Discards all messages. Used to protect the real output from a flood of messages, and for
 * benchmarks.
 */
@Command(name = "null", description = "Discard all messages.")
public final class NullOutput implements Output {
  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    return CompletableFuture.completedStage(List.of());
  }

  @Override
  public String toString() {
    return "null";
  }
}
