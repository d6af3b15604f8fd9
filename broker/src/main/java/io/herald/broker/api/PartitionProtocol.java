package io.herald.broker.api;

import static io.herald.broker.stats.Count.*;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.history.ReadReply;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.cluster.leadership.Ownership;
import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.function.Function;

/** The messages to the actor of a partition, which stores what is published. */
public final class PartitionProtocol {
  private PartitionProtocol() {}

  public interface Command {}

  /**
   * Stores messages atomically.
   *
   * @param token identifies this append in the reply
   * @param frames complete frames without ID and timestamp; must not be modified afterwards
   * @param count number of messages, at least 1
   * @param bodyBytes total size of the message bodies
   * @param deferrals by position, starting at 0, with delays in milliseconds instead of due times,
   *     which are calculated from the clock of the partition's node
   * @param metadata publisher, deduplication key and audience
   * @param target {@link AppendTarget#DIRECT}, unless it has a deduplication key and the topic has
   *     an overflow
   * @param forwarder the partition that passes it on to the overflow, or {@link Forwarder#NONE}
   */
  public record Append(
      long token,
      byte[] frames,
      int count,
      int bodyBytes,
      Deferrals deferrals,
      PublishMetadata metadata,
      AppendTarget target,
      Forwarder forwarder,
      ActorRef<AppendReply> replyTo)
      implements Command {

    /** An append for the partition that receives it. */
    public Append(
        long token,
        byte[] frames,
        int count,
        int bodyBytes,
        Deferrals deferrals,
        PublishMetadata metadata,
        ActorRef<AppendReply> replyTo) {
      this(
          token,
          frames,
          count,
          bodyBytes,
          deferrals,
          metadata,
          AppendTarget.DIRECT,
          Forwarder.NONE,
          replyTo);
    }

    /**
     * Whether the broker itself moves these messages between topics, as dead letters or by a
     * redrive. Their source cannot be deleted before that, so they may use the disk reserve.
     */
    public boolean isInternal() {
      return metadata.publisher().isEmpty();
    }

    /**
     * Whether the messages return from a dead-letter topic. They may exceed the size limit, because
     * a full topic may itself be waiting for room in that dead-letter topic.
     */
    public boolean isRedriven() {
      return metadata.audience().isPresent();
    }

    /** Approximate memory usage. */
    public int sizeBytes() {
      return frames.length + metadata.headers().sizeBytes();
    }

    /**
     * Replies that the publisher may retry on another partition, or on a new topic with the same
     * name.
     */
    public void redirect() {
      replyTo.tell(new AppendReply.TopicGone(token));
    }

    /** Replies that the append was not stored. */
    public void refuse(String reason) {
      replyTo.tell(new AppendReply.Rejected(token, reason));
    }

    /** Replies that the outcome of the append is unknown. */
    public void failWithUnknownOutcome(String reason) {
      replyTo.tell(new AppendReply.Unconfirmed(token, reason));
    }

    /** A copy of this append with a different reply recipient. */
    public Append withReplyTo(long otherToken, ActorRef<AppendReply> other) {
      return forwardedBy(forwarder, otherToken, other);
    }

    public Append forwardedBy(Forwarder sender, long otherToken, ActorRef<AppendReply> other) {
      return new Append(
          otherToken, frames, count, bodyBytes, deferrals, metadata, target, sender, other);
    }
  }

  /**
   * The leader of a partition that sends an append to the overflow.
   *
   * @param epoch see {@link Ownership#epoch}
   */
  public record Forwarder(int partition, long epoch) {
    public static final Forwarder NONE = new Forwarder(-1, 0);
  }

  /** Appends that another node sends in one message. All have the same {@code replyTo}. */
  public record Appends(List<Append> appends) implements Command, NodeMessage {}

  /**
   * Requests the batch that contains {@code offset}.
   *
   * @param aheadBytes maximum size of the following batches to include, if they are in memory
   * @param wrap converts the reply to a channel command
   */
  public record Read(
      long offset,
      int aheadBytes,
      ActorRef<ChannelProtocol.Command> replyTo,
      Function<ReadReply, ChannelProtocol.Command> wrap)
      implements Command {}

  public record Subscribe(ChannelName channel, int partition, Subscriber consumer)
      implements Command, NodeMessage {}

  /**
   * Sends a request to the partition or one of its channels.
   *
   * @param revision of the topic when it sent the request, which may arrive after later ones
   */
  public record Ask(PartitionRequest request, long revision, ActorRef<PartitionReply> replyTo)
      implements Command, NodeMessage {}

  /** Carries the state of the topic. The partition replies with {@link TopicProtocol.Converged}. */
  public record Converge(TopicState topic) implements Command, NodeMessage {}

  /** Purges all data. Sent by the parent, once the state of the topic calls for it. */
  public record Delete(ActorRef<Done> replyTo) implements Command {}

  /** Completes the current write and stops, because the partition moves or the node stops. */
  public record HandOff(ActorRef<Done> replyTo) implements Command {}

  /**
   * Stops the channels and redirects all further appends, if the partition is idle. The reply is
   * {@link TopicProtocol.PartitionIdle}.
   *
   * @param revision the state of the topic that the partition must have
   * @param unusedMillis for how long no client must have used it
   * @param isQuery whether it only does its due work and replies; a query must come first
   */
  public record Passivate(
      long round,
      long revision,
      long unusedMillis,
      boolean isQuery,
      ActorRef<TopicProtocol.Command> replyTo)
      implements Command, NodeMessage {
    public Passivate withReplyTo(ActorRef<TopicProtocol.Command> other) {
      return new Passivate(round, revision, unusedMillis, isQuery, other);
    }
  }

  /** A client is about to use the partition, which therefore is not idle. */
  public enum KeepAlive implements Command {
    INSTANCE
  }

  /** An ephemeral channel has lost its last consumer. */
  public record ChannelDeserted(ChannelName channel) implements Command {}

  /** An ephemeral channel that was about to be closed has a consumer again. */
  public record ChannelInUse(ChannelName channel) implements Command {}
}
