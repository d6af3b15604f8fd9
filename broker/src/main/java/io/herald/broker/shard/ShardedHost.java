package io.herald.broker.shard;

import akka.actor.Address;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.topic.Topic.Host;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.TopicName;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/** Runs the partitions of a topic on any node of the cluster. */
final class ShardedHost implements Host {
  /** A node uses one gateway at a time, but a request of an earlier one can arrive late. */
  private static final int GATEWAYS_PER_NODE = 3;

  private final ActorContext<TopicProtocol.Command> context;
  private final TopicName name;
  private final Shards shards;

  /** The latest gateways of each node that has used the topic. */
  private final Map<Address, Deque<ActorRef<TopicProtocol.Notice>>> users = new HashMap<>();

  private long incarnation;

  ShardedHost(ActorContext<TopicProtocol.Command> context, TopicName name, Shards shards) {
    this.context = context;
    this.name = name;
    this.shards = shards;
  }

  @Override
  public boolean isLocal() {
    return false;
  }

  @Override
  public CompletionStage<TopicState> reconcile(TopicState stored) {
    return shards.reconcile(name, stored);
  }

  /** The first command to a partition starts it. */
  @Override
  public void startPartitions(TopicState state) {
    incarnation = state.incarnation();
  }

  @Override
  public void forward(TopicProtocol.Command command) {
    shards.tell(name, command);
  }

  @Override
  public void tell(int partition, PartitionProtocol.Command command) {
    shards.tell(name, partition, new PartitionEntity.Forward(incarnation, command));
  }

  @Override
  public void attached(ActorRef<TopicProtocol.Notice> user, TopicState state) {
    var ofNode =
        users.computeIfAbsent(user.path().address(), node -> new ArrayDeque<>(GATEWAYS_PER_NODE));
    if (!ofNode.remove(user) && ofNode.size() == GATEWAYS_PER_NODE) {
      ofNode.remove();
    }
    ofNode.add(user);
    if (state.isLive()) {
      user.tell(attachedTo(state));
    }
  }

  @Override
  public void opened(TopicState state) {
    shards.listener().topicDefined(name, state.spec());
    tellUsers(attachedTo(state));
  }

  private void tellUsers(TopicProtocol.Notice notice) {
    users.values().forEach(ofNode -> ofNode.forEach(user -> user.tell(notice)));
  }

  private TopicProtocol.Attached attachedTo(TopicState state) {
    return new TopicProtocol.Attached(
        state.incarnation(),
        state.revision(),
        state.spec(),
        OrderingRules.ordersByKey(state),
        state.config().topic(),
        context.getSelf());
  }

  @Override
  public void refused(String reason) {
    tellUsers(new TopicProtocol.Refused(reason));
  }

  @Override
  public void notCreated(String reason) {
    tellUsers(new TopicProtocol.NotCreated(reason));
  }

  /** Does nothing, because gateways detect that the topic is unresponsive. */
  @Override
  public void unreadable(String reason) {}

  /** Called when an ephemeral topic has lost its last channel. */
  @Override
  public void deserted() {
    context.getSelf().tell(new TopicProtocol.Delete(incarnation));
  }

  @Override
  public void closed(TopicState state) {
    shards.listener().topicAbsent(name);
    shards.passivate(TopicOrPartition.of(name));
    tellUsers(TopicProtocol.Gone.INSTANCE);
  }

  @Override
  public void hold() {
    shards.hold(TopicOrPartition.of(name), TopicProtocol.Held.INSTANCE);
  }

  @Override
  public void resume(TopicState state) {
    shards.resume(TopicOrPartition.of(name));
  }
}
