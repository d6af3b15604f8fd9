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
import java.time.Duration;

/**
 * The actor for a publish without an NSQ connection: either one that has to wait for its topic or
 * partition, or one that the broker makes itself. Drives an {@link AppendSender} as a connection
 * would, and stops once there is an outcome. Has no durable state.
 */
public final class WaitingPublish extends AbstractOnMessageBehavior<Object>
    implements AppendSender.Outcome {
  private enum Tick {
    INSTANCE
  }

  private static final Duration TICK_INTERVAL = Duration.ofMillis(100);

  /** One minute's worth of ticks, which is longer than any caller waits. */
  static final int TICKS_MAX = 600;

  private final TopicDirectory directory;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final TopicsProtocol.Publish publish;
  private final AppendSender sender;
  private int ticks;

  /**
   * Creates the actor.
   *
   * @param topic the topic, which has just been opened
   * @param publisher selects the partition if any is acceptable
   */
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
      sender.failWaiting(Cancellation.error()); // first, so that the append is not resent
    }
    if (message instanceof AppendReply reply) {
      sender.replied(reply);
    } else if (message instanceof ConnectionMessage.TopicOpened opened) {
      sender.opened(opened.topic());
    } else if (message instanceof ConnectionMessage.OpenFailed failed) {
      reject(failed.reason());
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

  /**
   * Schedules a tick if needed, or stops the actor once the publish has an outcome. The actor's
   * single append waits for one event at a time, so at most one tick is ever pending.
   */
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

  /**
   * Starts the publish again after the topic's partitions have changed. This cannot reorder
   * messages, as it could for a connection, because they all share one key and no later appends
   * follow them.
   */
  @Override
  public void remapped() {
    topics.tell(publish);
  }
}
