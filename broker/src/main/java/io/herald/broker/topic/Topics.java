package io.herald.broker.topic;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.OpenFailed;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.TopicOpened;
import io.herald.broker.api.Countdown;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicProtocol.Demand;
import io.herald.broker.api.TopicsProtocol.Ask;
import io.herald.broker.api.TopicsProtocol.CheckIdle;
import io.herald.broker.api.TopicsProtocol.Closed;
import io.herald.broker.api.TopicsProtocol.Command;
import io.herald.broker.api.TopicsProtocol.CreateTopic;
import io.herald.broker.api.TopicsProtocol.DeleteTopic;
import io.herald.broker.api.TopicsProtocol.Detached;
import io.herald.broker.api.TopicsProtocol.Drain;
import io.herald.broker.api.TopicsProtocol.Failed;
import io.herald.broker.api.TopicsProtocol.FindSpec;
import io.herald.broker.api.TopicsProtocol.FromGateway;
import io.herald.broker.api.TopicsProtocol.Hold;
import io.herald.broker.api.TopicsProtocol.Load;
import io.herald.broker.api.TopicsProtocol.NotCreated;
import io.herald.broker.api.TopicsProtocol.Open;
import io.herald.broker.api.TopicsProtocol.OpenRefused;
import io.herald.broker.api.TopicsProtocol.Opened;
import io.herald.broker.api.TopicsProtocol.Passivated;
import io.herald.broker.api.TopicsProtocol.Prefetch;
import io.herald.broker.api.TopicsProtocol.Publish;
import io.herald.broker.api.TopicsProtocol.Resubscribe;
import io.herald.broker.api.TopicsProtocol.Stored;
import io.herald.broker.api.TopicsProtocol.Subscribe;
import io.herald.broker.api.TopicsProtocol.Unavailable;
import io.herald.broker.api.TopicsProtocol.Unreadable;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.publish.WaitingPublish;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionRequest.AwaitChannels;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.request.ReplyCollector.Retry;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.retry.LogLimit;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Requests topics from a {@link Router} when they are first used on this node. While a topic is
 * being deleted, commands for its name wait until the name is available again. Publishes to an open
 * topic do not pass through this actor; see {@link TopicDirectory}.
 *
 * <p>With a shared store, a topic has a gateway only while this node uses it. One without waiting
 * callers and consumers is released when it loses its topic, or after half of the idle timeout.
 */
public final class Topics extends AbstractOnMessageBehavior<Command> {

  private record AskAgain(TopicName topic, TopicRequest request, ActorRef<PartitionReply> replyTo)
      implements Command {}

  /** The result of creating a subscriber's channel; {@code failure} is null on success. */
  private record ChannelOpened(Subscribe subscribe, int attemptsLeft, Throwable failure)
      implements Command {}

  private record OpenChannelAgain(ChannelOpened failed) implements Command {}

  private record GatewayEnded(TopicName topic, ActorRef<TopicProtocol.Command> actor)
      implements Command {}

  private record ConsumerLeft(ActorRef<ConnectionMessage> connection) implements Command {}

  private record RequestEnded(ActorRef<PartitionReply> collector) implements Command {}

  private record SentRequest(TopicName topic, TopicSpec spec, TopicProtocol.Ask ask) {}

  private enum Tick implements Command {
    INSTANCE
  }

  /** Connects this node to topics, which are started and stopped by the leader of their shard. */
  @FunctionalInterface
  public interface Router {
    /**
     * Requests a topic, and notifies {@code topics} when it is available.
     *
     * @param mayCreate whether the topic is created if it does not exist
     * @param newSpec its properties in that case
     * @param needsSpace whether a full disk prevents that
     * @return the gateway that represents the topic on this node, which the caller must spawn;
     *     empty if the request is rejected, and with the embedded store, which needs none
     */
    Optional<Behavior<TopicProtocol.Command>> open(
        TopicName name,
        boolean mayCreate,
        TopicSpec newSpec,
        boolean needsSpace,
        ActorRef<Command> topics);

    /** Why this node cannot use the store; empty if it can. */
    default Optional<String> storeTrouble() {
      return Optional.empty();
    }
  }

  /** Timeout for replies from partitions, which may be moving. Callers wait a little longer. */
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(20);

  /**
   * Timeout for changes with the embedded store. Messages are not lost within a node, so only the
   * disk can be slow.
   */
  private static final Duration DISK_TIMEOUT = Duration.ofSeconds(50);

  /** Retry interval for requests; longer than partitions usually need to reply. */
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(3);

  /** Timeout for creating a subscriber's channel, and the number of attempts. */
  private static final Duration CHANNEL_TIMEOUT = Duration.ofSeconds(5);

