package io.herald.broker.api;

import akka.actor.DeadLetter;
import akka.actor.typed.Behavior;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.TopicRequest;

/**
 * Replies to messages sent to a topic or channel that has just stopped or has failed to handle
 * them, so that no client waits forever.
 */
public final class UndeliveredResponder {
  private UndeliveredResponder() {}

  public static Behavior<DeadLetter> create() {
    return Behaviors.setup(
        context -> {
          context
              .getSystem()
              .eventStream()
              .tell(new EventStream.Subscribe<>(DeadLetter.class, context.getSelf()));
          return Behaviors.receiveMessage(
              letter -> {
                lost(letter);
                return Behaviors.same();
              });
        });
  }

  /**
   * Replies to an undeliverable message. Appends and subscriptions are returned for a retry,
   * because the partition may only be idle or moving; other requests are rejected.
   */
  private static void lost(DeadLetter letter) {
    Object message = letter.message();
    if (message instanceof PartitionProtocol.Append append) {
      append.redirect();
    } else if (message instanceof PartitionProtocol.Appends batch) {
      batch.appends().forEach(PartitionProtocol.Append::redirect);
    } else if (message instanceof PartitionProtocol.Subscribe subscribe) {
      var moved =
          new ConnectionMessage.ChannelMoved(
              subscribe.partition(), Adapter.toTyped(letter.recipient()));
      subscribe.consumer().connection().tell(moved);
    } else if (message instanceof ChannelProtocol.Check check) {
      check.replyTo().tell(new ChannelProtocol.Checked(0, false));
    } else {
      reject(message, "the topic has just been deleted or moved");
    }
  }

  /** Replies to a request that no actor has seen, and that therefore had no effect. */
  public static void reject(Object message, String reason) {
    fail(message, new BrokerException(Reason.NOT_AVAILABLE, reason));
  }

  /**
   * Replies to a message that caused one of a topic's actors to fail.
   *
   * @return true for a read-only query, after which the actor can continue. After any other message
   *     the actor must fail, so that the topic restarts from its stored state
   */
  public static boolean failed(Object message) {
    return abort(message, "the topic failed while handling this request; see the log of its node");
  }

  /**
   * Replies to a message that a topic's actor started to handle but will not complete.
   *
   * @return whether it was a read-only query
   */
  public static boolean abort(Object message, String reason) {
    boolean isQuery = isQuery(message);
    if (message instanceof PartitionProtocol.Append append) {
      append.failWithUnknownOutcome(reason);
    } else if (message instanceof PartitionProtocol.Appends batch) {
      batch.appends().forEach(append -> append.failWithUnknownOutcome(reason));
    } else {
      fail(
          message,
          isQuery
              ? new BrokerException(Reason.NOT_AVAILABLE, reason)
              : BrokerException.unknown(reason));
    }
    return isQuery;
  }

  private static boolean isQuery(Object message) {
    Object asked = message instanceof TopicProtocol.Ask ask ? ask.request() : null;
    asked = message instanceof PartitionProtocol.Ask ask ? ask.request() : asked;
    asked = message instanceof ChannelProtocol.Ask ask ? ask.task() : asked;
    return asked instanceof TopicRequest request && !request.isChange();
  }

  private static void fail(Object message, BrokerException reason) {
    if (message instanceof TopicProtocol.Ask asked) {
      asked.reject(reason);
    } else if (message instanceof PartitionProtocol.Ask ask) {
      ask.replyTo().tell(new PartitionReply.Rejected(PartitionReply.TOPIC, reason));
    } else if (message instanceof ChannelProtocol.Ask ask) {
      ask.replyTo().reject(reason);
    } else if (message instanceof PartitionProtocol.Subscribe subscribe) {
      subscribe.consumer().connection().tell(rejection(subscribe.partition()));
    } else if (message instanceof TopicProtocol.Subscribe subscribe) {
      subscribe.consumer().connection().tell(rejection(subscribe.partition()));
    } else if (message instanceof ChannelProtocol.Subscribe subscribe) {
      subscribe.consumer().connection().tell(rejection(subscribe.partition()));
    }
  }

  private static SubscribeFailed rejection(int partition) {
    return new SubscribeFailed(partition, "to deleted topic/channel");
  }
}
