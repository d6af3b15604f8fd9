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
import io.herald.broker.api.Freeze;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicProtocol.Demand;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.TopicsProtocol.Ask;
import io.herald.broker.api.TopicsProtocol.Closed;
import io.herald.broker.api.TopicsProtocol.Command;
import io.herald.broker.api.TopicsProtocol.CreateTopic;
import io.herald.broker.api.TopicsProtocol.DeleteTopic;
import io.herald.broker.api.TopicsProtocol.Drain;
import io.herald.broker.api.TopicsProtocol.FindSpec;
import io.herald.broker.api.TopicsProtocol.FromGateway;
import io.herald.broker.api.TopicsProtocol.NotCreated;
import io.herald.broker.api.TopicsProtocol.Open;
import io.herald.broker.api.TopicsProtocol.OpenRejected;
import io.herald.broker.api.TopicsProtocol.Opened;
import io.herald.broker.api.TopicsProtocol.Prefetch;
import io.herald.broker.api.TopicsProtocol.Publish;
import io.herald.broker.api.TopicsProtocol.Resubscribe;
import io.herald.broker.api.TopicsProtocol.Subscribe;
import io.herald.broker.api.TopicsProtocol.Unavailable;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.publish.WaitingPublish;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.request.ReplyCollector.Retry;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.topic.TopicEntry.Phase;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Opens topics for this node's clients, and queues their requests until the topic is open.
 * Publishes to an open topic bypass this actor; see {@link TopicDirectory}.
 *
 * <p>A topic has a gateway only while this node uses it. A gateway without waiting requests and
 * consumers is released when it loses contact with its topic, or shortly before the idle timeout.
 */
public final class Topics extends AbstractOnMessageBehavior<Command> {
  /** Runs a callback inside this actor after a reply or a delay. */
  private record Resumed(Runnable next) implements Command {}

  private record ConsumerLeft(ActorRef<ConnectionMessage> connection) implements Command {}

  /** Connects this node to topics, which are started and stopped by the leader of their shard. */
  public interface Router {
    /**
     * The gateway that represents a topic on this node, and reports to {@code topics}.
     *
     * @param creation how to create the topic if it does not exist; empty to never create it
     * @throws BrokerException while the node is starting
     */
    Behavior<TopicProtocol.Command> gateway(
        TopicName name, Optional<Creation> creation, ActorRef<Command> topics);

    /** Sends a command to a topic on any node, and starts it if necessary. Thread-safe. */
    void tell(TopicName name, TopicProtocol.Command command);

    /** The retry policy for requests that get no reply. */
    Retry retry();

    /** The total time allowed for a request, including the wait for its topic to open. */
    Duration timeout(boolean isChange);

    /** Why this node cannot use the store; empty if it can. */
    Optional<String> storeTrouble();
  }

  /** How to create a topic. If {@code needsSpace} is true, creation fails on a full disk. */
  public record Creation(TopicSpec spec, boolean needsSpace) {}

  /**
   * A client request that needs an open topic. It ends with exactly one call to {@code onOpen},
   * {@code onMissing} or {@code onRejected}.
   */
  final class Caller {
    private final TopicName topic;
    private final Consumer<BrokerException> onRejected;
    private final long sinceTick = ticks;
    private Consumer<TopicEntry> onOpen;
    private Runnable onMissing;
    private Optional<Creation> creation = Optional.empty();
    private Duration timeout = router.timeout(true);
    private boolean mayBeStored; // if true, a timeout means that the outcome is unknown

    /** The partitions that the request needs; null if any partition will do. */
    private Function<TopicSpec, int[]> partitions;

    private Caller(TopicName topic, Consumer<BrokerException> onRejected) {
      this.topic = topic;
      this.onRejected = onRejected;
      this.onMissing = () -> onRejected.accept(BrokerException.noTopic());
    }

    private Caller creating(TopicSpec spec, boolean mayUseReserve) {
      boolean needsSpace = !mayUseReserve && !topic.isEphemeral();
      creation = Optional.of(new Creation(spec.orDefault(defaultPartitions), needsSpace));
      return this;
    }

