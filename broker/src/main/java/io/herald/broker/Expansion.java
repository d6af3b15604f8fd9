package io.herald.broker;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.FindDeferred;
import io.herald.broker.request.FindDeferred.DeferredFound;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionRequest.ShowExpansion;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.ExpandTopic;
import io.herald.protocol.name.TopicName;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * Adds partitions to a topic. A marker cancels only the messages of one partition, so keys stay
 * where they are while any partition has deferred messages. The topic itself does not know that.
 */
record Expansion(Broker broker, TopicName topic, int partitions, boolean remapsKeys) {
  private static final String STRANDED =
      "Keys were remapped while messages were deferred. Canceling or replacing by key may miss"
          + " those messages.";

  CompletionStage<Expanded> run() {
    return broker
        .ask(topic, new ShowExpansion())
        .thenApply(Expansion::expanded)
        .thenCompose(
            before ->
                hasDeferred()
                    .thenCompose(this::expand)
                    .thenCompose(after -> withWarning(before, after)));
  }

  private CompletionStage<Expanded> expand(boolean hasDeferred) {
    return broker
        .ask(topic, new ExpandTopic(partitions, remapsKeys, hasDeferred))
        .thenApply(Expansion::expanded);
  }

  private static Expanded expanded(PartitionResults results) {
    return results.as(Expanded.class).get(0);
  }

  private CompletionStage<Boolean> hasDeferred() {
    return broker.ask(topic, new FindDeferred()).thenApply(DeferredFound::isInAny);
  }

  /** Asks again, because the topic's first deferred message may have arrived meanwhile. */
  private CompletionStage<Expanded> withWarning(Expanded before, Expanded after) {
    if (after.keyPartitions() == before.keyPartitions()) {
      return CompletableFuture.completedStage(after);
    }
    var warnings = Stream.concat(after.warnings().stream(), Stream.of(STRANDED)).toList();
    return BrokerException.afterStoring(hasDeferred())
        .thenApply(
            isAny ->
                isAny ? new Expanded(after.partitions(), after.keyPartitions(), warnings) : after);
  }
}
