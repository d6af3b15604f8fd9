package io.herald.broker.api;

import static io.herald.broker.stats.Count.*;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.history.ReadReply;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.function.Function;

/** The commands for a partition's actor, which stores published messages. */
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
   * @param deferrals the deferred messages by index in this append, starting at 0. They have delays
   *     in milliseconds, from which the partition's node calculates due times with its own clock
   * @param metadata publisher, deduplication key and audience
   * @param target {@link AppendTarget#DIRECT}, unless the append has a deduplication key and the
   *     topic has an overflow partition
   * @param forwarder the partition that forwards the append to the overflow partition, or {@link
   *     Forwarder#NONE}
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

    /** Creates an append that is stored directly in the partition that receives it. */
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
     * redrive. The originals cannot be deleted until the copies are stored, so the copies may use
     * the disk reserve.
     */
    public boolean isInternal() {
      return metadata.publisher().isEmpty();
    }

    /**
     * Whether the messages are being redriven from a dead-letter topic. Such appends are exempt
     * from the topic's size limit to avoid a deadlock: the topic may be full because it is waiting
     * for room in that dead-letter topic.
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
    public void reject(String reason) {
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
   * Identifies the partition, and its leader epoch, that forwards an append to the overflow
   * partition.
   *
   * @param epoch see {@link LeaderEpoch#epoch}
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
   * @param revision the topic's revision when it sent the request; the request may arrive after
   *     later revisions
   */
  public record Ask(PartitionRequest request, long revision, ActorRef<PartitionReply> replyTo)
      implements Command, NodeMessage {}

  /**
   * Carries the topic's complete state, which the partition applies to itself and its channels. The
   * partition replies with {@link TopicProtocol.Converged}.
   */
  public record Converge(TopicState topic) implements Command, NodeMessage {}

  /**
   * Purges all of the partition's data. The partition's parent actor sends this when the topic's
   * state shows that the partition has been deleted.
   */
  public record Delete(ActorRef<Done> replyTo) implements Command {}

  /** Completes the current write and stops, because the partition moves or the node stops. */
  public record HandOff(ActorRef<Done> replyTo) implements Command {}

  /**
   * Stops the channels and redirects all further appends, if the partition is idle. The reply is
   * {@link TopicProtocol.PartitionIdle}.
   *
   * @param revision the revision of the topic's state that the partition must have applied
   * @param unusedMillis how long the partition must have been unused by clients
   * @param isQuery if true, the partition only does the work that is due and reports whether it is
   *     idle, without stopping; such a query must precede the real command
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