    private Caller needing(Function<TopicSpec, int[]> needed) {
      partitions = needed;
      return this;
    }

    private void whenOpen(Consumer<TopicEntry> action) {
      onOpen = action;
      admit(this);
    }

    private Duration timeLeft() {
      return timeout.minus(TICK.multipliedBy(ticks - sinceTick));
    }

    private void reject(String reason) {
      onRejected.accept(
          mayBeStored ? BrokerException.unknown(reason) : shared.directory().notOpen(reason));
    }
  }

  /** Maximum number of requests that wait for one topic; more than a node has connections. */
  private static final int WAITING_MAX = 100_000;

  /** Timeout for creating a subscriber's channel. */
  private static final Duration CHANNEL_TIMEOUT = Duration.ofSeconds(5);

  /** A shorter timeout for a channel that is known to exist. On expiry, the SUB still proceeds. */
  private static final Duration KNOWN_CHANNEL_TIMEOUT = Duration.ofSeconds(1);

  private static final int CHANNEL_ATTEMPTS = 6;
  private static final Duration CHANNEL_FAST_RETRY_DELAY = Duration.ofMillis(100);
  private static final Duration CHANNEL_RETRY_DELAY = Duration.ofSeconds(1);

  private static final String EXITING = "exiting";

  /** The interval at which all gateways and waiting callers are checked. */
  private static final Duration TICK = Duration.ofSeconds(1);

  /** While the store is unusable, requests for an unopened topic fail after this many ticks. */
  private static final int UNOPENED_TICKS_MAX_WITHOUT_STORE = 3;

  /** How many ticks clients may wait for a topic to open before the node logs it. */
  private static final int WAITING_TICKS_QUIET = 10;

  private final TopicContext shared;
  private final Router router;
  private final int defaultPartitions;
  private final Map<TopicName, TopicEntry> entries = new HashMap<>();
  private final Consumer<ConnectionMessage> connections;

  /** The topic of each subscribed connection. A subscription keeps the topic's gateway running. */
  private final Map<ActorRef<ConnectionMessage>, TopicEntry> consumers = new HashMap<>();

  private final LogLimit waitingLog = new LogLimit(Duration.ofSeconds(10));
  private long publishes; // counts publishes that did not arrive on an NSQ connection
  private long ticks;
  private boolean isTicking;
  private boolean isDraining;

  private Topics(
      ActorContext<Command> context,
      TopicContext shared,
      Router router,
      int defaultPartitions,
      Consumer<ConnectionMessage> connections) {
    super(context);
    context.setLoggerName(Topics.class);
    this.shared = shared;
    this.router = router;
    this.defaultPartitions = defaultPartitions;
    this.connections = connections;
  }

