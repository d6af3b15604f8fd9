package io.herald.broker.seek;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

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
   * Seeks a channel; returns a {@link SeekResult} for each partition. A rewind never marks a
   * message as finished.
   *
   * @param partition the only partition to seek in, or {@link PartitionRequest#ALL}. Passing 0 also
   *     seeks the overflow partition, unless the target is an offset
   */
  public CompletionStage<PartitionResults> seek(
      TopicName topic,
      ChannelName channel,
      SeekTarget target,
      int partition,
      DiscardPolicy policy) {
    return find(topic, target, partition)
        .thenCompose(
            found -> {
              Function<DiscardPolicy, CompletionStage<PartitionResults>> move =
                  how ->
                      broker.ask(
                          topic, new SeekChannel(channel, partition, found.destinations(), how));
              if (policy != DiscardPolicy.REJECT) {
                return move.apply(policy);
              }
              return move.apply(DiscardPolicy.DRY_RUN)
                  .thenCompose(
                      preview -> {
                        policy.check(skipped(preview));
                        return move.apply(policy);
                      });
            });
  }

  /** The number of unfinished messages that a seek with these results discards. */
  public static long skipped(PartitionResults results) {
    return results.as(SeekResult.class).values().stream().mapToLong(SeekResult::skipped).sum();
  }

  /** Finds the {@link Position} in each partition as {@link #seek} would, without seeking. */
  public CompletionStage<PartitionResults> check(
      TopicName topic, SeekTarget target, int partition) {
    return find(topic, target, partition).thenApply(Found::answers);
  }

  /**
   * Creates a channel that starts at the target; returns the {@link Position} of each partition.
   *
   * @param policy whether unconsumed messages before the target may be discarded. A topic retains
   *     such messages until it has its first channel
   */
  public CompletionStage<PartitionResults> create(
      TopicName topic, ChannelName channel, SeekTarget target, DiscardPolicy policy) {
    return find(topic, target, PartitionRequest.ALL)
        .thenCompose(
            found -> {
              policy.check(
                  found.answers().as(Position.class).values().stream()
                      .mapToLong(Position::skipped)
                      .sum());
              return policy == DiscardPolicy.DRY_RUN
                  ? CompletableFuture.completedStage(found.answers())
                  : broker
                      .change(topic, new CreateChannel(channel, found.offsets()))
                      .thenApply((Done done) -> found.answers());
            });
  }

  private record Found(List<Destination> destinations, PartitionResults answers) {
    /**
     * The start offsets for a new channel. The beginning of the log is passed as offset 0, because
     * the first retained offset can advance before the channel is created.
     */
    List<PartitionOffset> offsets() {
      return destinations.stream()
          .map(
              each ->
                  new PartitionOffset(
                      each.partition(),
                      each.direction() == MoveChannel.Direction.BACKWARD ? 0 : each.offset()))
          .toList();
    }
  }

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
