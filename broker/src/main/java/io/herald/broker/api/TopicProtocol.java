package io.herald.broker.api;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.request.TopicVersion;
import io.herald.cluster.node.NodeMessage;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.Optional;
import java.util.Set;

/** The messages to and from a topic's actor, which manages the topic's configuration. */
public final class TopicProtocol {
  private TopicProtocol() {}

  public interface Command {}

  /**
   * Sends a request to the topic and its partitions, each of which replies to {@code replyTo}.
   *
   * @param ifVersion the only version of the topic that the request applies to; empty = any
   */
  public record Ask(
      TopicRequest request, ActorRef<PartitionReply> replyTo, Optional<TopicVersion> ifVersion)
      implements Command, NodeMessage {
    public Ask(TopicRequest request, ActorRef<PartitionReply> replyTo) {
      this(request, replyTo, Optional.empty());
    }

    public void reject(BrokerException reason) {
      replyTo.tell(new PartitionReply.Rejected(PartitionReply.TOPIC, reason));
    }
  }

  /** Subscribes a connection to an existing channel in one partition. */
  public record Subscribe(ChannelName channel, int partition, Subscriber consumer)
      implements Command {}

  /**
   * Deletes the topic with all its data, then notifies the nodes that use it. The incarnation keeps
   * a late duplicate of this command from deleting a re-created topic.
   */
  public record Delete(long incarnation) implements Command, NodeMessage {}

  /** A partition is ready for publishes. */
  public record PartitionReady() implements Command {}

  /** A starting partition cannot read its stored data. Repeated until {@link PartitionReady}. */
  public record PartitionUnreadable(String reason) implements Command {}

  /**
   * A partition reports which revision of the topic's state it has applied. A deleted partition
   * reports only after its data has been purged.
   *
   * @param absent the channels that this partition no longer needs, so the topic may drop them.
   *     These are paused ephemeral channels that are not running here, and unused durable channels
   */
  public record Converged(int partition, long incarnation, long revision, Set<ChannelName> absent)
      implements Command, NodeMessage {}

  /**
   * A gateway reports the revision of the latest {@link Attached} notice that it has received.
   *
   * @param revision {@link Long#MAX_VALUE} if the gateway has stopped
   */
  public record GatewayConverged(ActorRef<Notice> gateway, long revision)
      implements Command, NodeMessage {}

  /**
   * Registers a node as a user of the topic. The node then receives {@link Notice}s.
   *
   * @param needsSpace if true, the topic is not created while the disk is full
   */
  public record Attach(boolean create, TopicSpec spec, ActorRef<Notice> user, boolean needsSpace)
      implements Command, NodeMessage {}

  /**
   * Requests the topic's state. It is sent when a partition starts, and while a topic is deleted.
   *
   * @param isForDeletion if true, the state of a deleted topic is still returned until its data has
   *     been purged. A second reply is sent when the purge is complete
   */
  public record Describe(int partition, ActorRef<Description> replyTo, boolean isForDeletion)
      implements Command, NodeMessage {
    public Describe(int partition, ActorRef<Description> replyTo) {
      this(partition, replyTo, false);
    }
  }

  /** Ensures that the topic's partitions are running on some node. */
  public enum Wake implements Command, NodeMessage {
    INSTANCE
  }

  /** Passivates the topic if it has been idle for this long. A reply is sent in either case. */
  public record CheckIdle(long unusedMillis, ActorRef<Done> replyTo)
      implements Command, NodeMessage {}

  /** The reply to {@link PartitionProtocol.Passivate}. */
  public record PartitionIdle(long round, int partition, boolean isIdle)
      implements Command, NodeMessage {}

  /** Stops the actor, because this node no longer leads the topic's shard or is stopping. */
  public enum Leave implements Command {
    INSTANCE
  }

  /** Tells a gateway that a client needs its topic, so that it looks up any missing routes. */
  public enum Demand implements Command {
    /** A publish or request is waiting. */
    WAITING,
    /** Consumers are subscribed, which is less urgent than a waiting request. */
    SUBSCRIBED
  }

  /** Stops a gateway that no client needs, once all its appends have been answered. */
  public enum Release implements Command {
    INSTANCE
  }

  /** Messages to the nodes that use the topic. */
  public sealed interface Notice extends NodeMessage {}

  /**
   * The topic can be used.
   *
   * @param incarnation distinguishes the topic from earlier ones of the same name
   * @param revision orders the notices of one incarnation; see {@link TopicState#revision}
   * @param ordersByKey see {@link OrderingRules#ordersByKey}
   */
  public record Attached(
      long incarnation,
      long revision,
      TopicSpec spec,
      boolean ordersByKey,
      SettingValues settings,
      ActorRef<Command> topic)
      implements Notice {}

  /** The topic is temporarily unavailable. */
  public record Rejected(String reason) implements Notice {}

  /** The topic does not exist, and there is not enough memory or disk space to create it. */
  public record NotCreated(String reason) implements Notice {}

  /** The topic does not exist, or has been deleted. */
  public enum Gone implements Notice {
    INSTANCE
  }

  /** The reply to {@link Describe}. */
  public sealed interface Description extends NodeMessage {}

  /** The topic's state. If it shows a deletion, the requesting partition is being deleted too. */
  public record Described(TopicState topic) implements Description {}

  /** The topic does not exist, or the partition has been removed. */
  public enum NotDescribed implements Description {
    INSTANCE
  }
}