  /** {@code connections} sends a message to every connection of the node. */
  public static Behavior<Command> create(
      TopicContext shared,
      Router router,
      int defaultPartitions,
      Consumer<ConnectionMessage> connections) {
    return Behaviors.setup(
        context -> new Topics(context, shared, router, defaultPartitions, connections));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Open open) {
      onOpen(open);
    } else if (command instanceof Publish publish) {
      onPublish(publish);
    } else if (command instanceof Prefetch prefetch) {
      onPrefetch(prefetch.topic());
    } else if (command instanceof CreateTopic create) {
      onCreate(create);
    } else if (command instanceof DeleteTopic delete) {
      onDelete(delete);
    } else if (command instanceof FindSpec find) {
      onFindSpec(find);
    } else if (command instanceof Ask ask) {
      onAsk(ask);
    } else if (command instanceof Subscribe subscribe) {
      subscribe(subscribe, 1);
    } else if (command instanceof Resubscribe again) {
      onResubscribe(again);
    } else if (command instanceof ConsumerLeft left) {
      consumers.remove(left.connection()).consumers--;
    } else if (command instanceof FromGateway from) {
      withEntry(
          from.topic(), from.gateway(), entry -> onReport(from.topic(), entry, from.report()));
    } else if (command instanceof Resumed resumed) {
      resumed.next().run();
    } else if (command instanceof Drain drain) {
      onDrain(drain);
    } else {
      throw new AssertionError("unhandled " + command);
    }
    tickLater();
    return this;
  }

  // ---- waiting

  /**
   * Serves a client request if its topic is open, and otherwise rejects or queues it. A queued
   * request is checked again at the next tick or when the topic's gateway reports.
   */
  private void admit(Caller caller) {
    try {
      Optional<String> rejection = rejection(caller, entries.get(caller.topic));
      if (rejection.isPresent()) {
        caller.reject(rejection.get());
        return;
      }
      TopicEntry entry = entries.computeIfAbsent(caller.topic, any -> start(caller));
      entry.used();
      if (entry.phase == Phase.OPEN) {
        caller.onOpen.accept(entry);
      } else {
        if (entry.waiting.isEmpty()) {
          entry.gateway.tell(Demand.WAITING);
        }
        entry.waiting.add(caller);
      }
    } catch (BrokerException rejection) {
      caller.reject(rejection.getMessage());
    } catch (RuntimeException | AssertionError failure) { // only this caller is rejected
      getContext()
          .getLog()
          .error(
              "topic {}: rejected a request because of an internal error", caller.topic, failure);
      caller.reject("internal error; see the log of this node");
    }
  }

  /** Why the request must be rejected; empty if it may proceed or wait. The entry may be null. */
  private Optional<String> rejection(Caller caller, TopicEntry entry) {
    TopicDirectory directory = shared.directory();
    if (isDraining) {
      return Optional.of(EXITING);
    } else if (caller.timeLeft().toMillis() <= 0) {
      return Optional.of("no partition of the topic is reachable");
    } else if (entry == null) {
      return directory.unavailableReason(caller.topic);
    } else if (entry.waiting.size() >= WAITING_MAX) {
      return Optional.of("too many requests are waiting for the topic");
    }
    boolean isStuck =
        entry.unopenedTicks >= UNOPENED_TICKS_MAX_WITHOUT_STORE && ticks > caller.sinceTick;
    return switch (entry.phase) {
      case OPENING ->
          directory
              .unavailableReason(caller.topic)
              .or(() -> isStuck ? router.storeTrouble() : Optional.empty());
      case OPEN ->
          Optional.ofNullable(caller.partitions)
              .flatMap(it -> directory.unavailableReason(caller.topic, it.apply(entry.spec)));
    };
  }

  private void tickLater() {
    if (!isTicking && !entries.isEmpty()) {
      isTicking = true;
      getContext().scheduleOnce(TICK, getContext().getSelf(), new Resumed(this::onTick));
    }
  }

  private void onTick() {
    isTicking = false;
    ticks++;
    long idleTicksMax =
        Math.max(1, IdleTimeout.of(getContext().getSystem()).dividedBy(TICK) * 5 / 6);
    for (TopicName name : List.copyOf(entries.keySet())) {
      TopicEntry entry = entries.get(name);
      entry.tick();
      if (entry.idleTicks >= idleTicksMax) {
        remove(name).gateway.tell(TopicProtocol.Release.INSTANCE);
      } else if (!entry.waiting.isEmpty()) {
        logWait(entry.waiting.get(0));
        entry.takeWaiting().forEach(this::admit);
      }
    }
  }

  private void logWait(Caller oldest) {
    boolean isDue = ticks - oldest.sinceTick == WAITING_TICKS_QUIET;
    String ending = isDue ? waitingLog.suffix(NodeClock.monotonicNanos()) : null;
    if (ending != null) {
      getContext()
          .getLog()
          .warn(
              "topic {}: no response from the topic or its partitions for {} s; its clients wait"
                  + " while this node retries{}",
              oldest.topic,
              TICK.multipliedBy(WAITING_TICKS_QUIET).toSeconds(),
              ending);
    }
  }

  /** Stops the gateways at shutdown. Otherwise they would keep looking for stopped partitions. */
  private void onDrain(Drain drain) {
    isDraining = true;
    shared.directory().drain();
    for (TopicEntry entry : entries.values()) {
      entry.takeWaiting().forEach(this::admit);
      getContext().stop(entry.gateway);
    }
    entries.clear();
    drain.replyTo().tell(Done.getInstance());
  }

  // ---- operations

  private <T> Caller caller(TopicName topic, ActorRef<StatusReply<T>> replyTo) {
    return new Caller(topic, error -> replyTo.tell(StatusReply.error(error)));
  }

  /** The error text for an NSQ client. While the node is stopping, it is the same as nsqd's. */
  private static String reason(BrokerException error) {
    return error.reason() == Reason.EXITING ? EXITING : error.getMessage();
  }

  private void onOpen(Open open) {
    TopicName topic = open.topic();
    var caller =
        new Caller(
            topic,
            error -> open.replyTo().tell(new OpenFailed(topic, error.reason(), reason(error))));
    (open.creates() ? caller.creating(TopicSpec.UNSPECIFIED, false) : caller)
        .whenOpen(entry -> open.replyTo().tell(new TopicOpened(topic)));
  }

  /**
   * Waits for the topic to open, and then publishes. If the client cancels and the topic stays
   * unavailable, the messages are discarded after a grace period to free their memory.
   */
  private void onPublish(Publish publish) {
    AtomicReference<Publish> waiting = new AtomicReference<>(publish);
    Supplier<Optional<Publish>> take = () -> Optional.ofNullable(waiting.getAndSet(null));
    Consumer<BrokerException> reject =
        error -> take.get().ifPresent(taken -> taken.replyTo().tell(StatusReply.error(error)));
    Runnable discard = () -> reject.accept(Cancellation.error());
    publish
        .cancellation()
        .on(
            Signal.CLOSED,
            () -> {
              var unused =
                  NodeRuntime.current().schedule(Cancellation.TOPIC_GRACE.toNanos(), discard);
            });
    new Caller(publish.topic(), reject)
        .creating(TopicSpec.UNSPECIFIED, false)
        .whenOpen(entry -> take.get().ifPresent(this::send));
  }

  private void send(Publish publish) {
    ActorRef<Command> self = getContext().getSelf();
    OpenTopic topic = shared.directory().find(publish.topic());
    getContext()
        .spawnAnonymous(
            WaitingPublish.create(shared.directory(), self, topic, publish, publishes++));
  }

  private void onPrefetch(TopicName name) {
    if (!entries.containsKey(name) || entries.get(name).waiting.isEmpty()) {
      new Caller(name, error -> {}).whenOpen(entry -> {});
    }
  }

  private void onCreate(CreateTopic create) {
    Caller caller = caller(create.topic(), create.replyTo());
    caller
        .creating(create.spec(), create.isForDeadLetters())
        .whenOpen(
            entry -> {
              if (entry.spec.isOrdered() || !create.spec().isOrdered()) {
                create.replyTo().tell(StatusReply.ack());
              } else {
                caller.onRejected.accept(
                    new BrokerException(Reason.NOT_ORDERED, "the topic exists and is not ordered"));
              }
            });
    caller.mayBeStored = true; // the creation may still succeed after a timeout
  }

  private void onDelete(DeleteTopic delete) {
    if (shared.directory().freeze().isOn()) {
      delete.replyTo().tell(StatusReply.error(BrokerException.notStored(Freeze.REJECTION)));
      return;
    }
    Caller caller = caller(delete.topic(), delete.replyTo());
    caller.onMissing = () -> delete(delete, caller, () -> {}); // finish a partial deletion
    caller
        .needing(TopicSpec::indexes)
        .whenOpen(entry -> delete(delete, caller, () -> close(delete.topic(), entry)));
  }

  private void delete(DeleteTopic delete, Caller caller, Runnable onDeleted) {
    ActorRef<Command> self = getContext().getSelf();
    Consumer<StatusReply<Done>> answer =
        reply -> {
          if (reply.isSuccess()) {
            onDeleted.run();
          }
          delete.replyTo().tell(reply);
        };
    getContext()
        .spawnAnonymous(
            TopicDeletion.create(
                delete,
                caller.timeLeft(),
                router,
                shared.directory(),
                reply -> self.tell(new Resumed(() -> answer.accept(reply)))));
  }

  /** Closes a deleted topic's gateway at once, so that the client's next request cannot find it. */
  private void close(TopicName name, TopicEntry deleted) {
    if (deleted.equals(entries.get(name))) {
      deleted.gateway.<Object>unsafeUpcast().tell(TopicProtocol.Gone.INSTANCE);
      onClosed(name, remove(name));
    }
  }

  private void onFindSpec(FindSpec find) {
    Consumer<TopicEntry> reply = entry -> find.replyTo().tell(StatusReply.success(entry.spec));
    TopicEntry known = entries.get(find.topic());
    if (known != null && known.hasOpened()) {
      reply.accept(known);
    } else {
      caller(find.topic(), find.replyTo()).whenOpen(reply);
    }
  }

  private void onAsk(Ask ask) {
    Caller caller = caller(ask.topic(), ask.replyTo());
    caller.timeout = router.timeout(ask.request().isChange());
    caller
        .needing(ask.request()::requiredPartitions)
        .whenOpen(entry -> send(ask, entry, caller.timeLeft(), ask.request().isRetryable()));
  }

  private void send(Ask ask, TopicEntry entry, Duration timeout, boolean isRetried) {
    ReplyCollector.Sender sender =
        (replyTo, version) -> {
          if (ask.cancellation().isCanceled()) {
            replyTo.tell(new PartitionReply.Rejected(PartitionReply.TOPIC, Cancellation.error()));
          } else {
            var ifVersion = Optional.of(version).filter(any -> ask.request().isConditional());
            router.tell(ask.topic(), new TopicProtocol.Ask(ask.request(), replyTo, ifVersion));
          }
        };
    int[] required = ask.request().requiredPartitions(entry.spec);
    ActorRef<PartitionReply> collector =
        getContext()
            .spawnAnonymous(
                ReplyCollector.create(
                    ask.request().isChange(),
                    timeout,
                    sender,
                    isRetried ? Optional.of(router.retry()) : Optional.empty(),
                    () -> shared.directory().unavailableReason(ask.topic(), required),
                    ask.replyTo()));
    if (ask.request() instanceof PartitionRequest query && !query.isChange()) {
      // If the client disconnects, cancel the query in the partitions. The collector still waits
      // for their replies, so that the query's memory stays reserved until it has really ended.
      var cancel = new TopicProtocol.Ask(new PartitionRequest.Cancel(query.partition()), collector);
      ask.cancellation().on(Signal.CLOSED, () -> router.tell(ask.topic(), cancel));
    }
  }

  // ---- subscriptions

  private void subscribe(Subscribe subscribe, int attempt) {
    var caller = new Caller(subscribe.topic(), error -> reject(subscribe, reason(error)));
    caller
        .creating(TopicSpec.UNSPECIFIED, false)
        .needing(spec -> IntStream.of(subscribe.partition()).filter(spec::has).toArray())
        .whenOpen(
            entry ->
                openChannel(
                    subscribe,
                    entry,
                    reply -> onChannelOpened(subscribe, caller, entry, attempt, reply)));
  }

  private static void reject(Subscribe subscribe, String reason) {
    subscribe.consumer().connection().tell(new SubscribeFailed(reason));
  }

  /**
   * Reserves memory for a subscriber. Rejects the subscription and returns false if memory is low
   * or the requested partition does not exist.
   */
  private static boolean fits(Subscribe subscribe, TopicSpec spec) {
    if (subscribe.partition() >= spec.partitions()) {
      var missing = BrokerException.noPartition(subscribe.partition(), spec.partitions());
      subscribe.consumer().connection().tell(new ConnectionMessage.CommandFailed(missing));
      return false;
    } else if (!subscribe.reserve().test(spec.consumedWith(subscribe.partition()).length)) {
      reject(subscribe, "because this node is low on memory for consumers");
      return false;
    }
    return true;
  }

  /** Creates the subscriber's channel unless it exists. */
  private void openChannel(Subscribe subscribe, TopicEntry entry, Consumer<StatusReply<?>> then) {
    if (subscribe.channel().isEphemeral()
        && !subscribe.isForAll()
        && !subscribe.topic().isEphemeral()) {
      // Let only the subscribed partition create this ephemeral channel. A partition deletes it
      // when its last consumer leaves, so partitions without consumers would keep it forever.
      join(subscribe, entry);
    } else if (fits(subscribe, entry.spec)) {
      ActorRef<Command> self = getContext().getSelf();
      Behavior<StatusReply<PartitionResults>> next =
          Countdown.one(reply -> self.tell(new Resumed(() -> then.accept(reply))));
      var create = new CreateChannel(subscribe.channel(), List.of());
      Duration timeout = isKnown(subscribe) ? KNOWN_CHANNEL_TIMEOUT : CHANNEL_TIMEOUT;
      send(
          new Ask(subscribe.topic(), create, getContext().spawnAnonymous(next)),
          entry,
          timeout,
          false);
    }
  }

  /**
   * Whether all partitions are known to have the channel, so that a subscriber need not wait for
   * them to confirm it. Always true for an ephemeral channel, which each partition creates itself.
   */
  private boolean isKnown(Subscribe subscribe) {
    return subscribe.channel().isEphemeral()
        || Optional.ofNullable(shared.stats().topics().get(subscribe.topic()))
            .map(topic -> topic.channels().get(subscribe.channel()))
            .filter(ChannelStats::isConfirmed)
            .isPresent();
  }

  /**
   * Subscribes the consumer once its channel exists. A failed creation is retried, because a
   * partition may be moving, or an ephemeral topic may just have been deleted.
   */
  private void onChannelOpened(
      Subscribe subscribe, Caller caller, TopicEntry entry, int attempt, StatusReply<?> reply) {
    Reason error = reply.isError() ? ((BrokerException) reply.getError()).reason() : null;
    boolean isUnknown = error == Reason.OUTCOME_UNKNOWN; // safe to retry
    if (!entry.equals(entries.get(subscribe.topic()))) {
      admit(caller);
    } else if (error == Reason.TOPIC_NOT_FOUND) {
      entry.waiting.add(caller); // wait until the gateway learns that the topic was deleted
    } else if (reply.isSuccess() || (isUnknown && isKnown(subscribe))) {
      join(subscribe, entry);
    } else if (attempt < CHANNEL_ATTEMPTS && (isUnknown || error == Reason.NOT_AVAILABLE)) {
      getContext()
          .scheduleOnce(
              attempt == 1 ? CHANNEL_FAST_RETRY_DELAY : CHANNEL_RETRY_DELAY,
              getContext().getSelf(),
              new Resumed(() -> subscribe(subscribe, attempt + 1)));
    } else {
      reject(subscribe, reply.getError().getMessage());
    }
  }

  private void join(Subscribe subscribe, TopicEntry entry) {
    if (fits(subscribe, entry.spec)) {
      for (int index : entry.spec.consumedWith(subscribe.partition())) {
        onResubscribe(
            new Resubscribe(subscribe.topic(), subscribe.channel(), index, subscribe.consumer()));
      }
    }
  }

  /** Subscribes a consumer to one partition. The gateway waits indefinitely for the partition. */
  private void onResubscribe(Resubscribe again) {
    TopicEntry entry = entries.get(again.topic());
    ActorRef<ConnectionMessage> connection = again.consumer().connection();
    if (entry == null) {
      connection.tell(ConnectionMessage.Disconnect.INSTANCE);
      return;
    }
    entry.consumers++;
    TopicEntry before = consumers.put(connection, entry);
    if (before == null) {
      getContext().watchWith(connection, new ConsumerLeft(connection));
    } else {
      before.consumers--;
    }
    entry.gateway.tell(
        new TopicProtocol.Subscribe(again.channel(), again.partition(), again.consumer()));
  }

  // ---- gateways

  private TopicEntry start(Caller caller) {
    TopicName name = caller.topic;
    ActorRef<TopicProtocol.Command> gateway =
        getContext()
            .spawnAnonymous(
                router.gateway(name, caller.creation, getContext().getSelf()),
                shared.propsOf(name));
    getContext()
        .watchWith(gateway, new Resumed(() -> withEntry(name, gateway, any -> onFailed(name))));
    return new TopicEntry(gateway);
  }

  /** Runs the action on the topic's entry, unless this gateway has been released or replaced. */
  private void withEntry(TopicName name, ActorRef<?> gateway, Consumer<TopicEntry> action) {
    Optional.ofNullable(entries.get(name))
        .filter(it -> it.gateway.equals(gateway))
        .ifPresent(action);
  }

  private void onReport(TopicName name, TopicEntry entry, TopicsProtocol.Report report) {
    if (report instanceof Closed) {
      onClosed(name, remove(name));
    } else if (report instanceof NotCreated rejected) {
      var error = BrokerException.notStored(rejected.reason());
      remove(name).takeWaiting().forEach(caller -> caller.onRejected.accept(error));
    } else if (report instanceof Opened opened) {
      onOpened(entry, opened.topic());
    } else if (report instanceof OpenRejected rejected) {
      entry.takeWaiting().forEach(caller -> caller.reject(rejected.reason()));
    } else if (report instanceof Unavailable unavailable) {
      shared.directory().remove(name);
      entry.phase = Phase.OPENING;
      if (entry.hasClients()) {
        entry.gateway.tell(Demand.SUBSCRIBED);
      } else if (unavailable.isDetached()) {
        remove(name).gateway.tell(TopicProtocol.Release.INSTANCE);
      }
    }
  }

  private void onOpened(TopicEntry entry, OpenTopic topic) {
    shared.stats().traffic().opened(topic.name(), topic.settings()); // before anyone can publish
    shared.directory().add(topic, onUse(entry, topic, entry.gateway));
    if (entry.hasOpened() && topic.spec().indexes().length > entry.spec.indexes().length) {
      connections.accept(new ConnectionMessage.TopicExpanded(topic.name(), topic.spec()));
    }
    entry.spec = topic.spec();
    entry.phase = Phase.OPEN;
    entry.unopenedTicks = 0;
    entry.takeWaiting().forEach(this::admit);
  }

  /**
   * Returns the callback that marks the topic as used. If some partitions have not been located
   * yet, the first call also tells the gateway to look them up. Publishers bypass the gateway, so
   * it would not otherwise know that they are waiting.
   */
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

  /**
   * Handles a gateway that has closed because its topic does not exist. A waiting request is
   * retried if it can create the topic, or if the topic existed earlier and may have been
   * re-created.
   */
  private void onClosed(TopicName name, TopicEntry entry) {
    shared.stats().traffic().closed(name);
    for (Caller caller : entry.takeWaiting()) {
      if (caller.creation.isPresent() || entry.hasOpened()) {
        admit(caller);
      } else {
        caller.onMissing.run();
      }
    }
  }

  /** Rejects the requests of a crashed gateway. Retries could crash it again in a busy loop. */
  private void onFailed(TopicName name) {
    getContext()
        .getLog()
        .error("topic {}: its gateway failed; the next client starts another", name);
    for (Caller caller : remove(name).takeWaiting()) {
      caller.reject("the topic has failed; see the log of this node");
    }
  }

  private TopicEntry remove(TopicName name) {
    shared.directory().remove(name);
    shared.stats().traffic().released(name);
    return entries.remove(name);
  }
}
