package io.herald.broker.topic;

import akka.Done;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicProtocol.Described;
import io.herald.broker.api.TopicProtocol.NotDescribed;
import io.herald.broker.api.TopicsProtocol.DeleteTopic;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.persistence.topic.TopicState;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * Handles one request to delete a topic. It asks the topic for its incarnation, which distinguishes
 * it from a re-created topic of the same name. It then resends the delete command for that
 * incarnation until the topic reports that it is gone. After a timeout, the outcome is unknown.
 */
final class TopicDeletion extends AbstractOnMessageBehavior<Object> {
  private enum Timer {
    ASK_AGAIN,
    TOO_LATE
  }

  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(1);

  private final DeleteTopic request;
  private final Topics.Router router;
  private final TopicDirectory directory;
  private final Consumer<StatusReply<Done>> answer;
  private TopicState target; // null until the topic has responded

  private TopicDeletion(
      ActorContext<Object> context,
      DeleteTopic request,
      Topics.Router router,
      TopicDirectory directory,
      Consumer<StatusReply<Done>> answer) {
    super(context);
    this.request = request;
    this.router = router;
    this.directory = directory;
    this.answer = answer;
    send();
  }

  /** Creates the actor, which calls {@code answer} once and stops. */
  static Behavior<Object> create(
      DeleteTopic request,
      Duration timeout,
      Topics.Router router,
      TopicDirectory directory,
      Consumer<StatusReply<Done>> answer) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> {
                  timers.startSingleTimer(Timer.TOO_LATE, timeout);
                  timers.startTimerWithFixedDelay(Timer.ASK_AGAIN, RETRY_INTERVAL);
                  return new TopicDeletion(context, request, router, directory, answer);
                }));
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message instanceof Described described) {
      return onDescribed(described.topic());
    } else if (message == NotDescribed.INSTANCE) {
      return end(target == null ? StatusReply.error(BrokerException.noTopic()) : StatusReply.ack());
    } else if (message == Timer.ASK_AGAIN) {
      return onAskAgain();
    } else if (message == Timer.TOO_LATE) {
      return fail(
          target == null ? "the topic did not respond" : "the topic is still being deleted");
    }
    throw new AssertionError("unhandled " + message);
  }

  private Behavior<Object> onDescribed(TopicState topic) {
    if (target != null) {
      return topic.incarnation() == target.incarnation() ? this : end(StatusReply.ack());
    } else if (request.cancellation().isCanceled()) { // do not delete a newer topic
      return end(StatusReply.error(Cancellation.error()));
    }
    target = topic;
    send();
    return this;
  }

  private Behavior<Object> onAskAgain() {
    int[] partitions = target == null ? new int[0] : target.spec().indexes();
    var unavailable = directory.unavailableReason(request.topic(), partitions);
    if (unavailable.isPresent()) {
      return fail(unavailable.get());
    }
    send();
    return this;
  }

  private void send() {
    if (target != null) {
      router.tell(request.topic(), new TopicProtocol.Delete(target.incarnation()));
    }
    router.tell(
        request.topic(), new TopicProtocol.Describe(0, getContext().getSelf().narrow(), true));
  }

  private Behavior<Object> fail(String reason) {
    return end(
        StatusReply.error(
            target == null ? directory.notOpen(reason) : BrokerException.unknown(reason)));
  }

  private Behavior<Object> end(StatusReply<Done> outcome) {
    answer.accept(outcome);
    return Behaviors.stopped();
  }
}
