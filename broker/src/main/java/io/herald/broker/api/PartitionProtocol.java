package io.herald.broker.api;

import static io.herald.broker.stats.Count.*;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.history.ReadReply;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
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
   * @param frames complete frames without ID and timestamp; must not be modified afterward
   * @param count number of messages; 0 only if the metadata has markers
   * @param deferrals the deferred messages by index in this append, starting at 0. They have delays
   *     in milliseconds, from which the partition's node calculates due times with its own clock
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

    /**
     * Whether these messages are dead letters or redriven messages. They may use the reserved disk
     * space, because the originals cannot be deleted until these copies are stored.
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
      return isInternal() && metadata.audience().isPresent();
    }

    /** Whether the topic's size limit does not apply. Markers take none of its room. */
    public boolean ignoresSizeLimit() {
      return isRedriven() || count == 0;
    }

    public boolean isDeadLetter() {
      return isInternal() && !isRedriven();
    }

    /** Approximate memory usage. */
    public int sizeBytes() {
      return frames.length + metadata.headers().sizeBytes() + metadata.marks().sizeBytes();
    }

    /** Replies that nothing was stored, and that the publisher may look up the topic and retry. */
    public void redirect() {
      replyTo.tell(new AppendReply.TopicGone(token));
    }

    /** Replies that the append was not stored. */
    public void reject(String reason) {
      replyTo.tell(new AppendReply.Rejected(token, reason));
    }

    public void failWithUnknownOutcome(String reason) {
      replyTo.tell(new AppendReply.Unconfirmed(token, reason));
    }

    public Append withReplyTo(long otherToken, ActorRef<AppendReply> other) {
      return forwardedBy(forwarder, otherToken, other);
    }

    public Append forwardedBy(Forwarder sender, long otherToken, ActorRef<AppendReply> other) {
      return new Append(
          otherToken, frames, count, bodyBytes, deferrals, metadata, target, sender, other);
    }
  }

  /** The partition that forwards an append to the overflow partition, with its leader epoch. */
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
   * @param revision the version of the topic's state when it sent the request; the partition may
   *     already have a newer one
   */
  public record Ask(PartitionRequest request, long revision, ActorRef<PartitionReply> replyTo)
      implements Command, NodeMessage {}

  /**
   * Carries the topic's complete state, which the partition applies to itself and its channels. The
   * partition replies with {@link TopicProtocol.Converged}.
   */
  public record Converge(TopicState topic) implements Command, NodeMessage {}

  /** Purges all of the partition's data. Sent after the topic has been marked as deleted. */
  public record Delete(ActorRef<Done> replyTo) implements Command {}

  /** Completes the current write and stops, because the partition moves or the node stops. */
  public record HandOff(ActorRef<Done> replyTo) implements Command {}

  /**
   * If the partition is idle, stops its channels and stores no further appends. The reply is {@link
   * TopicProtocol.PartitionIdle}.
   *
   * @param revision the version of the topic's state that the partition must have applied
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

  /**
   * A channel is about to store that it has discarded messages from this offset on. The partition
   * restarts their retention age, and then runs {@code stored}.
   */
  public record KeepDiscarded(long from, Runnable stored) implements Command {}
}