  /** The timeout if the partitions already have the channel and therefore do not need the topic. */
  private static final Duration KNOWN_CHANNEL_TIMEOUT = Duration.ofSeconds(1);

  private static final String EXITING = "exiting";
  private static final String FAILED = "the topic has failed; see the log of this node";

  private static final int CHANNEL_ATTEMPTS = 6;
  private static final Duration CHANNEL_FAST_RETRY_DELAY = Duration.ofMillis(100);
  private static final Duration CHANNEL_RETRY_DELAY = Duration.ofSeconds(1);

  /** The interval at which all gateways are checked. */
  private static final Duration TICK = Duration.ofSeconds(1);

  /**
   * Ticks after which waiting clients are rejected. This outlasts a failover but is shorter than
   * the HTTP request timeout, so that HTTP callers receive the reason.
   */
  private static final int WAITING_TICKS_MAX = 25;

  /** The limit while the store is unavailable to this node, in which case no topic can start. */
  private static final int SHUT_TICKS_MAX_WITHOUT_STORE = 3;

  /** Ticks after which the node logs that clients are waiting. */
  private static final int WAITING_TICKS_QUIET = 10;

  private final TopicContext shared;
  private final Router router;
  private final boolean isShared; // the topics can run on any node
  private final int defaultPartitions;
  private final Map<TopicName, TopicEntry> entries = new HashMap<>();
  private final Consumer<ConnectionMessage> connections;

  /** Topics of the embedded store that exist even without an entry, because they are idle. */
  private final Set<TopicName> stored = new HashSet<>();

  /** The number of publishes without an NSQ connection. */
  private long publishes;

  /** The connections that keep a gateway, because they have subscribed through it. */
  private final Map<ActorRef<ConnectionMessage>, TopicEntry> consumers = new HashMap<>();

  /** The requests that wait for their topic. Their retries are dropped. */
  private final Set<TopicProtocol.Ask> waitingRequests = new HashSet<>();

  /** With a shared store, the unanswered requests that may have reached their topic. */
  private final Map<ActorRef<PartitionReply>, SentRequest> sentRequests = new HashMap<>();

  private final LogLimit waitingLog = new LogLimit(Duration.ofSeconds(10));
  private boolean isTicking;
  private boolean isDraining;

  private Topics(
      ActorContext<Command> context,
      TopicContext shared,
      Router router,
      boolean isShared,
      int defaultPartitions,
      Consumer<ConnectionMessage> connections) {
    super(context);
    context.setLoggerName(Topics.class);
    this.shared = shared;
    this.router = router;
    this.isShared = isShared;
    this.defaultPartitions = defaultPartitions;
    this.connections = connections;
  }

