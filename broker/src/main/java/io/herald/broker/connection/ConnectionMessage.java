package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.auth.AuthGrant;
import io.herald.broker.channel.Channel;
import io.herald.broker.connection.Subscription.Settlement;
import io.herald.broker.request.BrokerException;
import io.herald.broker.wire.FrameSlice;
import io.herald.broker.wire.NodeMessage;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;

/** Messages from the broker's actors to a connection. */
public sealed interface ConnectionMessage {

  sealed interface AppendReply extends ConnectionMessage, NodeMessage {

    /** The number that the sender gave the append. */
    long token();

    /**
     * The messages are stored, as durably as the node is set to.
     *
     * @param firstId of the first message; see {@link MessageId}
     * @param isRepeat whether they had already been stored under the same publish key
     */
    record Appended(long token, long firstId, boolean isRepeat) implements AppendReply {}

    /** There is no OK for the messages. */
    sealed interface Failed extends AppendReply {
      /** The error for the publisher, over every protocol. */
      BrokerException refusal();
    }

    /** The messages are not stored, so it is safe to publish them again. */
    record Rejected(long token, String reason) implements Failed {
      @Override
      public BrokerException refusal() {
        return BrokerException.notStored(reason);
      }
    }

    /** It is unknown whether the messages are stored. */
    record Unconfirmed(long token, String reason) implements Failed {
      @Override
      public BrokerException refusal() {
        return BrokerException.unknown(reason);
      }
    }

    /**
     * The partition accepts no appends: it is moving, or its topic was deleted. Nothing is stored.
     */
    record TopicGone(long token) implements AppendReply {}
  }

  /** Everything but answers to appends. */
  sealed interface Message extends ConnectionMessage {}

  /** Messages from a channel that the connection has subscribed to. */
  sealed interface ChannelMessage extends Message, NodeMessage {}

  record TopicOpened(TopicName topic) implements Message {}

  record OpenFailed(TopicName topic, String reason) implements Message {}

  /** A topic has been given more partitions. Its consumers subscribe to them. */
  record TopicExpanded(TopicName topic, int partitions) implements Message {}

  /** The partition has accepted the subscription; {@code channel} takes settlements. */
  record Subscribed(int partition, ActorRef<Channel.Command> channel)
      implements Message, NodeMessage {}

  /**
   * A partition's channel is moving to another node, or has failed. The connection must subscribe
   * again, and messages in flight are delivered again.
   */
  record ChannelMoved(int partition, ActorRef<Channel.Command> channel) implements ChannelMessage {}

  /**
   * The subscription is refused.
   *
   * @param partition the one that refuses, or {@link #WHOLE}
   * @param isFinal whether there is no point in trying again, because the channel was deleted
   */
  record SubscribeFailed(int partition, String reason, boolean isFinal)
      implements Message, NodeMessage {
    /** In place of a partition: the whole channel. */
    public static final int WHOLE = -1;

    /** Refused before any partition was asked. */
    public SubscribeFailed(String reason) {
      this(WHOLE, reason);
    }

    /** Refused for now. */
    public SubscribeFailed(int partition, String reason) {
      this(partition, reason, false);
    }
  }

  /** Messages of one partition, as slices of complete frames, in the order of delivery. */
  record Deliver(int partition, List<FrameSlice> slices) implements ChannelMessage {}

  /** Refuses a FIN, REQ or TOUCH of messages that the client does not hold. */
  record SettleFailed(List<Failure> failures) implements ChannelMessage {}

  record Failure(ErrorCode code, String text) {

    /**
     * The client does not hold the message, or not any more.
     *
     * @param kind of {@link Settlement}: FINISH, REQUEUE or TOUCH
     * @param messageId negative if the client's id is not one of Herald's
     */
    public static Failure notInFlight(byte kind, long messageId) {
      String id = messageId < 0 ? "" : MessageId.toString(messageId) + " ";
      String text = id + "failed ID not in flight";
      return switch (kind) {
        case Settlement.FINISH -> new Failure(ErrorCode.E_FIN_FAILED, "FIN " + text);
        case Settlement.REQUEUE -> new Failure(ErrorCode.E_REQ_FAILED, "REQ " + text);
        default -> new Failure(ErrorCode.E_TOUCH_FAILED, "TOUCH " + text);
      };
    }

    /** The channel may not defer more messages; the client still holds this one. */
    public static Failure tooManyDeferred(long messageId) {
      String text = "REQ " + MessageId.toString(messageId) + " failed too many deferred messages";
      return new Failure(ErrorCode.E_REQ_FAILED, text);
    }

    /** The client may not make a dead letter of the message, which is requeued instead. */
    public static Failure deadLetterDenied(long messageId) {
      return new Failure(
          ErrorCode.E_REQ_FAILED,
          "REQ "
              + MessageId.toString(messageId)
              + " failed no permission to publish to the dead-letter topic; requeued instead");
    }
  }

  /**
   * Answers {@link Settlement#READY_ANSWERED}: the ready count is in force. Messages that were
   * delivered earlier have been sent earlier.
   *
   * @param inFlight messages of the partition that the client holds, as the channel counts them
   * @param moreWaits whether messages wait because no consumer has room. If not, {@link MoreWaits}
   *     follows as soon as some do
   */
  record ReadySet(int partition, int inFlight, boolean moreWaits) implements ChannelMessage {}

  /** Messages of the partition now wait because no consumer has room. */
  record MoreWaits(int partition) implements ChannelMessage {}

  /** The answer of the auth servers; empty if none gave a valid one. */
  record AuthAnswered(Optional<AuthGrant> grant) implements Message {}

  /** The channel or topic was deleted: close without a frame, like nsqd. */
  enum Disconnect implements Message, NodeMessage {
    INSTANCE
  }

  /** The node is stopping: send the replies that are owed, CLOSE_WAIT to a consumer, and close. */
  enum Drain implements Message {
    INSTANCE
  }
}
