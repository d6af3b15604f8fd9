package io.herald.broker.request;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView;
import io.herald.common.format.DataFormat;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** A request that modifies state. The reply is {@link Applied} unless documented otherwise. */
public interface Change extends TopicRequest {
  @Override
  default boolean isChange() {
    return true;
  }

  /**
   * Opens the given ephemeral channels, and waits until the given durable channels are open. A
   * partition opens a durable channel automatically once the topic has stored that channel.
   *
   * @param from the first offset in each partition; empty = the next message
   * @param partition {@link PartitionRequest#ALL}, or the partition that a consumer has requested
   */
  record OpenChannels(Set<ChannelName> channels, List<PartitionOffset> from, int partition)
      implements PartitionRequest, Change {
    public OpenChannels(Set<ChannelName> channels) {
      this(channels, List.of(), ALL);
    }

    @Override
    public boolean isConditional() {
      return false;
    }

    @Override
    public boolean isRetryable() {
      return from.isEmpty();
    }

    @Override
    public int[] partitionsIn(TopicSpec topic) {
      return topic.consumedWith(partition);
    }

    @Override
    public void handle(PartitionAccess access, ReplyTarget replyTo) {
      access.open(channels, from, replyTo);
    }
  }

  /** Deletes an ephemeral channel, or waits until the partition has deleted a durable one. */
  record CloseChannel(ChannelName channel) implements PartitionRequest, Change {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      partition.close(channel, replyTo);
    }
  }

  /** Drops the messages of a topic and of its channels. */
  record EmptyTopic() implements PartitionRequest, Change {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      return FENCE;
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      long tail = partition.tail();
      empty(partition, replyTo, partition.channels(), (channel, done) -> channel.empty(tail, done));
    }
  }

  /** Drops only the messages that no channel has received, as nsqd does. */
  record DropHeld() implements PartitionRequest, Change {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      return FENCE;
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      long from = partition.releasedTo();
      long tail = partition.tail();
      empty(
          partition,
          replyTo,
          from < tail ? partition.channels() : List.of(),
          (channel, done) -> channel.dropHeld(from, tail, done));
    }
  }

  /** Has channels drop messages, and then drops those that the partition holds. */
  private static void empty(
      PartitionAccess partition,
      ReplyTarget replyTo,
      Collection<ChannelName> channels,
      BiConsumer<ChannelAccess, Consumer<StatusReply<Done>>> drop) {
    List<CompletableFuture<StatusReply<Done>>> parts = new ArrayList<>();
    for (ChannelName name : channels) {
      parts.add(
          partition.visit(
              name, replyTo, (channel, emptied) -> drop.accept(channel, emptied::complete)));
    }
    parts.add(partition.dropHeld()); // last, so that no channel delivers the held messages
    partition.when(
        CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new)),
        replyTo,
        all -> replyTo.settle(worst(parts.stream().map(CompletableFuture::join).toList())));
  }

  /**
   * Success, or the first failure without its exception type. The caller then reports an unknown
   * outcome, which is correct because other channels may already have been emptied.
   */
  private static StatusReply<Done> worst(List<StatusReply<Done>> outcomes) {
    return outcomes.stream()
        .filter(StatusReply::isError)
        .findFirst()
        .map(failed -> StatusReply.<Done>error(failed.getError().getMessage()))
        .orElse(StatusReply.ack());
  }

  /** Drops all of a channel's messages, regardless of state. */
  record EmptyChannel(ChannelName channel) implements ChannelRequest, Change {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      return TopicRequest.fence(topic, channel);
    }

    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      access.empty(0, replyTo::settle);
    }
  }

  /** A consumer's response to in-flight messages, which are all from one partition. */
  interface OfMessages extends ChannelRequest, Change {
    List<Long> ids();

    @Override
    default boolean isSettlement() {
      return true;
    }

    @Override
    default boolean isConditional() {
      return false;
    }

    @Override
    default int partition() {
      return MessageId.partition(ids().get(0));
    }
  }

  /**
   * FIN, REQ or TOUCH from a client that polls over HTTP, possibly through another node than the
   * one that delivered the messages. The reply is {@link Settled}.
   *
   * @param kind the {@link Settlement} kind: FINISH, REQUEUE or TOUCH
   * @param ids at least one message ID, all from one partition
   * @param delayMillis the redelivery delay for requeued messages
   * @param consumer the token that the client received with the messages
   */
  record SettleMessages(
      ChannelName channel, byte kind, List<Long> ids, long delayMillis, long consumer)
      implements OfMessages {

    /**
     * The outcome.
     *
     * @param notInFlight the messages that are not, or are no longer, in flight to that client
     * @param timeoutAtMillis when the first of the touched messages times out; 0 if there is none
     * @param isAtMaxTimeout whether further touches cannot extend that time
     */
    public record Settled(List<Long> notInFlight, long timeoutAtMillis, boolean isAtMaxTimeout)
        implements PartitionResult {
      public Settled(List<Long> notInFlight) {
        this(notInFlight, 0, false);
      }
    }

    @Override
    public DataFormat format() {
      return kind == Settlement.POSTPONE ? DataFormat.V10 : DataFormat.OLDEST_WRITTEN;
    }

    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      List<Long> notInFlight =
          ids.stream()
              .filter(id -> !access.settle(consumer, kind, MessageId.offset(id), delayMillis))
              .toList();
      ChannelLedger ledger = access.ledger();
      LedgerView view = ledger.view();
      replyTo.answer(
          ids.stream()
              .map(MessageId::offset)
              .filter(offset -> ledger.isInFlight(consumer, offset))
              .map(view::at)
              .min(Comparator.comparingLong(LedgerView.MessageState::untilMillis))
              .map(
                  first ->
                      new Settled(notInFlight, first.untilMillis(), view.isAtMaxTimeout(first)))
              .orElseGet(() -> new Settled(notInFlight)));
    }
  }
}
