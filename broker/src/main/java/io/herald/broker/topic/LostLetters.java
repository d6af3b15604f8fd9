package io.herald.broker.topic;

import akka.actor.DeadLetter;
import akka.actor.typed.Behavior;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.channel.Channel;
import io.herald.broker.connection.ConnectionMessage.SubscribeFailed;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.TopicRequest;

/**
 * Answers messages to a topic or channel that has just stopped or has failed to handle them, so
 * that no client waits forever.
 */
public final class LostLetters {
  private LostLetters() {}

  /** Creates the actor; there is one per node. */
  public static Behavior<DeadLetter> create() {
    return Behaviors.setup(
        context -> {
          context
              .getSystem()
              .eventStream()
              .tell(new EventStream.Subscribe<>(DeadLetter.class, context.getSelf()));
          return Behaviors.receiveMessage(
              letter -> {
                lost(letter.message());
                return Behaviors.same();
              });
        });
  }

  /** A publisher is directed to the new topic of that name. */
  private static void lost(Object message) {
    if (message instanceof TopicPartition.Append append) {
      append.turnAway();
    } else {
      String reason = "the topic has just been deleted or moved";
      refuse(message, new BrokerException(Reason.NOT_AVAILABLE, reason));
    }
  }

  /**
   * Answers a message at which an actor of a topic has failed.
   *
   * @return whether the message was a question. Then nothing has changed, and the actor can go on.
   *     Otherwise it must fail, so that the topic starts again from what is stored
   */
  public static boolean failed(Object message) {
    return giveUp(message, "the topic failed at this request; see the log of its node");
  }

  /**
   * Answers a message that a topic's actor has begun to handle and will not finish.
   *
   * @return whether it was a question
   */
  public static boolean giveUp(Object message, String reason) {
    boolean isQuestion = isQuestion(message);
    if (message instanceof TopicPartition.Append append) {
      append.giveUp(reason);
    } else {
      refuse(
          message,
          isQuestion
              ? new BrokerException(Reason.NOT_AVAILABLE, reason)
              : BrokerException.unknown(reason));
    }
    return isQuestion;
  }

  private static boolean isQuestion(Object message) {
    Object asked = message instanceof Topic.Ask ask ? ask.request() : null;
    asked = message instanceof TopicPartition.Ask ask ? ask.request() : asked;
    asked = message instanceof Channel.Ask ask ? ask.task() : asked;
    return asked instanceof TopicRequest request && !request.isChange();
  }

  private static void refuse(Object message, BrokerException reason) {
    if (message instanceof Topic.Asked asked) {
      asked.refuse(reason);
    } else if (message instanceof TopicPartition.Ask ask) {
      ask.replyTo().tell(new PartitionReply.Refused(PartitionReply.TOPIC, reason));
    } else if (message instanceof Channel.Ask ask) {
      ask.asker().refuse(reason);
    } else if (message instanceof TopicPartition.Subscribe subscribe) {
      subscribe.consumer().connection().tell(refusal(subscribe.partition()));
    } else if (message instanceof Topic.Subscribe subscribe) {
      subscribe.consumer().connection().tell(refusal(subscribe.partition()));
    } else if (message instanceof Channel.Subscribe subscribe) {
      subscribe.consumer().connection().tell(refusal(subscribe.partition()));
    }
  }

  private static SubscribeFailed refusal(int partition) {
    return new SubscribeFailed(partition, "to deleted topic/channel");
  }
}
