package io.herald.broker.cluster;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.StashBuffer;
import io.herald.broker.connection.ConnectionMessage.SubscribeFailed;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.stats.LogLimit;
import io.herald.broker.topic.Topic;
import io.herald.broker.topic.TopicDirectory.OpenTopic;
import io.herald.broker.topic.TopicDirectory.PartitionRef;
import io.herald.broker.topic.Topics;
import io.herald.broker.wire.NodeMessage;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Represents a topic on one node of a cluster with a shared store. It locates the topic's
 * partitions and follows them when they move. {@link Topics}, its parent, uses it like the topic
 * itself; administrative commands are forwarded to the topic.
 *
 * <p>Publishers avoid partitions on unresponsive nodes unless there is no alternative. If the topic
 * itself does not respond because its node has just died, this actor queries all nodes for the
 * topic's partitions and starts with the ones it finds.
 *
 * <pre>
 * ATTACHING ──► SHUT ──► OPEN ──► (deleted)
 *                ▲         │ all partitions lost
 *                └─────────┘
 * </pre>
 */
final class TopicGateway extends AbstractOnMessageBehavior<Object> {

  /** The location of a ready partition; the reply to {@link PartitionEntity.Locate}. */
  record Located(int index, ActorRef<TopicPartition.Command> partition) implements NodeMessage {}

  /**
   * A partition that is running on some node; the reply to {@link TopicSharding.WhatRuns}.
   *
   * @param spec the partition's view of the topic's settings
   */
  record Hosted(long incarnation, TopicSpec spec, Located partition) implements NodeMessage {}

  private record TopicEnded(ActorRef<Topic.Command> topic) {}

  private record PartitionEnded(int index, PartitionRef partition) {}

  /** Locates a partition again after it has stopped. */
  private record LocateAgain(int index, Duration after) {}

  private enum Check {
    INSTANCE
  }

  private enum Phase {
    /** The topic has not responded yet. */
    ATTACHING,
    /** No partition is reachable. */
    SHUT,
    /** At least one partition is reachable. */
    OPEN
  }

  /** Retry interval for pending requests, which can be lost while an actor moves. */
  private static final Duration CHECK = Duration.ofSeconds(1);

  private static final Duration FIRST_RETRY = Duration.ofMillis(40);

  /**
   * Number of checks after which waiting clients are rejected. This outlasts a failover but is
   * shorter than the HTTP request timeout, so that HTTP callers receive the reason.
   */
  private static final int SHUT_CHECKS_MAX = 25;

  /** The limit while the store is unavailable to this node, in which case no topic can start. */
  private static final int SHUT_CHECKS_MAX_WITHOUT_STORE = 3;

  /** Number of checks after which the node logs that clients are waiting. */
  private static final int SHUT_CHECKS_QUIET = 10;

  /**
   * Rate-limits the log, because thousands of topics may be waiting at the same time after a
   * restart.
   */
  private static final LogLimit SHUT_LOG = new LogLimit(Duration.ofSeconds(10));

  /** Maximum number of commands waiting for the topic. Any more are rejected. */
  private static final int STASH_MAX = 10_000;

  private final TopicName name;
  private final TopicSharding sharding;
  private final ActorRef<Topics.Command> topics;
  private final TopicSpec newSpec;
  private final StashBuffer<Object> early;
  private final Set<Topic.Subscribe> unlocated = new LinkedHashSet<>();
  private Phase phase = Phase.ATTACHING;
  private boolean mayCreate; // if false, a missing topic is treated as deleted
  private boolean isDeleting;
  private boolean isChecking;
  private int shutChecks;
  private long incarnation;
  private ActorRef<Topic.Command> topic; // null while no topic actor is watched
  private TopicSpec spec = TopicSpec.UNSPECIFIED;
  private PartitionRef[] partitions = new PartitionRef[0]; // null if not located
  private final Set<ActorRef<TopicPartition.Command>> silent =
      new HashSet<>(); // unresponsive partitions

  private TopicGateway(
      ActorContext<Object> context,
      StashBuffer<Object> early,
      TopicName name,
      boolean mayCreate,
      TopicSpec newSpec,
      TopicSharding sharding,
      ActorRef<Topics.Command> topics) {
    super(context);
    context.setLoggerName(TopicGateway.class);
    this.early = early;
    this.name = name;
    this.mayCreate = mayCreate;
    this.newSpec = newSpec;
    this.sharding = sharding;
    this.topics = topics;
    check();
  }

