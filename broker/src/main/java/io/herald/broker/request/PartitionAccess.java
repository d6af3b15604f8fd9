package io.herald.broker.request;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.archive.ArchiveAudit;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.history.LogExtent;
import io.herald.broker.history.MissingSegment;
import io.herald.broker.history.PartitionHistory;
import io.herald.broker.history.Retention;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent.MessagesLost;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Gives a request access to a partition. It may only be used in the partition's actor. */
public interface PartitionAccess {
  PartitionId id();

  /** The first offset that can still be read; {@link #tail} if there is none. */
  long firstOffset();

  /** The offset of the next message. */
  long tail();

  /** The offsets that restores from backups have skipped, which contain no messages. */
  Restores restores();

  /** The messages that are for a single channel. */
  Audiences audiences();

  /** The first offset that channels may not read yet. Pausing the topic keeps it from advancing. */
  long releasedTo();

  /** The messages that are withheld from the channels, or kept for the first durable one. */
  OffsetRanges waiting();

  /** The number of messages that wait in the topic, as opposed to its channels. */
  long depth();

  Set<ChannelName> channels();

  /** False only if every message that was published as deferred has ended in all channels. */
  boolean mayHaveDeferred();

  /** Answers {@code FindKeys}, or rejects it while the partition does not know its keys. */
  void findKeys(List<DedupKey> keys, ReplyTarget replyTo);

  /** The partition's feature of this class, which {@code PartitionParts} must list. */
  <T> T part(Class<T> type);

  LogExtent extent();

  /** The space that the messages take on this node's disk; 0 if they are not stored there. */
  long diskBytes();

  Retention retention();

  /** The latest state of the topic. It is at least as recent as when the request was sent. */
  TopicState topic();

  /**
   * Creates the ephemeral channels among these, and replies once all of the channels are open.
   *
   * @param from the channels' first offset in each partition; empty = the next message
   */
  void open(Set<ChannelName> channels, List<PartitionOffset> from, ReplyTarget replyTo);

  /** Deletes an ephemeral channel, or waits until a durable one and its data are deleted. */
  void close(ChannelName channel, ReplyTarget replyTo);

  /** Drops the messages that no channel has received yet. Completes once the drop is durable. */
  CompletableFuture<StatusReply<Done>> dropHeld();

  /** Runs a task in a channel, or replies with an error if the channel does not exist. */
  void ask(ChannelTask task, ReplyTarget replyTo);

  /**
   * The batch that contains this offset, from memory or with one read of the store; empty if it is
   * not stored. Completes on any thread, so continue with {@link #when}.
   */
  default CompletionStage<Optional<MessageBatch>> read(long offset) {
    return readFrom(offset).thenApply(next -> next.batch().filter(found -> found.contains(offset)));
  }

  /**
   * The result of reading from an offset.
   *
   * @param missingTo if the requested offset is missing, the first offset after that gap
   * @param batch the batch with the requested offset. If that offset is missing, this is either
   *     empty or the batch that starts at {@code missingTo}
   * @param following the batches after {@code batch} that were read with it
   */
  record NextBatch(long missingTo, Optional<MessageBatch> batch, List<MessageBatch> following) {
    /** The result of a read that has found at least one batch. */
    public static NextBatch of(List<MessageBatch> batches) {
      MessageBatch first = batches.get(0);
      return new NextBatch(
          first.baseOffset(), Optional.of(first), batches.subList(1, batches.size()));
    }

    public static NextBatch missingTo(long offset) {
      return new NextBatch(offset, Optional.empty(), List.of());
    }
  }

  /** Like {@link #read}, but also reports how many of the following offsets are missing. */
  default CompletionStage<NextBatch> readFrom(long offset) {
    return readFrom(offset, offset + 1);
  }

  /** Also returns some of the following batches, if offsets up to {@code endOffset} are wanted. */
  CompletionStage<NextBatch> readFrom(long offset, long endOffset);

  NodeArchive archive();

  /**
   * Checks the partition's archived segments within the time limit, and uploads bad ones again if
   * they are still on disk.
   *
   * @param readsAll whether to also read the objects that appear to be intact
   */
  CompletionStage<ArchiveAudit> auditArchive(
      Duration limit, boolean readsAll, Cancellation cancellation);

  /** Finds the unarchived segments whose files are missing, as far as the time limit allows. */
  CompletionStage<List<MissingSegment>> findMissingSegments(Duration limit);

  /** Durably records messages as lost. Channels apply this before they handle any later request. */
  void declareLost(List<MessagesLost> losses, Consumer<StatusReply<Done>> done);

  /** The partition's retained messages, readable from any thread. Ephemeral topics have none. */
  PartitionHistory history();

  /** Moves a channel to a retained offset, and protects that offset from deletion meanwhile. */
  void seek(MoveChannel move, ReplyTarget replyTo);

  /**
   * Runs {@code visitor} in a channel's actor, and returns the future that the visitor completes.
   * If the channel does not exist, the request is rejected instead.
   */
  default <T> CompletableFuture<T> visit(
      ChannelName channel,
      ReplyTarget replyTo,
      BiConsumer<ChannelAccess, CompletableFuture<T>> visitor) {
    ChannelVisit<T> visit = new ChannelVisit<>(channel, visitor, new CompletableFuture<>());
    ask(visit, replyTo);
    return visit.seen();
  }

  /**
   * Visits all channels in name order, then continues in the partition's actor with the results. If
   * a visit fails, the request is rejected.
   */
  default <T> void visitAll(
      ReplyTarget replyTo, ChannelVisitor<T> visitor, Consumer<List<T>> next) {
    List<CompletableFuture<T>> visits =
        channels().stream()
            .sorted()
            .map(
                name ->
                    this.<T>visit(
                        name, replyTo, (channel, seen) -> visitor.into(name, channel, seen)))
            .toList();
    when(
        CompletableFuture.allOf(visits.toArray(CompletableFuture[]::new)),
        replyTo,
        all -> next.accept(visits.stream().map(CompletableFuture::join).toList()));
  }

  /** Runs in the channel's actor and completes the future, possibly asynchronously. */
  interface ChannelVisitor<T> {
    void into(ChannelName name, ChannelAccess channel, CompletableFuture<T> seen);
  }

  /**
   * Continues in the partition's actor with the result of {@code stage}. If the stage fails or the
   * request has been canceled, the request is rejected.
   */
  <T> void when(CompletionStage<T> stage, ReplyTarget replyTo, Consumer<T> next);

  /** Cancels the waiting request that has the same reply address, if there is one. */
  void cancel(ReplyTarget replyTo);

  record ChannelVisit<T>(
      ChannelName channel,
      BiConsumer<ChannelAccess, CompletableFuture<T>> visitor,
      CompletableFuture<T> seen)
      implements ChannelTask {
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      try {
        visitor.accept(access, seen);
      } catch (RuntimeException failure) { // safe to catch: the visitor only reads
        seen.completeExceptionally(failure);
      }
    }
  }
}
