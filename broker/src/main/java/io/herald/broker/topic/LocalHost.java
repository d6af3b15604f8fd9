package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.partition.TopicOutline;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.topic.Topic.Host;
import io.herald.broker.topic.TopicDirectory.PartitionRef;
import io.herald.persistence.leadership.SoleLeader;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;

/** Runs all partitions of a topic on this node, as children of the topic. */
final class LocalHost implements Host {
  private final ActorContext<Topic.Command> context;
  private final TopicContext shared;
  private final TopicName name;
  private final ActorRef<Topics.Command> topics;
  private final List<PartitionRef> partitions = new ArrayList<>();

  LocalHost(
      ActorContext<Topic.Command> context,
      TopicContext shared,
      TopicName name,
      ActorRef<Topics.Command> topics) {
    this.context = context;
    this.shared = shared;
    this.name = name;
    this.topics = topics;
  }

  @Override
  public boolean isLocal() {
    return true;
  }

  /**
   * Rejects the command, because the topic has failed. A new actor starts when the topic is next
   * used.
   */
  @Override
  public void forward(Topic.Command command) {
    UndeliveredResponder.failed(command);
  }

  /** Starts the partitions. If one fails, the topic stops as well, and its next user reopens it. */
  @Override
  public void startPartitions(TopicState state) {
    for (int index = partitions.size(); index < state.partitions(); index++) {
      ActorRef<TopicPartition.Command> partition =
          context.spawn(
              TopicPartition.create(
                  shared,
                  new PartitionId(name, state.incarnation(), index),
                  TopicOutline.of(state),
                  SoleLeader.INSTANCE,
                  context.getSelf()),
              "partition-" + index,
              DispatcherSelector.sameAsParent());
      if (state.isLive()) {
        context.watch(partition);
      }
      partitions.add(new PartitionRef(index, partition, true));
    }
  }

  @Override
  public void tell(int partition, TopicPartition.Command command) {
    if (command instanceof TopicPartition.Delete) {
      context.unwatch(partitions.get(partition).actor());
    }
    partitions.get(partition).actor().tell(command);
  }

  @Override
  public void opened(TopicState state) {
    shared.listener().topicOpened(name);
    topics.tell(new Topics.Opened(new TopicDirectory.OpenTopic(name, state.spec(), partitions)));
  }

  @Override
  public void refused(String reason) {
    topics.tell(new Topics.OpenRefused(name, reason));
  }

  @Override
  public void notCreated(String reason) {
    topics.tell(new Topics.NotCreated(name, reason));
  }

  @Override
  public void unreadable(String reason) {
    topics.tell(new Topics.Unreadable(name, reason));
  }

  @Override
  public void deserted() {
    topics.tell(new Topics.DeleteTopic(name, context.getSystem().ignoreRef()));
  }

  @Override
  public void closed(TopicState state) {
    shared.listener().topicDeleted(name);
    topics.tell(new Topics.Closed(name));
  }
}
