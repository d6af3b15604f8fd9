package io.herald.broker.api;

import akka.actor.typed.ActorRef;
import io.herald.broker.auth.AuthGrant;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Settlement;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;

/** Messages from the broker's actors to a connection. */
public sealed interface ConnectionMessage {

  sealed interface AppendReply extends ConnectionMessage, NodeMessage {

    /** The token that the sender assigned to the append. */
    long token();

    /** A copy of this reply with another token. Must not be called on {@link AllAppended}. */
    default AppendReply withToken(long other) {
      if (this instanceof Appended appended) {
        return new Appended(other, appended.firstId(), appended.isDuplicate());
      } else if (this instanceof Rejected rejected) {
        return new Rejected(other, rejected.reason());
      } else if (this instanceof Unconfirmed unconfirmed) {
        return new Unconfirmed(other, unconfirmed.reason());
      }
      return new TopicGone(other);
    }

    /**
     * The messages are stored with the configured durability.
     *
     * @param firstId the ID of the first message; see {@link MessageId}
     * @param isDuplicate whether they had already been stored under the same deduplication key
     */
    record Appended(long token, long firstId, boolean isDuplicate) implements AppendReply {}

    /**
     * Several acknowledgments, sent to another node as one message. The proxy on that node forwards
     * each to its publisher.
     */
    record AllAppended(List<Appended> replies) implements AppendReply {
      @Override
      public long token() {
        return replies.get(0).token();
      }
    }

    /** The append was not acknowledged. */
    sealed interface Failed extends AppendReply {
      /** The error to report to the publisher, whichever protocol it uses. */
      BrokerException error();
    }

    /** The messages are not stored, so it is safe to publish them again. */
    record Rejected(long token, String reason) implements Failed {
      @Override
      public BrokerException error() {
        return BrokerException.notStored(reason);
      }
    }

    /** It is unknown whether the messages are stored. */
    record Unconfirmed(long token, String reason) implements Failed {
      @Override
      public BrokerException error() {
        return BrokerException.unknown(reason);
      }
    }

    /** Nothing was stored, because the partition is moving or its topic was deleted. */
    record TopicGone(long token) implements AppendReply {}
  }

  /** All messages except replies to appends. */
  sealed interface Message extends ConnectionMessage {}

  /** Messages from a channel that the connection has subscribed to. */
  sealed interface ChannelMessage extends Message, NodeMessage {}

  record TopicOpened(TopicName topic) implements Message {}

  /** A topic cannot be opened; {@code message} is the text for an NSQ client. */
  record OpenFailed(TopicName topic, BrokerException.Reason reason, String message)
      implements Message {}

  /** Partitions were added to a topic. Its consumers subscribe to the new ones. */
  record TopicExpanded(TopicName topic, TopicSpec spec) implements Message {}

  /**
   * The partition has accepted the subscription. FIN, REQ, TOUCH and RDY go to {@code channel}.
   *
   * @param timeoutMillis the message timeout under the channel's settings; 0 from an older release
   */
  record Subscribed(int partition, ActorRef<ChannelProtocol.Command> channel, long timeoutMillis)
      implements Message, NodeMessage {}

  /**
   * A partition's channel is moving to another node or has failed. The connection must resubscribe,
   * and in-flight messages are redelivered.
   */
  record ChannelMoved(int partition, ActorRef<ChannelProtocol.Command> channel)
      implements ChannelMessage {}

  /**
   * The subscription has failed.
   *
   * @param partition the partition that reports the failure, or {@link #WHOLE}
   * @param isFinal whether retrying is pointless because the channel was deleted
   */
  record SubscribeFailed(int partition, String reason, boolean isFinal)
      implements Message, NodeMessage {
    /** A partition index that stands for the whole channel. */
    public static final int WHOLE = -1;

    /** Creates a failure for a subscription that did not reach any partition. */
    public SubscribeFailed(String reason) {
      this(WHOLE, reason);
    }

    /** Creates a failure that the connection may retry. */
    public SubscribeFailed(int partition, String reason) {
      this(partition, reason, false);
    }
  }

  /** Messages from one partition, as slices of complete frames, in delivery order. */
  record Deliver(int partition, List<FrameSlice> slices) implements ChannelMessage {}

