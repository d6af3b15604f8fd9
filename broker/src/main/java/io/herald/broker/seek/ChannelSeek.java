package io.herald.broker.seek;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.MoveChannel.Destination;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.broker.seek.PreviewReplay.Undelivered;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Seeks channels to a position among their topic's retained messages, and creates channels that
 * start at such a position. A failed call can be retried: some partitions may already have moved,
 * but moving them again changes nothing.
 */
public record ChannelSeek(Broker broker) {

  /**
   * The effect of a seek or a creation.
   *
   * @param partitions a {@link SeekResult} or, for a creation, a {@link Position} for each
   *     partition
   * @param warnings why the channel will not deliver all messages from its new position on
   * @param undo whether and how skipped messages can be replayed; empty if there are none, or if
   *     the caller has confirmed the operation in advance
   */
  public record Effect(PartitionResults partitions, List<String> warnings, Optional<String> undo) {}

  /**
   * Seeks a channel. A rewind never marks a message as finished.
   *
   * @param partition the only partition to seek in, or {@link PartitionRequest#ALL}. Passing 0 also
   *     seeks the overflow partition, unless the target is an offset
   */
  public CompletionStage<Effect> seek(
      TopicName topic,
      ChannelName channel,
      SeekTarget target,
      int partition,
      DiscardPolicy policy) {
    return find(topic, target, partition)
        .thenCompose(
            found -> {
              var request = new SeekChannel(channel, partition, found.destinations(), policy);
              return broker
                  .ask(topic, new PreviewReplay(Optional.of(channel), found.destinations()))
                  .thenCompose(replay -> seek(topic, request, replay.as(Undelivered.class)));
            });
  }

  private CompletionStage<Effect> seek(
      TopicName topic, SeekChannel request, Map<Integer, Undelivered> replay) {
    DiscardPolicy policy = request.policy();
    Supplier<CompletionStage<Effect>> move =
        () ->
            broker.ask(topic, request).thenApply(moved -> effect(moved, replay, Optional.empty()));
    if (policy == DiscardPolicy.CONFIRMED) {
      return move.get();
    }
    var describe = new DescribeUndo(Optional.of(request.channel()), request.partition());
    return broker
        .ask(topic, request.asDryRun())
        .thenCompose(
            preview ->
                check(topic, describe, skipped(preview), policy)
                    .thenCompose(
                        undo ->
                            policy == DiscardPolicy.DRY_RUN
                                ? CompletableFuture.completedStage(effect(preview, replay, undo))
                                : move.get()));
  }

  /** Applies the policy to a skip, and returns whether and how the skip can be undone. */
  private CompletionStage<Optional<String>> check(
      TopicName topic, DescribeUndo request, long skipped, DiscardPolicy policy) {
    if (skipped == 0 || policy == DiscardPolicy.CONFIRMED) {
      return CompletableFuture.completedStage(Optional.empty());
    }
    return request
        .textOrUnknown(broker, topic, Undo.Action.SKIP)
        .thenApply(
            undo -> {
              policy.check(Optional.of(DiscardPolicy.describe(skipped) + "; " + undo));
              return Optional.of(undo);
            });
  }

  private static Effect effect(
      PartitionResults moved, Map<Integer, Undelivered> replay, Optional<String> undo) {
    SortedMap<Integer, PartitionResult> delivered = new TreeMap<>();
    moved
        .as(SeekResult.class)
        .forEach(
            (index, result) ->
                delivered.put(
                    index,
                    result.withoutUndelivered(
                        replay.containsKey(index) ? replay.get(index).count() : 0)));
    return new Effect(new PartitionResults(delivered), warnings(replay), undo);
  }

  private static List<String> warnings(Map<Integer, Undelivered> replay) {
    return replay.values().stream().flatMap(each -> each.warnings().stream()).distinct().toList();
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
   * Creates a channel that starts at the target.
   *
   * @param policy whether unconsumed messages before the target may be discarded. A topic retains
   *     such messages until it has its first channel
   */
  public CompletionStage<Effect> create(
      TopicName topic, ChannelName channel, SeekTarget target, DiscardPolicy policy) {
    return find(topic, target, PartitionRequest.ALL)
        .thenCompose(
            found ->
                previewCreation(topic, channel, found, policy)
                    .thenCompose(
                        effect ->
                            policy == DiscardPolicy.DRY_RUN
                                ? CompletableFuture.completedStage(effect)
                                : broker
                                    .change(topic, new CreateChannel(channel, found.offsets()))
                                    .thenApply((Done done) -> effect)));
  }

  private CompletionStage<Effect> previewCreation(
      TopicName topic, ChannelName channel, Found found, DiscardPolicy policy) {
    boolean keepsAll = channel.isEphemeral() && !topic.isEphemeral(); // for the first durable one
    long skipped =
        keepsAll
            ? 0
            : found.answers().as(Position.class).values().stream()
                .mapToLong(Position::skipped)
                .sum();
    return check(topic, new DescribeUndo(Optional.empty(), PartitionRequest.ALL), skipped, policy)
        .thenCombine(
            broker.ask(topic, new PreviewReplay(Optional.empty(), found.destinations())),
            (undo, replay) ->
                new Effect(found.answers(), warnings(replay.as(Undelivered.class)), undo));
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

  /**
   * Checks the start of a range that ends at {@code toNanos}, and adds the publish time if it is a
   * message. Unlike a seek, a range may start at a time before the oldest message.
   */
  public CompletionStage<SeekTarget> rangeStart(
      TopicName topic, SeekTarget from, int partition, long toNanos) {
    CompletionStage<SeekTarget> checked =
        from.isOffset()
            ? find(topic, from, partition).thenApply(found -> from)
            : dated(topic, from);
    return checked.thenApply(start -> start.notAfter(toNanos));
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
