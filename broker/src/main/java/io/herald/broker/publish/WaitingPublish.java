package io.herald.broker.publish;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.cluster.runtime.Timeouts;
import java.time.Duration;

/**
 * Performs one publish that has no NSQ connection, and either has to wait for its partition or
 * comes from the broker itself. Stops once there is an outcome. Has no durable state.
 */
public final class WaitingPublish extends AbstractOnMessageBehavior<Object>
    implements AppendSender.Outcome {
  private enum Tick {
    INSTANCE
  }

  private static final Duration TICK_INTERVAL = Duration.ofMillis(100);

  /** After this many ticks, no caller is waiting anymore. */
  static final int TICKS_MAX = (int) Timeouts.HTTP_REQUEST.dividedBy(TICK_INTERVAL);

  private final TopicDirectory directory;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final TopicsProtocol.Publish publish;
  private final AppendSender sender;
  private int ticks;

  /** Creates the actor; {@code publisher} selects the partition if any is acceptable. */
  public static Behavior<Object> create(
      TopicDirectory directory,
      ActorRef<TopicsProtocol.Command> topics,
      OpenTopic topic,
      TopicsProtocol.Publish publish,
      long publisher) {
    return Behaviors.setup(
        context -> new WaitingPublish(context, directory, topics, publish, publisher).send(topic));
  }

  private WaitingPublish(
      ActorContext<Object> context,
      TopicDirectory directory,
      ActorRef<TopicsProtocol.Command> topics,
      TopicsProtocol.Publish publish,
      long publisher) {
    super(context);
    this.directory = directory;
    this.topics = topics;
    this.publish = publish;
    this.sender = new AppendSender(directory, topics, publisher, context.getSelf().narrow());
  }

  private Behavior<Object> send(OpenTopic topic) {
    FramedMessages messages = publish.layout();
    int index = Publisher.partition(topic, publish.key(), publish.partition(), messages);
    Append append = messages.append(topic, sender.nextToken(), getContext().getSelf().narrow());
    sender.send(
        new AppendSender.Destination(topic.name(), index), topic.spec(), null, append, this);
    return proceed();
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (publish.cancellation().isCanceled()) {
      sender.failWaiting(Cancellation.error()); // before any code below can resend the append
    }
    if (message instanceof AppendReply reply) {
      sender.replied(reply);
    } else if (message instanceof ConnectionMessage.TopicOpened opened) {
      sender.opened(opened.topic());
    } else if (message instanceof ConnectionMessage.OpenFailed failed) {
      reject(failed.message());
    } else if (message instanceof Tick) {
      onTick();
    } else {
      throw new AssertionError("unhandled " + message);
    }
    return proceed();
  }

  private void onTick() {
    if (directory.isDraining() || ++ticks == TICKS_MAX) {
      reject("the partition is not available");
    } else {
      sender.tick();
    }
  }

  private void reject(String reason) {
    sender.openFailed(publish.topic(), directory.notOpen(reason));
  }

  /** Schedules a retry if the partition is not available, or stops once there is an outcome. */
  private Behavior<Object> proceed() {
    if (sender.needsTick()) {
      getContext().scheduleOnce(TICK_INTERVAL, getContext().getSelf(), Tick.INSTANCE);
    }
    return sender.unansweredBytes() == 0 ? Behaviors.stopped() : this;
  }

  @Override
  public void stored(long firstId, boolean isDuplicate) {
    publish.replyTo().tell(StatusReply.success(new Published(firstId, isDuplicate)));
  }

  @Override
  public void failed(BrokerException error) {
    publish.replyTo().tell(StatusReply.error(error));
  }

  /** Publishes again, using the topic's new partitions. A lone publish cannot be reordered. */
  @Override
  public void remapped() {
    topics.tell(publish);
  }
}