  /** Rejects a FIN, REQ or TOUCH for messages that are not in flight to this client. */
  record SettleFailed(List<Failure> failures) implements ChannelMessage {}

  record Failure(ErrorCode code, String text) {
    private static final String DENIED =
        " failed no permission to publish to the dead-letter topic; requeued instead";

    /**
     * The message is not, or is no longer, in flight to this client.
     *
     * @param kind the {@link Settlement} kind: FINISH, REQUEUE or TOUCH
     * @param messageId negative if the client sent an ID that is not in Herald's format
     */
    public static Failure notInFlight(byte kind, long messageId) {
      String id = messageId < 0 ? "" : MessageId.toString(messageId) + " ";
      String text = id + "failed ID not in flight";
      return switch (kind) {
        case Settlement.FINISH -> new Failure(ErrorCode.E_FIN_FAILED, "FIN " + text);
        case Settlement.REQUEUE, Settlement.POSTPONE, Settlement.RETRY ->
            new Failure(ErrorCode.E_REQ_FAILED, "REQ " + text);
        default -> new Failure(ErrorCode.E_TOUCH_FAILED, "TOUCH " + text);
      };
    }

    /** The channel has reached its limit of deferred messages. The message stays in flight. */
    public static Failure tooManyDeferred(long messageId) {
      String text = "REQ " + MessageId.toString(messageId) + " failed too many deferred messages";
      return new Failure(ErrorCode.E_REQ_FAILED, text);
    }

    /** A REQ has an invalid option. The message stays in flight. */
    public static Failure invalidOption(long messageId, String problem) {
      String id = messageId < 0 ? "" : MessageId.toString(messageId) + " ";
      return new Failure(ErrorCode.E_REQ_FAILED, "REQ " + id + "failed " + problem);
    }

    /** The client is not authorized to dead-letter the message, so it is requeued instead. */
    public static Failure deadLetterDenied(long messageId) {
      return new Failure(ErrorCode.E_REQ_FAILED, "REQ " + MessageId.toString(messageId) + DENIED);
    }

    /** Whether this is a {@link #deadLetterDenied}. */
    public boolean deniesAccess() {
      return text.endsWith(DENIED);
    }
  }

  /**
   * The channel's confirmation that a ready count, sent as {@link Settlement#READY_ANSWERED}, is in
   * effect. All deliveries under the previous ready count arrive before this message. An HTTP
   * consumer also gets it unasked, when its last message in the partition has been settled.
   *
   * @param inFlight the channel's count of this partition's messages in flight to the client
   * @param moreWaits whether messages are waiting because no consumer has capacity. If false,
   *     {@link MoreWaits} is sent as soon as that changes
   */
  record ReadySet(int partition, int inFlight, boolean moreWaits) implements ChannelMessage {}

  /** The partition now has messages waiting because no consumer has capacity. */
  record MoreWaits(int partition) implements ChannelMessage {}

  /**
   * A partition wants to retry messages alone. The connection stops and drains its other
   * partitions, and then replies with {@link Settlement#ALONE}.
   *
   * @param reservation identifies this request; 0 ends the previous one
   */
  record Reserve(int partition, long reservation) implements ChannelMessage {}

  /** The client's administrative command, such as creating a topic, has been applied. */
  enum Administered implements Message {
    INSTANCE
  }

  /** The command that the connection is waiting for has failed on this node. */
  record CommandFailed(BrokerException reason) implements Message {}

  /**
   * The result of an auth query.
   *
   * @param grant empty if no server returned one
   * @param isDenied whether a server rejected the secret
   */
  record AuthAnswered(Optional<AuthGrant> grant, boolean isDenied) implements Message {}

  /** The {@code --auth-file} was reloaded, so the client's permissions must be checked again. */
  enum CallersReloaded implements Message {
    INSTANCE
  }

  /** The channel or topic was deleted: close without a frame, like nsqd. */
  enum Disconnect implements Message, NodeMessage {
    INSTANCE
  }

  /** An administrator is closing the connection; its unsent replies are dropped. */
  enum Terminate implements Message {
    INSTANCE
  }

  /** The node is stopping: send the pending replies, send CLOSE_WAIT to consumers, and close. */
  enum Drain implements Message {
    INSTANCE
  }
}
