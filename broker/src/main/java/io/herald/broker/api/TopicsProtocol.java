package io.herald.broker.api;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.TopicRequest;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.function.IntPredicate;

/** The messages to the actor that opens topics for the clients of this node. */
public final class TopicsProtocol {
  private TopicsProtocol() {}

  public interface Command {}

  /** Opens a topic for publishing, and creates it if it is missing and {@code creates} is set. */
  public record Open(TopicName topic, boolean creates, ActorRef<ConnectionMessage.Message> replyTo)
      implements Command {}

  /**
   * Publishes for a caller without an NSQ connection; creates the topic if necessary.
   *
   * @param key messages with the same key go to the same partition; if empty, see {@link
   *     io.herald.broker.Broker#publish}
   * @param partition takes precedence over the key, unless it is {@link PartitionChoice#ANY} or
   *     does not exist
   */
  public record Publish(
      TopicName topic,
      String key,
      int partition,
      FramedMessages layout,
      Cancellation cancellation,
      ActorRef<StatusReply<Published>> replyTo)
      implements Command {}

  /**
   * Subscribes a connection; creates the topic and channel if necessary.
   *
   * @param partition the only partition to consume, or {@link ClientCommand#NO_PARTITION} for all
   * @param reserve reserves the consumer's memory once the number of partitions is known, and
   *     returns false to reject the subscription. Must be thread-safe
   */
  public record Subscribe(
      TopicName topic,
      ChannelName channel,
      int partition,
      Subscriber consumer,
      IntPredicate reserve)
      implements Command {

    public boolean isForAll() {
      return partition == ClientCommand.NO_PARTITION;
    }
  }

  /**
   * Asks for the properties of an existing topic. During a failover, replies with the last known
   * properties if this node still has a gateway for the topic.
   */
  public record FindSpec(TopicName topic, ActorRef<StatusReply<TopicSpec>> replyTo)
      implements Command {}

  /** Opens an existing topic for a caller that polls the {@link TopicDirectory}. */
  public record Prefetch(TopicName topic) implements Command {}

  /** Resubscribes a connection to one partition after its channel in that partition has stopped. */
  public record Resubscribe(
      TopicName topic, ChannelName channel, int partition, Subscriber consumer)
      implements Command {}

  /**
   * Creates a topic unless it exists.
   *
   * @param spec the topic's properties. If they specify an ordered topic, an existing topic must
   *     match them
   * @param isForDeadLetters whether it is a dead-letter topic, which may use the disk reserve
   */
  public record CreateTopic(
      TopicName topic,
      TopicSpec spec,
      boolean isForDeadLetters,
      ActorRef<StatusReply<Done>> replyTo)
      implements Command {
    public CreateTopic(TopicName topic, TopicSpec spec, ActorRef<StatusReply<Done>> replyTo) {
      this(topic, spec, false, replyTo);
    }
  }

  /** Deletes a topic, unless the request is canceled before the topic has responded. */
  public record DeleteTopic(
      TopicName topic, Cancellation cancellation, ActorRef<StatusReply<Done>> replyTo)
      implements Command {}

  /** Sends a request to an existing topic and its partitions. */
  public record Ask(
      TopicName topic,
      TopicRequest request,
      Cancellation cancellation,
      ActorRef<StatusReply<PartitionResults>> replyTo)
      implements Command {
    public Ask(
        TopicName topic, TopicRequest request, ActorRef<StatusReply<PartitionResults>> replyTo) {
      this(topic, request, Cancellation.NONE, replyTo);
    }
  }

  /** Stops this node's use of all topics, and rejects all callers from now on. */
  public record Drain(ActorRef<Done> replyTo) implements Command {}

  /** A report from a topic's gateway. It is ignored if that gateway has since been told to stop. */
  public record FromGateway(TopicName topic, ActorRef<TopicProtocol.Command> gateway, Report report)
      implements Command {}

  /** A gateway's report on the status of its topic. */
  public sealed interface Report {}

  public record Opened(OpenTopic topic) implements Report {}

  /**
   * The topic is temporarily unavailable.
   *
   * @param isDetached whether the gateway no longer learns of the topic's changes
   */
  public record Unavailable(boolean isDetached) implements Report {}

  /** The topic could not be opened, and the gateway keeps trying. */
  public record OpenRejected(String reason) implements Report {}

  /** There is not enough memory or disk space for a new topic. The gateway has stopped. */
  public record NotCreated(String reason) implements Report {}

  /** The topic does not exist, or has been deleted with all its data. The gateway has stopped. */
  public record Closed() implements Report {}
}
