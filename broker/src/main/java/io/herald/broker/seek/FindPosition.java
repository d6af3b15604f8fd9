package io.herald.broker.seek;

import io.herald.broker.history.PartitionHistory;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.topic.TopicSpec;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongUnaryOperator;

/** Finds a target's {@link Position} in one partition, or in {@link PartitionRequest#ALL}. */
public record FindPosition(SeekTarget target, int partition)
    implements PartitionRequest, Retryable {
  /**
   * Selects the partitions to query. Like a consumer, a query for partition 0 also reads the
   * overflow partition. A query for an offset does not, because an offset applies to only one
   * partition.
   */
  @Override
  public int[] partitionsIn(TopicSpec topic) {
    return target.isOffset()
        ? PartitionRequest.super.partitionsIn(topic)
        : topic.consumedWith(partition);
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    if (access.id().topic().isEphemeral()) {
      replyTo.reject(Reason.INVALID, "topic: ephemeral topics have no retained messages");
      return;
    }
    // A topic withholds its messages until it has a channel. Search those messages too,
    // because the first channel may start at any of them.
    boolean awaitsChannel = access.channels().isEmpty() && !access.topic().paused();
    long end = awaitsChannel ? access.tail() : access.releasedTo();
    int index = access.id().index();
    OffsetRanges waiting = access.waiting();
    LongUnaryOperator heldBelow = offset -> waiting.within(0, offset).offsetCount();
    access.when(find(access.history(), index, end, heldBelow), replyTo, replyTo::answer);
  }

  private CompletionStage<Position> find(
      PartitionHistory history, int index, long end, LongUnaryOperator heldBelow) {
    long first = Math.min(history.firstOffset(), end);
    return offset(target, history, index, first, end)
        .thenCompose(
            offset ->
                firstTime(history, first, offset, end)
                    .thenCombine(
                        time(history, Math.max(first, offset), end),
                        (firstTime, time) ->
                            new Position(
                                offset,
                                time,
                                first,
                                firstTime,
                                end,
                                heldBelow.applyAsLong(offset))));
  }

  /**
   * The publish time of the first retained message. A read failure gives an empty result, unless
   * the target is a timestamp that may be older than that message.
   */
  private CompletionStage<Optional<Instant>> firstTime(
      PartitionHistory history, long first, long offset, long end) {
    return first < end && (target.kind() != SeekTarget.Kind.TIME || offset > first)
        ? history.nanosIfAvailable(first).thenApply(FindPosition::time)
        : time(history, first, end);
  }

  /**
   * Finds the offset of a target in the partition {@code index}, between {@code first} and {@code
   * end} (exclusive). If the target itself is an offset, the result may be outside that range.
   */
  public static CompletionStage<Long> offset(
      SeekTarget target, PartitionHistory history, int index, long first, long end) {
    return switch (target.kind()) {
      case BEGINNING -> CompletableFuture.completedFuture(first);
      case END -> CompletableFuture.completedFuture(end);
      case OFFSET -> CompletableFuture.completedFuture(target.value());
      case COUNT -> CompletableFuture.completedFuture(history.offsetAfter(target.value()));
      case LAST -> CompletableFuture.completedFuture(history.offsetOfLast(target.value()));
      case TIME -> firstFrom(target.nanos(), history, first, end);
      case MESSAGE ->
          target.isOffsetIn(index)
              ? CompletableFuture.completedFuture(target.value())
              : firstFrom(target.nanos(), history, first, end);
    };
  }

  private static CompletionStage<Long> firstFrom(
      long nanos, PartitionHistory history, long first, long end) {
    return history.firstFrom(nanos).thenApply(found -> Math.max(first, Math.min(found, end)));
  }

  private static CompletionStage<Optional<Instant>> time(
      PartitionHistory history, long offset, long end) {
    return offset < end
        ? history.nanosAt(offset).thenApply(FindPosition::time)
        : CompletableFuture.completedFuture(Optional.empty());
  }

  private static Optional<Instant> time(OptionalLong nanos) {
    return nanos.isPresent()
        ? Optional.of(Instant.ofEpochSecond(0, nanos.getAsLong()))
        : Optional.empty();
  }

  /**
   * The offset of a seek target in one partition, and the partition's retained range. A time is
   * empty if there is no message at its offset.
   *
   * @param offset the target's offset; an explicitly requested offset may be outside the range
   * @param time when the message at {@code offset} was published
   * @param first start of the retained range
   * @param firstTime when the message at {@code first} was published
   * @param end offset after the last message that channels may read
   * @param skipped number of messages before {@code offset} that wait for the topic's first channel
   */
  public record Position(
      long offset,
      Optional<Instant> time,
      long first,
      Optional<Instant> firstTime,
      long end,
      long skipped)
      implements PartitionResult {}
}
