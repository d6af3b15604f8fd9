package io.herald.broker.request;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** A request that modifies state. The reply is {@link Applied} unless documented otherwise. */
public interface Change extends TopicRequest {
  @Override
  default boolean isChange() {
    return true;
  }

  /**
   * Waits until a partition has opened these channels. The partition opens durable channels when
   * the topic's state lists them; only ephemeral channels are opened by this request.
   *
   * @param from see {@link Reconfiguration.CreateChannel}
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

  /**
   * Waits until a partition has deleted a channel. Only ephemeral channels are deleted by this
   * request; durable channels follow the topic's state.
   */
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
      List<CompletableFuture<StatusReply<Done>>> parts = new ArrayList<>();
      long tail = partition.tail();
      for (ChannelName name : partition.channels()) {
        parts.add(
            partition.visit(
                name, replyTo, (channel, emptied) -> channel.empty(tail, emptied::complete)));
      }
      parts.add(partition.dropHeld()); // last, so that channels never deliver these
      partition.when(
          CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new)),
          replyTo,
          all -> replyTo.settle(worst(parts.stream().map(CompletableFuture::join).toList())));
    }

    /**
     * Success, or the first failure reduced to its message. Without its exception type, {@link
     * ReplyTarget#settle} reports the failure as an unknown outcome, which is correct because other
     * channels may already have been emptied.
     */
    private static StatusReply<Done> worst(List<StatusReply<Done>> outcomes) {
      return outcomes.stream()
          .filter(StatusReply::isError)
          .findFirst()
          .map(failed -> StatusReply.<Done>error(failed.getError().getMessage()))
          .orElse(StatusReply.ack());
    }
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

  /**
   * FIN, REQ or TOUCH from a connectionless client. The reply is {@link Settled}. The request may
   * come from a different node than the one that delivered the messages.
   *
   * @param kind the {@link Settlement} kind: FINISH, REQUEUE or TOUCH
   * @param ids at least one message ID, all from one partition
   * @param delayMillis the redelivery delay for requeued messages
   * @param holder the token that the client received with the messages
   */
  record SettleMessages(
      ChannelName channel, byte kind, List<Long> ids, long delayMillis, long holder)
      implements ChannelRequest, Change {

    /** The IDs of messages that are not, or are no longer, in flight to that client. */
    public record Settled(List<Long> notInFlight) implements PartitionResult {}

    @Override
    public boolean isConditional() {
      return false;
    }

    @Override
    public int partition() {
      return MessageId.partition(ids.get(0));
    }

    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      replyTo.answer(
          new Settled(
              ids.stream()
                  .filter(id -> !access.settle(holder, kind, MessageId.offset(id), delayMillis))
                  .toList()));
    }
  }
}
