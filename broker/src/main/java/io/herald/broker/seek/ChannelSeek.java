package io.herald.broker.seek;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change.CreateChannel;
import io.herald.broker.request.PartitionOffset;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Seeks channels to a position among their topic's retained messages, and creates channels that
 * start at such a position. A failed call can be retried: some partitions may already have moved,
 * but moving them again changes nothing.
 */
public final class ChannelSeek {
  private final Broker broker;

  public ChannelSeek(Broker broker) {
    this.broker = broker;
  }

  /**
   * Seeks a channel; returns a {@link SeekResult} for each partition.
   *
   * @param partition the only partition to seek in, or {@link PartitionRequest#ALL}
   * @param dryRun whether to only report what would happen
   */
  public CompletionStage<PartitionResults> seek(
      TopicName topic, ChannelName channel, SeekTarget target, int partition, boolean dryRun) {
    return find(topic, target, partition)
        .thenApply(Found::offsets)
        .thenCompose(
            offsets -> broker.ask(topic, new SeekChannel(channel, partition, offsets, dryRun)));
  }

  /** Fails as {@link #seek} would if the target is not among the retained messages. */
  public CompletionStage<?> check(TopicName topic, SeekTarget target, int partition) {
    return find(topic, target, partition);
  }

  /**
   * Creates a channel that starts at the target; returns the {@link Position} of each partition.
   */
  public CompletionStage<PartitionResults> create(
      TopicName topic, ChannelName channel, SeekTarget target) {
    return find(topic, target, PartitionRequest.ALL)
        .thenCompose(
            found ->
                broker
                    .change(topic, new CreateChannel(channel, found.offsets()))
                    .thenApply((Done done) -> found.answers()));
  }

  private record Found(List<PartitionOffset> offsets, PartitionResults answers) {}

  private CompletionStage<Found> find(TopicName topic, SeekTarget target, int partition) {
    return dated(topic, target)
        .thenCompose(
            dated ->
                broker
                    .ask(topic, new FindPosition(dated, partition))
                    .thenApply(
                        answers ->
                            new Found(SeekRule.check(dated, answers.as(Position.class)), answers)));
  }

  /** Looks up the publish time of a message, which is available only in its own partition. */
  private CompletionStage<SeekTarget> dated(TopicName topic, SeekTarget target) {
    if (target.kind() != SeekTarget.Kind.MESSAGE) {
      return CompletableFuture.completedFuture(target);
    }
    int partition = target.partition();
    return broker
        .ask(topic, new FindPosition(SeekTarget.offset(target.value()), partition))
        .thenApply(
            answers -> {
              SortedMap<Integer, Position> positions = answers.as(Position.class);
              SeekRule.check(SeekTarget.offset(target.value()), positions);
              Instant time =
                  positions
                      .get(partition)
                      .time()
                      .orElseThrow(
                          () -> new BrokerException(Reason.INVALID, "id: no such message yet"));
              return SeekTarget.message(partition, target.value(), SeekTarget.time(time).nanos());
            });
  }
}
