package io.herald.broker.seek;

import io.herald.broker.Broker;
import io.herald.broker.history.Retention;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.broker.seek.Undo.Obstacle;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Asks whether the unfinished messages could be replayed if they were discarded now; returns {@link
 * Undo}.
 *
 * @param channel empty = all channels, and the messages that wait in the topic
 */
public record DescribeUndo(Optional<ChannelName> channel, int partition)
    implements PartitionRequest, Retryable {
  /** Asks the partitions, and returns the {@link Undo#text} for all of them. */
  public CompletionStage<String> text(Broker broker, TopicName topic, Undo.Action action) {
    return ask(broker, topic).thenApply(sum -> sum.text(action));
  }

  /** Asks the partitions, and combines their results. */
  public CompletionStage<Undo> ask(Broker broker, TopicName topic) {
    return broker
        .ask(topic, this)
        .thenApply(all -> all.as(Undo.class).values().stream().reduce(Undo::plus).orElseThrow());
  }

  /** Like {@link #text}, for a confirmation, which is needed even if this query fails. */
  public CompletionStage<String> textOrUnknown(Broker broker, TopicName topic, Undo.Action action) {
    return text(broker, topic, action).exceptionally(failure -> Undo.UNKNOWN);
  }

  @Override
  public int[] partitionsIn(TopicSpec topic) {
    return topic.consumedWith(partition);
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    if (channel.isPresent()) {
      CompletableFuture<Long> floor =
          access.visit(channel.get(), replyTo, (of, seen) -> seen.complete(of.ledger().ackFloor()));
      access.when(floor, replyTo, oldest -> describe(access, oldest, replyTo));
    } else {
      long heldFrom = access.waiting().isEmpty() ? access.tail() : access.waiting().start(0);
      access.<Long>visitAll(
          replyTo,
          (name, of, seen) -> seen.complete(of.ledger().ackFloor()),
          floors -> describe(access, floors.stream().reduce(heldFrom, Math::min), replyTo));
    }
  }

  private void describe(PartitionAccess access, long unfinishedFrom, ReplyTarget replyTo) {
    long oldest = access.restores().advance(unfinishedFrom, 0);
    boolean isEmpty = oldest >= access.tail();
    Retention retention = access.retention();
    Obstacle obstacle = obstacle(access, oldest);
    access.when(
        isEmpty || obstacle != Obstacle.NONE
            ? CompletableFuture.completedFuture(OptionalLong.empty())
            : access.history().withCompacted().nanosIfAvailable(oldest),
        replyTo,
        nanos ->
            replyTo.answer(
                new Undo(
                    obstacle,
                    retention.ageMillis(),
                    access.topic().settings().ttl().toMillis(),
                    retention.bytesMax() > 0 || retention.limit().bytes() > 0,
                    !access.channels().isEmpty(),
                    Optional.of(Instant.ofEpochSecond(0, nanos.orElse(0)))
                        .filter(time -> !isEmpty))));
  }

  private Obstacle obstacle(PartitionAccess access, long oldest) {
    Retention retention = access.retention();
    long bytes = // retention deletes whole segments
        access.extent().segments().stream()
            .filter(each -> each.endOffset() > oldest)
            .mapToLong(Segment::bytes)
            .sum();
    if (access.id().topic().isEphemeral()) {
      return Obstacle.EPHEMERAL_TOPIC;
    } else if (retention.ageMillis() == 0) {
      return Obstacle.NO_RETENTION;
    } else if (channel.filter(ChannelName::isEphemeral).isPresent()) {
      return Obstacle.EPHEMERAL_CHANNEL;
    } else if (retention.isFull(bytes)
        || (retention.bytesMax() > 0 && bytes >= retention.bytesMax())) {
      return Obstacle.SIZE_LIMIT;
    }
    return Obstacle.NONE;
  }
}
