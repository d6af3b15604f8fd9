package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.topic.Topic.Host;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;

/** Runs all partitions of a topic on this node, as children of the topic. */
public final class LocalHost implements Host {
  private final ActorContext<TopicProtocol.Command> context;
  private final TopicContext shared;
  private final TopicName name;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final Runnable passivate;
  private final Map<Integer, PartitionRef> partitions = new TreeMap<>(); // by index

  /**
   * Creates the host of one topic actor.
   *
   * @param passivate announces that the actor is about to stop, so that the next request for the
   *     topic starts a new one
   */
  public LocalHost(
      ActorContext<TopicProtocol.Command> context,
      TopicContext shared,
      TopicName name,
      Runnable passivate) {
    this.context = context;
    this.shared = shared;
    this.name = name;
    this.topics = shared.directory().topics();
    this.passivate = passivate;
  }

  @Override
  public boolean isLocal() {
    return true;
  }

  /** Rejects the command, because the topic has failed or the node is stopping. */
  @Override
  public void forward(TopicProtocol.Command command) {
    UndeliveredResponder.failed(command);
  }

  /** Starts the partitions. If one fails, the topic fails as well and is restarted. */
  @Override
  public void startPartitions(TopicState state) {
    int[] missing =
        IntStream.of(state.spec().indexes())
            .filter(index -> !partitions.containsKey(index))
            .toArray();
    for (int index : missing) { // or the first could load, and be reported as the whole topic
      var unused = shared.stats().startingPartition(name, index);
    }
    for (int index : missing) {
      ActorRef<PartitionProtocol.Command> partition =
          context.spawnAnonymous(
              TopicPartition.create(
                  shared,
                  new PartitionId(name, state.incarnation(), index),
                  state,
                  SoleLeader.INSTANCE,
                  context.getSelf()),
              shared.propsOf(name, index));
      if (state.isLive()) {
        context.watch(partition);
      }
      partitions.put(index, new PartitionRef(index, partition, true));
    }
  }

  @Override
  public void tell(int partition, PartitionProtocol.Command command) {
    if (command instanceof PartitionProtocol.Delete) {
      context.unwatch(partitions.get(partition).actor());
    }
    partitions.get(partition).actor().tell(command);
  }

  @Override
  public void opened(TopicState state) {
    shared.listener().topicOpened(name);
    resume(state);
  }

  /** Leaves out partitions that are being added. */
  private TopicDirectory.OpenTopic open(TopicState state) {
    return new TopicDirectory.OpenTopic(
        name,
        state.spec(),
        OrderingRules.ordersByKey(state),
        state.settings(),
        partitions.values().stream().filter(each -> state.spec().has(each.index())).toList());
  }

  @Override
  public void refused(String reason) {
    topics.tell(new TopicsProtocol.OpenRefused(name, reason));
  }

  @Override
  public void notCreated(String reason) {
    passivate.run();
    topics.tell(new TopicsProtocol.NotCreated(name, reason));
  }

  @Override
  public void unreadable(String reason) {
    topics.tell(new TopicsProtocol.Unreadable(name, reason));
  }

  @Override
  public void deserted() {
    topics.tell(new TopicsProtocol.DeleteTopic(name, context.getSystem().ignoreRef()));
  }

  @Override
  public void closed(TopicState state) {
    passivate.run();
    shared.stats().remove(name);
    shared.heap().release(name);
    shared.listener().topicDeleted(name);
    topics.tell(new TopicsProtocol.Closed(name));
  }

  @Override
  public void hold() {
    topics.tell(new TopicsProtocol.Hold(name, context.getSelf()));
  }

  @Override
  public void resume(TopicState state) {
    topics.tell(new TopicsProtocol.Opened(open(state), context.getSelf()));
  }

  @Override
  public void passivated(int partition) {
    var actor = partitions.remove(partition).actor();
    context.unwatch(actor);
    context.stop(actor);
  }

  @Override
  public void passivated() {
    passivate.run();
    topics.tell(new TopicsProtocol.Passivated(name));
  }
}