  static Behavior<Topic.Command> create(
      TopicName name,
      boolean mayCreate,
      TopicSpec newSpec,
      TopicSharding sharding,
      ActorRef<Topics.Command> topics) {
    return Behaviors.<Object>setup(
            context ->
                Behaviors.withStash(
                    STASH_MAX,
                    early ->
                        new TopicGateway(
                            context, early, name, mayCreate, newSpec, sharding, topics)))
        .narrow();
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message instanceof Topic.Attached attached) {
      return onAttached(attached);
    } else if (message instanceof Topic.Refused refused) {
      mayCreate = false; // the client that wanted to create it was rejected
      topics.tell(new Topics.OpenRefused(name, refused.reason()));
    } else if (message instanceof Topic.NotCreated refused) {
      topics.tell(new Topics.NotCreated(name, refused.reason()));
      return Behaviors.stopped();
    } else if (message == Topic.Gone.INSTANCE) {
      return closed();
    } else if (message instanceof Located located) {
      onLocated(located);
    } else if (message instanceof Hosted hosted) {
      return onHosted(hosted);
    } else if (message instanceof TopicEnded ended) {
      if (ended.topic().equals(topic)) {
        topic = null;
        attach();
        scheduleCheck();
      }
    } else if (message instanceof PartitionEnded ended) {
      onPartitionEnded(ended);
    } else if (message instanceof RemotePartition.Silence silence) {
      onSilence(silence);
    } else if (message instanceof LocateAgain again) {
      locateSoon(again.index(), again.after().multipliedBy(2));
    } else if (message == Check.INSTANCE) {
      isChecking = false;
      check();
      if (phase != Phase.OPEN) {
        sharding.askAllNodes(name, getContext().getSelf().narrow());
      }
    } else if (message instanceof Topic.Command command) {
      return onCommand(command);
    } else {
      throw new AssertionError("unhandled " + message);
    }
    return this;
  }

  private Behavior<Object> closed() {
    topics.tell(new Topics.Closed(name));
    return Behaviors.stopped();
  }

  /** Rejects the waiting commands. */
  @Override
  public Behavior<Object> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      for (Topic.Subscribe each : unlocated) {
        each.consumer()
            .connection()
            .tell(new SubscribeFailed(each.partition(), "to deleted topic/channel", true));
      }
      early.forEach(
          command -> {
            if (command instanceof Topic.Asked asked) {
              asked.refuse(BrokerException.noTopic());
            }
          });
    }
    return Behaviors.unhandled();
  }

  /** Retries pending requests. */
  private void check() {
    if (topic == null) {
      attach();
    } else {
      locate();
      if (isDeleting) {
        topic.tell(new Topic.Delete());
      }
    }
    shutChecks = phase == Phase.OPEN ? 0 : shutChecks + 1;
    if (shutChecks == SHUT_CHECKS_QUIET) {
      logShut();
    }
    if (shutChecks >= SHUT_CHECKS_MAX) {
      shutChecks = 0;
      topics.tell(new Topics.OpenRefused(name, "no partition of the topic is reachable"));
    } else if (shutChecks >= SHUT_CHECKS_MAX_WITHOUT_STORE) {
      sharding
          .storeTrouble()
          .ifPresent(reason -> topics.tell(new Topics.OpenRefused(name, reason)));
    }
    if (topic == null || isDeleting || Arrays.asList(partitions).contains(null)) {
      scheduleCheck();
    }
  }

  private void logShut() {
    String ending = SHUT_LOG.suffix(System.nanoTime());
    if (ending != null) {
      getContext()
          .getLog()
          .warn(
              "topic {}: {} for {} s; its clients wait while this node retries{}",
              name,
              phase == Phase.ATTACHING
                  ? "no response from the topic"
                  : "no response from its partitions",
              CHECK.multipliedBy(SHUT_CHECKS_QUIET).toSeconds(),
              ending);
    }
  }

  private void scheduleCheck() {
    if (!isChecking) {
      isChecking = true;
      getContext().scheduleOnce(CHECK, getContext().getSelf(), Check.INSTANCE);
    }
  }

  private void attach() {
    sharding.tell(name, new Topic.Attach(mayCreate, newSpec, getContext().getSelf().narrow()));
  }

  private void locate() {
    for (int index = 0; index < partitions.length; index++) {
      if (partitions[index] == null) {
        locate(index);
      }
    }
  }

  private void locate(int index) {
    sharding.tell(name, index, new PartitionEntity.Locate(getContext().getSelf().narrow()));
  }

  private Behavior<Object> onAttached(Topic.Attached attached) {
    if (phase != Phase.ATTACHING && attached.incarnation() != incarnation) {
      return closed(); // it was deleted and re-created
    }
    incarnation = attached.incarnation();
    mayCreate = false; // it exists now
    if (!attached.topic().equals(topic)) {
      topic = attached.topic();
      getContext().watchWith(topic, new TopicEnded(topic));
    }
    return begin(attached.spec());
  }

  /** Uses a partition's description of the topic if the topic itself does not respond. */
  private Behavior<Object> onHosted(Hosted hosted) {
    if (phase == Phase.ATTACHING) {
      incarnation = hosted.incarnation();
    }
    if (hosted.incarnation() != incarnation) {
      return this;
    }
    getContext().getSelf().tell(hosted.partition());
    return begin(hosted.spec());
  }

  private Behavior<Object> begin(TopicSpec known) {
    if (known.partitions() > partitions.length) { // otherwise it is stale
      spec = known;
      partitions = Arrays.copyOf(partitions, spec.partitions());
    }
    locate();
    scheduleCheck();
    if (phase != Phase.ATTACHING) {
      return this;
    }
    phase = Phase.SHUT;
    return early.unstashAll(this);
  }

  private void onLocated(Located located) {
    int index = located.index();
    if (index >= partitions.length || partitions[index] != null) {
      return;
    }
    ActorRef<TopicPartition.Command> actor = located.partition();
    partitions[index] = reference(index, actor);
    getContext().watchWith(actor, new PartitionEnded(index, partitions[index]));
    publish();
    for (Topic.Subscribe waiting : List.copyOf(unlocated)) {
      if (waiting.partition() == index) {
        unlocated.remove(waiting);
        subscribe(waiting);
      }
    }
  }

  private PartitionRef reference(int index, ActorRef<TopicPartition.Command> actor) {
    if (sharding.isLocal(actor)) {
      return new PartitionRef(index, actor, true);
    }
    ActorRef<TopicPartition.Command> standIn =
        getContext()
            .spawnAnonymous(
                RemotePartition.create(
                    index, actor, sharding.calls(), getContext().getSelf().narrow()),
                DispatcherSelector.sameAsParent());
    return new PartitionRef(index, standIn, false);
  }

  private void onPartitionEnded(PartitionEnded ended) {
    if (ended.partition().equals(partitions[ended.index()])) {
      partitions[ended.index()] = null;
      silent.remove(ended.partition().actor());
      publish();
      locateSoon(ended.index(), FIRST_RETRY);
      scheduleCheck();
    }
  }

  /**
   * Retries quickly, because requests are lost until sharding detects that the partition has
   * stopped.
   */
  private void locateSoon(int index, Duration retry) {
    if (partitions[index] == null) {
      locate(index);
      if (retry.compareTo(CHECK.dividedBy(2)) < 0) {
        getContext().scheduleOnce(retry, getContext().getSelf(), new LocateAgain(index, retry));
      }
    }
  }

  private void onSilence(RemotePartition.Silence silence) {
    boolean isOurs =
        Arrays.stream(partitions)
            .anyMatch(each -> each != null && each.actor().equals(silence.standIn()));
    if (isOurs) {
      if (silence.isSilent()) {
        silent.add(silence.standIn());
      } else {
        silent.remove(silence.standIn());
      }
      publish();
    }
  }

  /** Notifies the topic's users of which partitions are reachable. */
  private void publish() {
    List<PartitionRef> known = Arrays.stream(partitions).filter(Objects::nonNull).toList();
    List<PartitionRef> usable =
        known.stream().filter(each -> !silent.contains(each.actor())).toList();
    if (!known.isEmpty()) {
      phase = Phase.OPEN;
      topics.tell(new Topics.Opened(new OpenTopic(name, spec, usable.isEmpty() ? known : usable)));
    } else if (phase == Phase.OPEN) {
      phase = Phase.SHUT;
      topics.tell(new Topics.Unavailable(name));
    }
  }

  private Behavior<Object> onCommand(Topic.Command command) {
    if (command instanceof Topic.Drain drain) {
      drain.replyTo().tell(Done.getInstance()); // this node no longer uses the topic
      return Behaviors.stopped();
    }
    if (command instanceof Topic.Delete) {
      isDeleting = true;
      scheduleCheck();
    }
    if (phase == Phase.ATTACHING) {
      stash(command);
    } else if (command instanceof Topic.Subscribe subscribe) {
      subscribe(subscribe);
    } else {
      sharding.tell(name, command);
    }
    return this;
  }

  private void stash(Topic.Command command) {
    if (!early.isFull()) {
      early.stash(command);
    } else if (command instanceof Topic.Asked asked) {
      asked.refuse(
          new BrokerException(Reason.NOT_AVAILABLE, "topic " + name + " has not responded yet"));
    }
  }

  /** Subscribes a connection now, or as soon as the partition is located. */
  private void subscribe(Topic.Subscribe subscribe) {
    int index = subscribe.partition();
    if (index >= partitions.length || partitions[index] == null) {
      unlocated.add(subscribe);
    } else {
      partitions[index]
          .actor()
          .tell(new TopicPartition.Subscribe(subscribe.channel(), index, subscribe.consumer()));
    }
  }
}
