package io.herald.broker.shard;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.Countdown;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.partition.TopicPartition;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.ShardHost;
import io.herald.common.retry.Backoff;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/**
 * Runs one partition on the leader of its shard. It gets the state from the topic, starts the
 * {@link TopicPartition} as its child and reports its location to gateways. Until then, its
 * commands wait in the {@link ShardHost}. Messages do not pass through this actor.
 *
 * <pre>
 * ASKING ──► STARTING ──► LIVE ──► (moved to another node, or passivated)
 *                │          │ the topic's state says that it is deleted
 *                └──────────┴──► PURGING ──► (reports that state, and stops)
 * </pre>
 */
public final class PartitionEntity extends AbstractOnMessageBehavior<PartitionEntity.Command> {

  /** Commands, which may come from any node. */
  public sealed interface Command {}

  /** Replies with {@link TopicGateway.Located} as soon as the partition is ready. */
  public record Locate(long incarnation, ActorRef<TopicGateway.Located> replyTo)
      implements Command, NodeMessage {}

  /** Forwards a command to the partition, or rejects it if the topic has been re-created. */
  public record Forward(long incarnation, PartitionProtocol.Command command)
      implements Command, NodeMessage {}

  /** Asks what the partition knows about its topic, without starting it. */
  record Inspect(long incarnation, ActorRef<Inspected> replyTo)
      implements Command, ShardHost.Urgent {}

  /**
   * The reply to {@link Inspect}.
   *
   * @param topic the latest state that a running partition has received; otherwise {@link
   *     TopicState#NONE}
   * @param revision the topic's revision when it had these channels; 0 if unknown
   */
  record Inspected(boolean exists, TopicState topic, Set<ChannelName> channels, long revision)
      implements NodeMessage {
    /** The reply for a partition that is not running, based on its stored manifest. */
    static Inspected of(ManifestState manifest) {
      return new Inspected(
          manifest.exists(),
          TopicState.NONE,
          Set.copyOf(manifest.channels().keySet()),
          manifest.revision());
    }
  }

  /** Stops the partition so that it can move to another node. */
  enum Leave implements Command {
    INSTANCE
  }

  private record FromPartition(TopicProtocol.Command message) implements Command {}

  private record FromTopic(TopicProtocol.Description description) implements Command {}

  private enum AskAgain implements Command {
    INSTANCE
  }

  /** Signals that passivation can start, because the shard host now buffers all new commands. */
  private record CommandsBuffered(PartitionProtocol.Passivate command) implements Command {}

  private enum OrphanCheck implements Command {
    INSTANCE
  }

  private enum HasLeft implements Command {
    INSTANCE
  }

  private enum IsDeleted implements Command {
    INSTANCE
  }

  private enum Phase {
    /** Waiting for the settings from the topic. */
    ASKING,
    STARTING,
    LIVE,
    PURGING
  }