  /**
   * Creates the actor.
   *
   * @param isShared whether the topics can run on any node
   * @param defaultPartitions number of partitions if the creator of a topic does not specify one
   * @param connections sends a message to every connection of the node
   */
  public static Behavior<Command> create(
      TopicContext shared,
      Router router,
      boolean isShared,
      int defaultPartitions,
      Consumer<ConnectionMessage> connections) {
    return Behaviors.setup(
        context -> new Topics(context, shared, router, isShared, defaultPartitions, connections));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Open open) {
      onOpen(open);
    } else if (command instanceof Subscribe subscribe) {
      subscribe(subscribe, CHANNEL_ATTEMPTS);
    } else if (command instanceof Resubscribe again) {
      onResubscribe(again);
    } else if (command instanceof Publish publish) {
      onPublish(publish);
    } else if (command instanceof Opened opened) {
      onOpened(opened.topic(), opened.actor());
    } else if (command instanceof Unavailable unavailable) {
      onUnavailable(unavailable.topic());
    } else if (command instanceof OpenRefused refused) {
      ifKnown(refused.topic(), entry -> entry.refuse(refused.reason()));
    } else if (command instanceof NotCreated refused) {
      shared.heap().release(refused.topic());
      Optional.ofNullable(entries.remove(refused.topic()))
          .ifPresent(entry -> entry.failed(refused.reason()));
    } else if (command instanceof Unreadable unreadable) {
      onUnreadable(unreadable);
    } else if (command instanceof Closed closed) {
      onClosed(closed.topic());
    } else if (command instanceof Failed failed) {
      onFailed(failed.topic());
    } else if (command instanceof Drain drain) {
      onDrain(drain);
    } else {
      onRouting(command);
    }
    return this;
  }

  private void onRouting(Command command) {
    if (command instanceof FromGateway from) {
      TopicEntry entry = entries.get(from.topic());
      if (entry != null && entry.isRunBy(from.gateway())) {
        onMessage(from.event());
      }
    } else if (command instanceof Detached detached) {
      onDetached(detached.topic());
    } else if (command instanceof Prefetch prefetch) {
      onPrefetch(prefetch.topic());
    } else if (command instanceof ConsumerLeft left) {
      consumers.remove(left.connection()).addConsumers(-1);
    } else if (command instanceof RequestEnded ended) {
      sentRequests.remove(ended.collector());
    } else if (command instanceof GatewayEnded ended) {
      onGatewayEnded(ended);
    } else if (command == Tick.INSTANCE) {
      onTick();
    } else {
      onAdministration(command);
    }
  }

  private void onAdministration(Command command) {
    if (command instanceof CreateTopic create) {
      onCreate(create);
    } else if (command instanceof DeleteTopic delete) {
      onDelete(delete);
    } else if (command instanceof Ask ask) {
      toTopic(ask.topic(), new TopicProtocol.Ask(ask.request(), collector(ask)));
    } else if (command instanceof FindSpec find) {
      onFindSpec(find);
    } else if (command instanceof AskAgain again) {
      toTopic(again.topic(), new TopicProtocol.Ask(again.request(), again.replyTo()));
    } else if (command instanceof ChannelOpened opened) {
      onChannelOpened(opened);
    } else if (command instanceof Stored stored) {
      onStored(stored.topics());
    } else if (command instanceof Load load) {
      onLoad(load.topic(), load.done());
    } else if (command instanceof CheckIdle check) {
      onCheckIdle(check.topic(), check.check());
    } else if (command instanceof Hold hold) {
      onUnavailable(hold.topic());
      hold.replyTo().tell(TopicProtocol.Held.INSTANCE);
    } else if (command instanceof Passivated stopped) {
      onPassivated(stopped.topic());
    } else if (command instanceof OpenChannelAgain again) {
      subscribe(again.failed().subscribe(), again.failed().attemptsLeft());
    } else {
      throw new AssertionError("unhandled " + command);
    }
  }

  /**
   * Opens a topic for a caller, creating it with {@code spec} if necessary. Exactly one of the
   * actions runs, now or later.
   */
  private void use(TopicName name, TopicSpec spec, Runnable onOpen, Consumer<String> onRefused) {
    use(name, spec, false, onOpen, onRefused);
  }

  private void use(
      TopicName name,
      TopicSpec spec,
      boolean mayUseReserve,
      Runnable onOpen,
      Consumer<String> onRefused) {
    attempt(
        name,
        onRefused,
        () -> {
          boolean needsSpace = !mayUseReserve && !name.isEphemeral();
          // With a shared store, only the topic's own node knows the disks of its replicas.
          String full =
              needsSpace && !isShared ? shared.reserve().refusal(TopicOrPartition.of(name)) : null;
          String refusal = full == null || isDraining ? refusal(name, spec) : null;
          refusal = refusal == null ? unavailableReason(name).orElse(null) : refusal;
          if (refusal != null) {
            onRefused.accept(refusal);
          } else if (full != null) { // consumers must reach a topic that is not open here yet
            useExisting(name, entry -> onOpen.run(), onRefused, () -> onRefused.accept(full));
          } else {
            TopicEntry entry =
                entries.computeIfAbsent(name, topic -> start(topic, true, spec, needsSpace));
            Runnable again =
                () -> use(name, spec, mayUseReserve, onOpen, onRefused); // once deleted
            whenOpen(name, entry, onOpen, onRefused, again);
          }
        });
  }

  /** Like {@link #use}, for a topic that must exist; {@code onClosed} runs if it does not. */
  private void useExisting(
      TopicName name, Consumer<TopicEntry> onOpen, Consumer<String> onRefused, Runnable onClosed) {
    attempt(
        name,
        onRefused,
        () -> {
          Optional<String> unavailable = unavailableReason(name);
          if (unavailable.isPresent()) {
            onRefused.accept(unavailable.get());
            return;
          }
          TopicEntry entry = existing(name);
          if (entry == null || entry.isClosing()) {
            onClosed.run();
          } else {
            // A gateway that has been open before also closes if the topic was re-created.
            Runnable closed =
                isShared && entry.partitions() > 0
                    ? () -> useExisting(name, onOpen, onRefused, onClosed)
                    : onClosed;
            whenOpen(name, entry, () -> onOpen.accept(entry), onRefused, closed);
          }
        });
  }

  /** Why callers should not wait for a topic to open. An open one has a partition that works. */
  private Optional<String> unavailableReason(TopicName name) {
    TopicEntry entry = entries.get(name);
    if (entry != null && entry.isClosing()) {
      return shared.directory().unavailableReason(name, entry.spec().indexes());
    }
    return entry != null && entry.isOpen()
        ? Optional.empty()
        : shared.directory().unavailableReason(name);
  }

  private void whenOpen(
      TopicName name,
      TopicEntry entry,
      Runnable onOpen,
      Consumer<String> onRefused,
      Runnable onClosed) {
    demand(entry);
    entry.whenOpen(
        () -> attempt(name, onRefused, onOpen),
        onRefused,
        () -> attempt(name, onRefused, onClosed));
  }

  private void demand(TopicEntry entry) {
    if (isShared && !entry.isOpen()) {
      entry.tell(Demand.WAITING);
    }
  }

  /** Runs a step for one caller. If it fails, only that caller is rejected. */
  private void attempt(TopicName name, Consumer<String> onRefused, Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | AssertionError failure) {
      getContext()
          .getLog()
          .error("topic {}: rejected a request because of an internal error", name, failure);
      onRefused.accept("internal error; see the log of this node");
    }
  }

  /** The entry of an existing topic; null if it is known not to exist. */
  private TopicEntry existing(TopicName name) {
    return isShared || stored.contains(name)
        ? entries.computeIfAbsent(name, topic -> start(topic, false, TopicSpec.UNSPECIFIED, false))
        : entries.get(name);
  }

  private TopicEntry start(TopicName name, boolean mayCreate, TopicSpec spec, boolean needsSpace) {
    return new TopicEntry(
        router
            .open(
                name,
                mayCreate,
                spec.orDefault(defaultPartitions),
                needsSpace,
                getContext().getSelf())
            .map(gateway -> spawn(name, gateway))
            .orElse(getContext().getSystem().deadLetters()));
  }

  private ActorRef<TopicProtocol.Command> spawn(
      TopicName name, Behavior<TopicProtocol.Command> gateway) {
    ActorRef<TopicProtocol.Command> actor =
        getContext().spawnAnonymous(gateway, shared.propsOf(name));
    getContext().watchWith(actor, new GatewayEnded(name, actor));
    tickLater();
    return actor;
  }

  /** Why the topic cannot be used now, or null. A new topic needs memory. */
  private String refusal(TopicName topic, TopicSpec spec) {
    if (isDraining) {
      return EXITING;
    }
    if (entries.containsKey(topic) || stored.contains(topic)) {
      return null;
    }
    int partitions = topic.isEphemeral() ? 1 : spec.orDefault(defaultPartitions).partitions();
    // With a shared store, only the topic's own node can determine whether it is new.
    return isShared ? null : shared.heap().refusal(topic, partitions, Map.of());
  }

  private void onOpen(Open open) {
    use(
        open.topic(),
        TopicSpec.UNSPECIFIED,
        () -> open.replyTo().tell(new TopicOpened(open.topic())),
        reason -> open.replyTo().tell(new OpenFailed(open.topic(), reason)));
  }

  /** A canceled publish releases its messages if the topic stays unavailable. */
  private void onPublish(Publish publish) {
    AtomicReference<Publish> waiting = new AtomicReference<>(publish);
    Supplier<Optional<Publish>> take = () -> Optional.ofNullable(waiting.getAndSet(null));
    Consumer<StatusReply<Published>> reject =
        error -> take.get().ifPresent(taken -> taken.replyTo().tell(error));
    Runnable discard = () -> reject.accept(StatusReply.error(Cancellation.error()));

    publish
        .cancellation()
        .on(
            Signal.CLOSED,
            () -> {
              var unused =
                  NodeRuntime.current().schedule(Cancellation.TOPIC_GRACE.toNanos(), discard);
            });
    use(
        publish.topic(),
        TopicSpec.UNSPECIFIED,
        () -> take.get().ifPresent(this::send),
        reason -> reject.accept(notOpen(reason)));
  }

  private void send(Publish publish) {
    ActorRef<Command> self = getContext().getSelf();
    attempt(
        publish.topic(),
        reason -> publish.replyTo().tell(notOpen(reason)),
        () -> {
          OpenTopic topic = shared.directory().find(publish.topic());
          getContext()
              .spawnAnonymous(
                  WaitingPublish.create(shared.directory(), self, topic, publish, publishes++));
        });
  }

  private void subscribe(Subscribe subscribe, int attempts) {
    use(
        subscribe.topic(),
        TopicSpec.UNSPECIFIED,
        () -> {
          if (hasPartition(subscribe) && hasMemory(subscribe)) {
            openChannel(subscribe, attempts);
          }
        },
        reason -> subscribe.consumer().connection().tell(new SubscribeFailed(reason)));
  }

  /** Rejects a subscriber that names a partition that is missing or unavailable. */
  private boolean hasPartition(Subscribe subscribe) {
    int count = entries.get(subscribe.topic()).partitions();
    if (subscribe.partition() >= count) {
      BrokerException missing = BrokerException.noPartition(subscribe.partition(), count);
      subscribe.consumer().connection().tell(new ConnectionMessage.Refused(missing));
      return false;
    }
    Optional<String> unavailable =
        shared.directory().unavailableReason(subscribe.topic(), Math.max(0, subscribe.partition()));
    unavailable.ifPresent(
        reason -> subscribe.consumer().connection().tell(new SubscribeFailed(reason)));
    return unavailable.isEmpty();
  }

  private void onFindSpec(FindSpec find) {
    Consumer<TopicEntry> reply = entry -> find.replyTo().tell(StatusReply.success(entry.spec()));
    TopicEntry known = entries.get(find.topic());
    if (known != null && known.partitions() > 0 && !known.isClosing()) {
      reply.accept(known);
    } else {
      useExisting(
          find.topic(),
          reply,
          reason -> find.replyTo().tell(notOpen(reason)),
          () -> find.replyTo().tell(StatusReply.error(BrokerException.noTopic())));
    }
  }

  /** Rejects a subscriber that has no memory for all partitions of an open topic. */
  private boolean hasMemory(Subscribe subscribe) {
    TopicSpec spec = entries.get(subscribe.topic()).spec();
    int partitions = spec.consumedWith(subscribe.partition()).length;
    boolean fits = subscribe.reserve().test(partitions);
    if (!fits) {
      subscribe
          .consumer()
          .connection()
          .tell(new SubscribeFailed("because this node is low on memory for consumers"));
    }
    return fits;
  }

  /** Creates the subscriber's channel unless it exists. */
  private void openChannel(Subscribe subscribe, int attempts) {
    ActorRef<Command> self = getContext().getSelf();
    if (subscribe.channel().isEphemeral()
        && !subscribe.isForAll()
        && !subscribe.topic().isEphemeral()) {
      // The partition creates it. In the others, no consumer would ever leave and delete it.
      self.tell(new ChannelOpened(subscribe, attempts - 1, null));
      return;
    }
    ask(
        subscribe.topic(),
        new CreateChannel(subscribe.channel(), List.of()),
        isKnown(subscribe) ? KNOWN_CHANNEL_TIMEOUT : CHANNEL_TIMEOUT,
        failure -> self.tell(new ChannelOpened(subscribe, attempts - 1, failure)));
  }

  /** Sends a request to a topic; {@code next} gets the failure or null, outside this actor. */
  private void ask(
      TopicName topic, TopicRequest request, Duration timeout, Consumer<Throwable> next) {
    ActorRef<StatusReply<PartitionResults>> answered =
        getContext()
            .spawnAnonymous(
                Countdown.one(reply -> next.accept(reply.isError() ? reply.getError() : null)));
    toTopic(
        topic,
        new TopicProtocol.Ask(
            request,
            getContext()
                .spawnAnonymous(ReplyCollector.create(request.isChange(), timeout, answered))));
  }

  /**
   * Whether partitions on this node have the channel. If so, a shorter timeout applies, because the
   * topic or another partition may be on a failed node. Partitions create ephemeral channels
   * themselves.
   */
  private boolean isKnown(Subscribe subscribe) {
    return isShared
        && (subscribe.channel().isEphemeral() || runsHere(subscribe.topic(), subscribe.channel()));
  }

  private boolean runsHere(TopicName name, ChannelName channel) {
    TopicStats topic = shared.stats().topics().get(name);
    return topic != null && topic.channels().containsKey(channel);
  }

  /**
   * Retries if the channel could not be created, because a partition may be moving, or an ephemeral
   * topic may just have lost its last consumer. Does not wait for the topic if the channel is
   * known.
   */
  private void onChannelOpened(ChannelOpened opened) {
    Subscribe subscribe = opened.subscribe();
    boolean isForNow =
        opened.failure() instanceof BrokerException refusal
            && (refusal.reason() == Reason.NOT_AVAILABLE
                || refusal.reason() == Reason.OUTCOME_UNKNOWN // creating it twice does no harm
                || refusal.reason() == Reason.TOPIC_NOT_FOUND);
    boolean isEnough =
        opened.failure() == null
            || (opened.failure() instanceof BrokerException refusal
                && refusal.reason() == Reason.OUTCOME_UNKNOWN
                && isKnown(subscribe));
    TopicEntry entry = entries.get(subscribe.topic());
    if (isForNow && !isEnough && opened.attemptsLeft() > 0) {
      boolean isFirst = opened.attemptsLeft() == CHANNEL_ATTEMPTS - 1;
      getContext()
          .scheduleOnce(
              isFirst ? CHANNEL_FAST_RETRY_DELAY : CHANNEL_RETRY_DELAY,
              getContext().getSelf(),
              new OpenChannelAgain(opened));
    } else if (!isEnough || (entry == null && opened.attemptsLeft() <= 0)) {
      String reason = entry == null ? "to deleted topic/channel" : opened.failure().getMessage();
      subscribe.consumer().connection().tell(new SubscribeFailed(reason));
    } else if (entry == null
        || entry.partitions() == 0
        || (!isShared
            && !entry.isOpen()
            && !entry.isClosing())) { // deleted or stopped in the meantime
      subscribe(subscribe, opened.attemptsLeft());
    } else if (hasPartition(subscribe) && hasMemory(subscribe)) {
      keepFor(subscribe.consumer().connection(), entry);
      for (int index : entry.spec().consumedWith(subscribe.partition())) {
        entry.tell(new TopicProtocol.Subscribe(subscribe.channel(), index, subscribe.consumer()));
      }
    }
  }

  private void onResubscribe(Resubscribe again) {
    TopicEntry entry =
        isShared || isDraining ? entries.get(again.topic()) : existing(again.topic());
    if (entry == null || isDraining) {
      again.consumer().connection().tell(ConnectionMessage.Disconnect.INSTANCE);
      return;
    }
    var subscribe =
        new TopicProtocol.Subscribe(again.channel(), again.partition(), again.consumer());
    if (isShared && !entry.isClosing()) {
      keepFor(again.consumer().connection(), entry);
      entry.tell(subscribe); // waits in the gateway, behind publishers and without its duplicates
      return;
    }
    whenOpen(
        again.topic(),
        entry,
        () -> entry.tell(subscribe),
        reason ->
            again.consumer().connection().tell(new SubscribeFailed(again.partition(), reason)),
        () -> onResubscribe(again));
  }

  /**
   * Creates a topic. Even if it cannot be opened now, it may be created later, because its actor
   * keeps retrying.
   */
  private void onCreate(CreateTopic create) {
    boolean isAttempted = unavailableReason(create.topic()).isEmpty();
    use(
        create.topic(),
        create.spec(),
        create.isForDeadLetters(),
        () -> create.replyTo().tell(created(create)),
        reason ->
            create
                .replyTo()
                .tell(
                    isAttempted && entries.containsKey(create.topic())
                        ? StatusReply.error(BrokerException.unknown(reason))
                        : notOpen(reason)));
  }

  private StatusReply<Done> created(CreateTopic create) {
    boolean isOrdered = shared.directory().find(create.topic()).spec().isOrdered();
    return isOrdered || !create.spec().isOrdered()
        ? StatusReply.ack()
        : StatusReply.error(
            new BrokerException(Reason.NOT_ORDERED, "the topic exists and is not ordered"));
  }

  private void ifKnown(TopicName name, Consumer<TopicEntry> action) {
    Optional.ofNullable(entries.get(name)).ifPresent(action);
  }

  private void onUnreadable(Unreadable unreadable) {
    String reason =
        "topic %s cannot be read: %s".formatted(unreadable.topic(), unreadable.reason());
    ifKnown(unreadable.topic(), entry -> entry.unreadable(reason));
  }

  private void onUnavailable(TopicName name) {
    TopicEntry entry = entries.get(name);
    if (entry != null) {
      shared.directory().remove(name);
      entry.reopening();
    }
  }

  private void onOpened(OpenTopic topic, ActorRef<TopicProtocol.Command> actor) {
    TopicEntry entry = entries.get(topic.name());
    if (entry == null || entry.isClosing()) {
      return;
    }
    shared.stats().traffic().opened(topic.name(), topic.settings()); // before anyone can publish
    shared.directory().add(topic, onUse(entry, topic, actor));
    if (entry.hasGrownTo(topic.spec())) {
      connections.accept(new ConnectionMessage.TopicExpanded(topic.name(), topic.spec()));
    }
    entry.opened(actor);
  }

  private void onDelete(DeleteTopic delete) {
    ActorRef<StatusReply<Done>> replyTo = delete.replyTo();
    useExisting(
        delete.topic(),
        entry -> {
          Optional<String> unavailable =
              shared.directory().unavailableReason(delete.topic(), entry.spec().indexes());
          if (unavailable.isPresent()) {
            replyTo.tell(notOpen(unavailable.get()));
            return;
          }
          shared.directory().remove(delete.topic());
          entry.closing(
              reason -> replyTo.tell(StatusReply.error(BrokerException.unknown(reason))),
              () -> replyTo.tell(StatusReply.ack()));
          entry.tell(new TopicProtocol.Delete(0));
        },
        reason -> replyTo.tell(StatusReply.error(BrokerException.notStored(reason))),
        () -> replyTo.tell(StatusReply.error(BrokerException.noTopic())));
  }

  private void onClosed(TopicName name) {
    stored.remove(name);
    shared.directory().remove(name);
    shared.stats().traffic().closed(name);
    TopicEntry entry = entries.remove(name);
    if (entry != null) {
      entry.closed();
    }
  }

  /** Rejects the waiting callers, because the topic may fail again. New ones wait for it. */
  private void onFailed(TopicName name) {
    getContext().getLog().error("topic {} failed; it restarts from the store", name);
    shared.directory().remove(name);
    ifKnown(name, entry -> entry.failed(FAILED));
  }

  /**
   * Handles a gateway that stopped although its topic was not deleted; the topic's next user starts
   * another. Waiting callers are rejected, because one that always fails would keep the node busy.
   */
  private void onGatewayEnded(GatewayEnded ended) {
    TopicEntry entry = entries.get(ended.topic());
    if (entry == null || !entry.isRunBy(ended.actor())) {
      return;
    }
    if (!isDraining) {
      getContext()
          .getLog()
          .error(
              "topic {} failed and was closed; it will be reopened for its next publisher"
                  + " or consumer",
              ended.topic());
      shared.directory().remove(ended.topic());
      entries.remove(ended.topic());
      shared.stats().traffic().released(ended.topic());
    }
    entry.failed(isDraining ? EXITING : FAILED);
  }

  /** Publishers poll the directory for a missing partition, so the first use makes it urgent. */
  private static Runnable onUse(
      TopicEntry entry, OpenTopic topic, ActorRef<TopicProtocol.Command> gateway) {
    if (topic.partitions().size() >= topic.spec().indexes().length) {
      return entry::used;
    }
    AtomicBoolean isDemanded = new AtomicBoolean();
    return () -> {
      entry.used();
      if (!isDemanded.get() && !isDemanded.getAndSet(true)) {
        gateway.tell(Demand.WAITING);
      }
    };
  }

  private void keepFor(ActorRef<ConnectionMessage> connection, TopicEntry entry) {
    if (isShared) {
      entry.addConsumers(1);
      TopicEntry before = consumers.put(connection, entry);
      if (before == null) {
        getContext().watchWith(connection, new ConsumerLeft(connection));
      } else {
        before.addConsumers(-1);
      }
    }
  }

  private void onPrefetch(TopicName name) {
    TopicEntry entry = isDraining ? null : existing(name);
    if (entry != null) {
      entry.used();
      demand(entry);
    }
  }

  private void onDetached(TopicName name) {
    onUnavailable(name);
    TopicEntry entry = entries.get(name);
    if (entry.hasClients()) {
      entry.tell(Demand.SUBSCRIBED); // waiting callers have made their own demand
    } else {
      release(name);
    }
  }

  private void release(TopicName name) {
    shared.directory().remove(name);
    shared.stats().traffic().released(name);
    entries.remove(name).tell(TopicProtocol.Release.INSTANCE);
  }

  private void tickLater() {
    if (!isTicking) {
      isTicking = true;
      getContext().scheduleOnce(TICK, getContext().getSelf(), Tick.INSTANCE);
    }
  }

  private void onTick() {
    isTicking = false;
    if ((entries.isEmpty() && sentRequests.isEmpty()) || isDraining) {
      return;
    }
    tickLater();
    for (SentRequest sent : sentRequests.values()) {
      shared
          .directory()
          .unavailableReason(sent.topic(), sent.ask().request().requiredPartitions(sent.spec()))
          .ifPresent(reason -> reject(sent.ask(), reason));
    }
    long idleTicksMax = Math.max(1, IdleTimeout.of(getContext().getSystem()).dividedBy(TICK) / 2);
    for (TopicName name : List.copyOf(entries.keySet())) {
      TopicEntry entry = entries.get(name);
      entry.tick();
      unavailableReason(name).ifPresent(entry::refuseAll);
      if (entry.idleTicks() >= idleTicksMax) {
        release(name);
      } else if (entry.waitingTicks() > 0) {
        limitWait(name, entry);
      }
    }
  }

  private void limitWait(TopicName name, TopicEntry entry) {
    String ending =
        entry.waitingTicks() == WAITING_TICKS_QUIET
            ? waitingLog.suffix(NodeClock.monotonicNanos())
            : null;
    if (ending != null) {
      getContext()
          .getLog()
          .warn(
              "topic {}: no response from the topic or its partitions for {} s; its clients wait"
                  + " while this node retries{}",
              name,
              TICK.multipliedBy(WAITING_TICKS_QUIET).toSeconds(),
              ending);
    }
    if (entry.waitingTicks() >= WAITING_TICKS_MAX) {
      entry.refuse("no partition of the topic is reachable");
    } else if (entry.shutTicks() >= SHUT_TICKS_MAX_WITHOUT_STORE) {
      router.storeTrouble().ifPresent(entry::refuse);
    }
  }

  private ActorRef<PartitionReply> collector(Ask ask) {
    boolean isChange = ask.request().isChange();
    Duration timeout = isChange && !isShared ? DISK_TIMEOUT : REPLY_TIMEOUT;
    ActorRef<Command> self = getContext().getSelf();
    Consumer<ActorRef<PartitionReply>> asking =
        replyTo -> {
          if (ask.cancellation().isCanceled()) {
            replyTo.tell(new PartitionReply.Refused(PartitionReply.TOPIC, Cancellation.error()));
          } else {
            self.tell(new AskAgain(ask.topic(), ask.request(), replyTo));
          }
        };
    Optional<Retry> again =
        ask.request().isRetryable()
            ? Optional.of(new Retry(RETRY_INTERVAL, isShared, asking))
            : Optional.empty();
    ActorRef<PartitionReply> collector =
        getContext().spawnAnonymous(ReplyCollector.create(isChange, timeout, again, ask.replyTo()));
    if (ask.request() instanceof PartitionRequest query) {
      // The collector still waits for the replies, so the query's memory stays reserved until then.
      var cancel =
          new AskAgain(ask.topic(), new PartitionRequest.Cancel(query.partition()), collector);
      ask.cancellation().on(Signal.CLOSED, () -> self.tell(cancel));
    }
    return collector;
  }

  private void toTopic(TopicName name, TopicProtocol.Ask command) {
    if (!waitingRequests.add(command)) {
      return;
    }
    Supplier<TopicProtocol.Ask> take =
        () -> {
          waitingRequests.remove(command);
          return command;
        };
    useExisting(
        name,
        entry -> sendRequest(name, entry, take.get()),
        reason -> reject(take.get(), reason),
        () -> take.get().refuse(BrokerException.noTopic()));
  }

  private void sendRequest(TopicName name, TopicEntry entry, TopicProtocol.Ask ask) {
    Optional<String> unavailable =
        shared.directory().unavailableReason(name, ask.request().requiredPartitions(entry.spec()));
    if (unavailable.isPresent()) {
      reject(ask, unavailable.get());
      return;
    }
    if (isShared
        && sentRequests.putIfAbsent(ask.replyTo(), new SentRequest(name, entry.spec(), ask))
            == null) {
      getContext().watchWith(ask.replyTo(), new RequestEnded(ask.replyTo()));
    }
    entry.tell(ask);
  }

  /** Ends a request, of which an earlier attempt may have been stored. */
  private void reject(TopicProtocol.Ask ask, String reason) {
    boolean mayBeStored = ask.request().isChange() && sentRequests.containsKey(ask.replyTo());
    ask.refuse(mayBeStored ? BrokerException.unknown(reason) : BrokerException.notStored(reason));
  }

  private <T> StatusReply<T> notOpen(String reason) {
    return StatusReply.error(shared.directory().notOpen(reason));
  }

  private void onStored(List<TopicName> names) {
    List<TopicName> unopened = names.stream().filter(name -> !entries.containsKey(name)).toList();
    stored.addAll(unopened);
    unopened.forEach(shared.listener()::topicOpened); // clients may look them up immediately
  }

  private void onLoad(TopicName name, Consumer<Boolean> done) {
    if (!isDraining) {
      useExisting(
          name,
          entry -> ask(name, new AwaitChannels(), REPLY_TIMEOUT, failure -> done.accept(true)),
          reason -> done.accept(false),
          () -> done.accept(true));
    }
  }

  private void onCheckIdle(TopicName name, TopicProtocol.CheckIdle check) {
    TopicEntry entry = entries.get(name);
    if (entry != null && entry.isOpen()) {
      entry.tell(check);
    } else {
      check.replyTo().tell(Done.getInstance());
    }
  }

  private void onPassivated(TopicName name) {
    stored.add(name);
    TopicEntry entry = entries.get(name);
    if (entry != null && entry.hasClients()) {
      // They keep waiting in the old entry.
      var unused = start(name, true, TopicSpec.UNSPECIFIED, false);
    } else {
      entries.remove(name);
    }
  }

  private void onDrain(Drain drain) {
    isDraining = true;
    shared.directory().drain();
    entries.values().forEach(entry -> entry.refuse(EXITING));
    List<TopicEntry> open = entries.values().stream().filter(TopicEntry::isOpen).toList();
    ActorRef<Done> counter =
        getContext().spawnAnonymous(Countdown.create(open.size(), drain.replyTo()));
    open.forEach(entry -> entry.tell(new TopicProtocol.Drain(counter)));
    // Gateways would keep requesting partitions that are no longer hosted on any node.
    ActorRef<Done> ignored = getContext().getSystem().ignoreRef();
    entries.values().stream()
        .filter(entry -> !entry.isOpen())
        .forEach(entry -> entry.tell(new TopicProtocol.Drain(ignored)));
  }
}