  private static final Backoff ASK_AGAIN =
      new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(4));

  private final TopicContext shared;
  private final TopicName topic;
  private final int index;
  private final LeaderEpoch leaderEpoch;
  private final Shards shards;
  private final ActorRef<TopicProtocol.Description> descriptions;
  private ActorRef<PartitionProtocol.Command> partition;
  private TopicState described; // null while ASKING
  private Phase phase = Phase.ASKING;
  private ActorRef<TopicProtocol.Command> fromPartition; // null while ASKING
  private boolean hasHeardFromTopic; // reset by each OrphanCheck
  private boolean isPassivating;
  private boolean isPassivated;
  private int retries;

  private PartitionEntity(
      ActorContext<Command> context,
      TopicContext shared,
      TopicName topic,
      int index,
      LeaderEpoch leaderEpoch,
      Shards shards) {
    super(context);
    this.shared = shared;
    this.topic = topic;
    this.index = index;
    this.leaderEpoch = leaderEpoch;
    this.shards = shards;
    this.descriptions = context.messageAdapter(TopicProtocol.Description.class, FromTopic::new);
    describe();
  }

  static Behavior<Command> create(
      TopicContext shared, TopicName topic, int index, LeaderEpoch leaderEpoch, Shards shards) {
    return Behaviors.setup(
        context -> new PartitionEntity(context, shared, topic, index, leaderEpoch, shards));
  }

  /** Fails if the child partition fails, so that the {@link ShardHost} restarts this actor. */
  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal instanceof ChildFailed failed) {
      throw failed.cause() instanceof LeadershipLostException lost
          ? lost
          : new IllegalStateException("the partition failed", failed.cause());
    } else if (signal instanceof Terminated) {
      return Behaviors.stopped();
    } else if (signal == PostStop.instance()) {
      shards.unreadable(key(), Optional.empty());
      if (!isPassivated) {
        shards.left(key());
      }
      if (described != null && topic.isEphemeral()) {
        shared.listener().topicLeft(topic);
      }
    }
    return Behaviors.unhandled();
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof FromTopic from) {
      return onDescription(from.description());
    } else if (command == AskAgain.INSTANCE) {
      if (phase == Phase.ASKING || phase == Phase.STARTING) {
        describe();
      }
    } else if (command instanceof FromPartition from) {
      return onPartition(from.message());
    } else if (command instanceof Inspect inspect) {
      onInspect(inspect);
    } else if (command instanceof CommandsBuffered buffered) {
      partition.tell(buffered.command().withReplyTo(fromPartition));
    } else if (command == OrphanCheck.INSTANCE) {
      onOrphanCheck();
    } else if (command == Leave.INSTANCE) {
      return onLeave();
    } else if (command == HasLeft.INSTANCE) {
      return Behaviors.stopped();
    } else if (command == IsDeleted.INSTANCE) {
      return onPurged();
    } else {
      onReadyCommand(command);
    }
    return this;
  }

  /** Handles the topic's reply to a query for its state. Stops if it was deleted or re-created. */
  private Behavior<Command> onDescription(TopicProtocol.Description description) {
    if (described != null && !described.isLive()) {
      return this; // let the purge complete
    }
    if (!(description instanceof TopicProtocol.Described answer)) {
      shards.tell(
          new ShardHost.Discard(key(), each -> reject(each, "the topic has just been deleted")));
      return stop();
    }
    if (phase == Phase.ASKING) {
      start(answer.topic());
    }
    return answer.topic().incarnation() == described.incarnation() ? this : stop();
  }

  static void reject(NodeMessage command, String reason) {
    UndeliveredResponder.reject(
        command instanceof Forward forward ? forward.command() : command, reason);
  }

  private void onInspect(Inspect inspect) {
    if (described == null || described.incarnation() != inspect.incarnation()) {
      var unused =
          shards
              .readManifest(new PartitionId(topic, inspect.incarnation(), index))
              .thenAccept(manifest -> inspect.replyTo().tell(Inspected.of(manifest)));
    } else {
      inspect
          .replyTo()
          .tell(new Inspected(true, described, described.channels(), described.revision()));
    }
  }

  private TopicOrPartition key() {
    return TopicOrPartition.of(topic, index);
  }

  /**
   * Wakes up the topic's actor if it has sent nothing since the last check. Only that actor can
   * stop an idle partition, so the partition would otherwise run forever.
   */
  private void onOrphanCheck() {
    if (!hasHeardFromTopic && phase == Phase.LIVE && !topic.isEphemeral()) {
      shards.tell(
          topic,
          new TopicProtocol.CheckIdle(
              IdleTimeout.of(getContext().getSystem()).toMillis(),
              getContext().getSystem().ignoreRef()));
    }
    hasHeardFromTopic = false;
    checkOrphanLater();
  }

  private void checkOrphanLater() {
    getContext()
        .scheduleOnce(
            IdleTimeout.of(getContext().getSystem()).multipliedBy(2),
            getContext().getSelf(),
            OrphanCheck.INSTANCE);
  }

  /** Stops this actor, and makes the shard host buffer later commands until it starts again. */
  private Behavior<Command> stop() {
    shards.tell(new ShardHost.Suspend(key(), HasLeft.INSTANCE));
    return Behaviors.stopped();
  }

  private void describe() {
    shards.tell(topic, new TopicProtocol.Describe(index, descriptions));
    getContext()
        .scheduleOnce(ASK_AGAIN.delay(retries++), getContext().getSelf(), AskAgain.INSTANCE);
  }

  private void start(TopicState answer) {
    phase = Phase.STARTING;
    described = answer;

    checkOrphanLater();
    fromPartition = getContext().messageAdapter(TopicProtocol.Command.class, FromPartition::new);
    partition =
        getContext()
            .spawn(
                LeadershipLostException.expectedBy(
                    TopicPartition.create(
                        shared,
                        new PartitionId(topic, described.incarnation(), index),
                        described,
                        leaderEpoch,
                        fromPartition)),
                "partition",
                DispatcherSelector.sameAsParent());
    getContext().watch(partition);
  }

  private Behavior<Command> onPartition(TopicProtocol.Command message) {
    if (message instanceof TopicProtocol.PartitionUnreadable failed) {
      shards.unreadable(key(), Optional.of(failed.reason()));
    } else if (message instanceof TopicProtocol.PartitionIdle reply) {
      isPassivated = reply.isIdle() && phase == Phase.LIVE;
      if (isPassivated) {
        return Behaviors.stopped();
      }
      isPassivating = false;
      shards.tell(new ShardHost.Resume(key()));
    } else if (message instanceof TopicProtocol.PartitionReady) {
      onReady();
    } else if (described.isLive()) { // for a deleted topic, onPurged() reports instead
      shards.tell(topic, message);
    }
    return this;
  }

  private void onReady() {
    shards.unreadable(key(), Optional.empty());
    if (described.isLive()) {
      phase = Phase.LIVE;
      shared.listener().topicOpened(topic);
    } else {
      purge();
    }
    shards.tell(new ShardHost.Resume(key()));
  }

  private void purge() {
    phase = Phase.PURGING;
    partition.tell(new PartitionProtocol.Delete(whenDone(IsDeleted.INSTANCE)));
  }

  private Behavior<Command> onPurged() {
    Behavior<Command> stopped = stop(); // suspend commands before a re-creation is possible
    shared.activity().forget(key());
    shared.stats().removePartition(topic, index, channel -> {});
    shared.heap().release(topic);
    shared.listener().topicDeleted(topic);
    shards.tell(
        topic,
        new TopicProtocol.Converged(
            index, described.incarnation(), described.revision(), Set.of()));
    return stopped;
  }

  private void onReadyCommand(Command command) {
    if (command instanceof Locate locate) {
      if (isCurrent(locate.incarnation()) && phase == Phase.LIVE) {
        partition.tell(PartitionProtocol.KeepAlive.INSTANCE);
        locate.replyTo().tell(new TopicGateway.Located(index, partition));
      }
    } else if (command instanceof Forward forward) {
      forward(forward.command(), isCurrent(forward.incarnation()));
    } else {
      throw new AssertionError("unhandled " + command);
    }
  }

  /**
   * Whether a command is for this partition's incarnation of the topic. If not, asks the topic for
   * its current incarnation. Comparing the two numbers cannot show which is newer, because they
   * come from the clocks of different nodes.
   */
  private boolean isCurrent(long incarnation) {
    if (incarnation != described.incarnation()) {
      shards.tell(topic, new TopicProtocol.Describe(index, descriptions));
    }
    return incarnation == described.incarnation();
  }

  private void forward(PartitionProtocol.Command command, boolean isCurrent) {
    if (!isCurrent) {
      UndeliveredResponder.reject(command, "the topic has just been re-created");
    } else if (command instanceof PartitionProtocol.Passivate passivate && !passivate.isQuery()) {
      if (!isPassivating) {
        isPassivating = true;
        shards.tell(new ShardHost.Suspend(key(), new CommandsBuffered(passivate)));
      }
    } else {
      hasHeardFromTopic = true;
      if (command instanceof PartitionProtocol.Converge next && phase == Phase.LIVE) {
        converge(next);
      } else {
        partition.tell(command);
      }
    }
  }

  private void converge(PartitionProtocol.Converge next) {
    if (next.topic().revision() > described.revision() || !next.topic().isLive()) {
      described = next.topic();
    }
    if (described.isLive()) {
      partition.tell(next);
    } else {
      purge();
    }
  }

  /** An address that turns the partition's {@code Done} into this command. */
  private ActorRef<Done> whenDone(Command command) {
    ActorRef<Command> self = getContext().getSelf();
    return getContext().spawnAnonymous(Countdown.one(done -> self.tell(command)));
  }

  private Behavior<Command> onLeave() {
    if (phase == Phase.ASKING || phase == Phase.STARTING) {
      return Behaviors.stopped();
    }
    partition.tell(new PartitionProtocol.HandOff(whenDone(HasLeft.INSTANCE)));
    return this;
  }
}
