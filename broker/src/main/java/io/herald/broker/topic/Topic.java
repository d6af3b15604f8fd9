package io.herald.broker.topic;

import akka.Done;
import akka.actor.Cancellable;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.StashBuffer;
import io.herald.broker.api.Countdown;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol.Ask;
import io.herald.broker.api.TopicProtocol.Attach;
import io.herald.broker.api.TopicProtocol.ChannelsGone;
import io.herald.broker.api.TopicProtocol.CheckIdle;
import io.herald.broker.api.TopicProtocol.Command;
import io.herald.broker.api.TopicProtocol.Converged;
import io.herald.broker.api.TopicProtocol.Delete;
import io.herald.broker.api.TopicProtocol.Describe;
import io.herald.broker.api.TopicProtocol.Described;
import io.herald.broker.api.TopicProtocol.Drain;
import io.herald.broker.api.TopicProtocol.Gone;
import io.herald.broker.api.TopicProtocol.Held;
import io.herald.broker.api.TopicProtocol.Leave;
import io.herald.broker.api.TopicProtocol.NotCreated;
import io.herald.broker.api.TopicProtocol.NotDescribed;
import io.herald.broker.api.TopicProtocol.Notice;
import io.herald.broker.api.TopicProtocol.PartitionIdle;
import io.herald.broker.api.TopicProtocol.PartitionReady;
import io.herald.broker.api.TopicProtocol.PartitionUnreadable;
import io.herald.broker.api.TopicProtocol.Subscribe;
import io.herald.broker.api.TopicProtocol.Wake;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.loop.FairScheduler;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Change.OpenChannels;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.AdoptChannels;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.leadership.Ownership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.retry.Backoff;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Manages a topic's partitions, channels, settings and paused state. Messages do not pass through
 * this actor; its {@link TopicPartition}s handle them. Every acknowledged change survives a crash.
 *
 * <pre>
 * RECOVERING ──► (CREATING) ──► STARTING ──► OPEN ──► DELETING ──► GONE
 *                                  ▲           │
 *                                  └───────────┘ more partitions
 * </pre>
 *
 * <p>Every change takes one path: store its events, send the new {@link TopicState} to the
 * partitions, and let them reply. The state is resent until each partition has reported it.
 *
 * <p>Commands are stashed until the topic is open, so none reaches a partition that is still
 * starting.
 *
 * <p>Its {@link Host} determines where its partitions run and who uses it. With the embedded store,
 * partitions are its children and {@link Topics} is its only user. In a cluster with a shared
 * store, partitions and users can be on any node.
 */
public final class Topic extends AbstractOnMessageBehavior<Command> {

  private record Kept(EventKeeper.Reply<TopicState> reply) implements Command {}

  private record ChannelsKnown(TopicSpec spec, Listing listing) implements Command {}

  private record PartitionDeleted(int partition) implements Command {}

  /** The result of {@link Host#reconcile}; {@code failure} is null on success. */
  private record Reconciled(TopicState state, Throwable failure) implements Command {}

  private enum Reconcile implements Command {
    INSTANCE
  }

  private record Purged() implements Command {}

  private enum Announce implements Command {
    INSTANCE
  }

  private record ResendState(int retries) implements Command {}

  private enum DeletePartitions implements Command {
    INSTANCE
  }

  private enum IdleTick implements Command {
    INSTANCE
  }

  /** The progress of an attempt to passivate the topic. */
  private enum Step {
    NONE,
    QUERYING,
    HOLDING,
    STOPPING
  }

  private enum Phase {
    RECOVERING,
    CREATING,
    STARTING,
    OPEN,
    PASSIVATING,
    DELETING,
    GONE
  }

  /** Maximum number of commands stashed until the topic is open; the rest are rejected. */
  private static final int STASH_MAX = 10_000;

  private static final String NOT_CONFIRMED = "the store has not confirmed the change";

  /** Interval for resending a deletion, which a partition may miss while it moves. */
  private static final Duration DELETE_RETRY_INTERVAL = Duration.ofSeconds(5);

  /**
   * Delays for repeating the announcement of a change. A node that misses it would not consume from
   * new partitions, for example.
   */
  private static final List<Duration> REANNOUNCE_DELAYS =
      List.of(Duration.ofSeconds(1), Duration.ofSeconds(5), Duration.ofSeconds(30));

  private static final Backoff RESEND_BACKOFF =
      new Backoff(Duration.ofSeconds(3), Duration.ofSeconds(30));

  /** The first pause between attempts to passivate a topic that no client has used. */
  private static final Duration IDLE_RETRY_DELAY = Duration.ofMillis(200);

  private static final Duration RECONCILE_RETRY_DELAY = Duration.ofSeconds(1);

  /** Determines where a topic's partitions run and who uses the topic. */
  public interface Host {
    /**
     * Whether the whole topic is on this node. If so, it is available when its partitions are
     * ready. Otherwise, nodes locate its partitions themselves.
     */
    boolean isLocal();

    /**
     * Completes a state that may have lost changes with what the partitions have.
     *
     * @return fails if it must be repeated; with a {@link BrokerException} if clients should not
     *     wait for that
     */
    default CompletionStage<TopicState> reconcile(TopicState stored) {
      return CompletableFuture.completedStage(stored);
    }

    /** Starts the partitions that are not running. The topic exists or is being deleted. */
    void startPartitions(TopicState state);

    /** Forwards a late command to the next actor of this topic. */
    void forward(Command command);

    void tell(int partition, PartitionProtocol.Command command);

    /** A node starts to use the topic; it is notified when the topic is open. */
    default void attached(ActorRef<Notice> user, TopicState state) {}

    void opened(TopicState state);

    /** Called when the topic cannot be opened now. */
    void refused(String reason);

    /** Called when the topic could not be created. Its actor then stops. */
    void notCreated(String reason);

    /** The topic cannot be read from the store; it opens once a read succeeds. */
    void unreadable(String reason);

    /** The topic should be deleted, because it is ephemeral and no longer in use. */
    void deserted();

    /** The topic does not exist, or has been deleted with all its data. Its actor then stops. */
    void closed(TopicState state);

    /** Holds back new commands, and sends {@link Held} after the earlier ones. */
    void hold();

    /** Ends {@link #hold}, because the topic keeps running. */
    void resume(TopicState state);

    /** A local partition is passivated; {@link #startPartitions} starts it again. */
    default void passivated(int partition) {}

    /** The actor stops after {@link #hold}; the next command starts another. */
    default void passivated() {}
  }

  private final TopicContext shared;
  private final TopicName name;
  private final Ownership ownership;
  private final Host host;
  private final KeptState<TopicEvent, TopicState> kept;
  private final StashBuffer<Command> early;

  private final IdleCheck idleCheck = new IdleCheck();
  private final Convergence convergence = new Convergence();
  private final Deque<Command> changes = new ArrayDeque<>(); // wait for the write in progress
  private final BitSet ready = new BitSet();
  private final BitSet withoutChannels = new BitSet();
  private final BitSet deleted = new BitSet();

  private TopicState current = TopicState.NONE; // as the partitions and users were last told
  private Optional<Ask> stored = Optional.empty(); // a change, until its partitions have started
  private boolean isResending;
  private Phase phase = Phase.RECOVERING;
  private boolean mayUseReserve; // it is created even if a disk is full
  private boolean isLeaving;

  private Optional<Listing> firstListing = Optional.empty(); // from creation until the topic opens
  private Optional<ActorRef<ChannelDiscovery.Command>> discovery = Optional.empty();

  private Topic(
      ActorContext<Command> context,
      StashBuffer<Command> early,
      TopicContext shared,
      TopicName name,
      Ownership ownership,
      Host host) {
    super(context);
    FairScheduler.chargeActorTo(name);
    context.setLoggerName(Topic.class);
    this.early = early;
    this.shared = shared;
    this.name = name;
    this.ownership = ownership;
    this.host = host;
    Consumer<EventKeeper.Reply<TopicState>> replies = EventKeeper.replies(context, Kept::new);
    Behavior<EventKeeper.Command<TopicEvent>> keeper =
        name.isEphemeral()
            ? EventKeeper.ephemeral(TopicState.NONE, TopicState::apply, replies)
            : EventKeeper.durable(
                TopicState.persistenceId(name),
                shared.plugins(),
                TopicState.NONE,
                TopicState::apply,
                replies);
    this.kept =
        new KeptState<>(
            context.spawn(keeper, "keeper", DispatcherSelector.sameAsParent()), ownership);
  }

  /**
   * Creates the actor.
   *
   * @param ownership stored events are accepted only while this is valid
   * @param host determines where its partitions run and who uses it
   */
  public static Behavior<Command> create(
      TopicContext shared,
      TopicName name,
      Ownership ownership,
      Function<ActorContext<Command>, Host> host) {
    return Behaviors.setup(
        context ->
            Behaviors.withStash(
                STASH_MAX,
                early -> new Topic(context, early, shared, name, ownership, host.apply(context))));
  }

  /** Forwards waiting commands to the topic's next actor, or rejects them. */
  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      idleCheck.stopped();
      List<Command> waiting = new ArrayList<>();
      stored.ifPresent(waiting::add);
      waiting.addAll(changes);
      early.forEach(waiting::add);
      for (Command command : waiting) {
        if (phase != Phase.GONE) {
          host.forward(command);
        } else if (command instanceof Ask asked) {
          asked.refuse(BrokerException.noTopic());
        } else {
          getContext().getSystem().deadLetters().tell(command); // UndeliveredResponder rejects it
        }
      }
    }
    return Behaviors
        .unhandled(); // so that Akka stops the topic when a watched partition terminates
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    Phase before = phase;
    attempt(command, this::execute);
    while (phase == Phase.OPEN && !isLeaving && !kept.isWriting() && !changes.isEmpty()) {
      attempt(changes.remove(), this::onOpenCommand);
    }
    if (phase == Phase.GONE || (isLeaving && !kept.isWriting() && !isPurging())) {
      return Behaviors.stopped();
    }
    return phase == Phase.OPEN && before != Phase.OPEN ? early.unstashAll(this) : this;
  }

  private <C extends Command> void attempt(C command, Consumer<C> handler) {
    try {
      handler.accept(command);
    } catch (RuntimeException failure) {
      if (!UndeliveredResponder.failed(command)) {
        throw failure;
      }
      getContext().getLog().error("topic {}: failed to handle a request", name, failure);
    }
  }

  private void execute(Command command) {
    if (command instanceof Kept reply) {
      if (kept.replied(reply.reply())) {
        onRecovered();
      } else if (reply.reply() instanceof EventKeeper.Unreadable<TopicState> unreadable) {
        host.unreadable(unreadable.reason());
      } else if (phase == Phase.OPEN
          && (stored.isPresent() || kept.state().revision() != current.revision())) {
        start(); // a write that has failed may have changed the state too
      }
    } else if (command instanceof ChannelsKnown known) {
      createTopic(known.spec(), known.listing());

    } else if (command instanceof PartitionReady partition) {
      ready.set(partition.partition());
      openWhenReady();
    } else if (command instanceof PartitionUnreadable partition) {
      host.unreadable(partition.reason());
    } else if (command instanceof PartitionDeleted partition) {
      onPartitionDeleted(partition.partition());
    } else if (command == DeletePartitions.INSTANCE) {
      deletePartitions();
    } else if (command instanceof Purged) {
      phase = Phase.GONE;

      host.closed(kept.state());
    } else if (command == Leave.INSTANCE) {
      isLeaving = true;
    } else if (isLeaving) {
      host.forward(command);
    } else {
      onTopicCommand(command);
    }
  }

  private void onTopicCommand(Command command) {
    if (command instanceof Reconciled result) {
      onReconciled(result);
    } else if (command == Reconcile.INSTANCE) {
      onRecovered();
    } else if (command instanceof CheckIdle check) {
      idleCheck.onCheck(check);
    } else if (command == IdleTick.INSTANCE) {
      idleCheck.onTick();
    } else if (command instanceof PartitionIdle reply) {
      idleCheck.onReply(reply);
    } else if (command == Held.INSTANCE) {
      idleCheck.onHeld();
    } else if (command instanceof Converged report) {
      convergence.add(report);
      if (phase == Phase.OPEN) {
        onConverged(report);
      }
    } else if (command == Announce.INSTANCE
        || command == Wake.INSTANCE
        || command instanceof ResendState) {
      repeat(command);
    } else if (command instanceof Attach attach && phase != Phase.RECOVERING) {
      onAttach(attach);
    } else if (command instanceof Describe describe && phase != Phase.RECOVERING) {
      onDescribe(describe);
    } else if (phase == Phase.OPEN) {
      onOpenCommand(command);
    } else {
      stash(command);
    }
  }

  /** Repeats what another node may have missed. A starting topic does all of this anyway. */
  private void repeat(Command command) {
    isResending &= !(command instanceof ResendState);
    if (phase != Phase.OPEN) {
      return;
    }
    if (command == Announce.INSTANCE) {
      host.opened(current);
    } else if (command instanceof ResendState resend) {
      sendState(resend.retries());
    } else {
      convergence.clear(); // the state also starts a partition that has moved
      sendState(0);
    }
  }

  private void onOpenCommand(Command command) {
    if (command instanceof Ask ask) {
      onAsk(ask);
    } else if (command instanceof Subscribe subscribe) {
      idleCheck.used();
      host.tell(
          subscribe.partition(),
          new PartitionProtocol.Subscribe(
              subscribe.channel(), subscribe.partition(), subscribe.consumer()));
    } else if (command instanceof Drain drain) {
      onDrain(drain);
    } else if (command instanceof Delete delete) {
      if (kept.isWriting()) { // the write may add partitions
        if (!changes.contains(delete)) {
          changes.add(delete);
        }
      } else if (delete.incarnation() == 0 || delete.incarnation() == kept.state().incarnation()) {
        onDelete();
      }
    } else if (command instanceof ChannelsGone gone) {
      onChannelsGone(gone);
    } else {
      throw new AssertionError("unhandled " + command);
    }
  }

  private void stash(Command command) {
    if (early.contains(command)) {
      return; // a deletion is retried until it completes
    }
    if (!early.isFull()) {
      early.stash(command);
    } else if (command instanceof Ask asked) {
      asked.refuse(
          new BrokerException(
              Reason.NOT_AVAILABLE, "topic " + name + " is starting and has too many requests"));
    } else {
      getContext()
          .getLog()
          .warn(
              "topic {}: too many commands are waiting for the topic to start; dropped {}",
              name,
              command.getClass().getSimpleName());
    }
  }

  // ---- recovery and opening

  private void onRecovered() {
    if (!name.isEphemeral() && kept.state().predates(ownership.recoveredMillis())) {
      getContext().pipeToSelf(host.reconcile(kept.state()), Reconciled::new);
    } else if (host.isLocal() && DamagedTopic.isDamaged(shared, name, kept.state())) {
      getContext()
          .pipeToSelf(
              DamagedTopic.repair(getContext(), shared, name, kept.state()), Reconciled::new);
    } else {
      resumeStored();
    }
  }

  private void onReconciled(Reconciled result) {
    Runnable retry = () -> tellSelf(RECONCILE_RETRY_DELAY, Reconcile.INSTANCE);
    if (result.failure() != null) {
      if (BrokerException.unwrap(result.failure()) instanceof BrokerException refusal) {
        rejectEarly(refusal);
      }
      retry.run();
    } else if (result.state().equals(kept.state())) {
      resumeStored();
    } else {
      shared.listener().topicRecovered(name, result.state().channels());
      kept.persist(
          List.of(new TopicEvent.TopicRecovered(result.state())), this::resumeStored, retry);
    }
  }

  /** The senders of other commands repeat them. */
  private void rejectEarly(BrokerException refusal) {
    early.forEach(
        command -> {
          if (command instanceof Attach attach) {
            attach.user().tell(new NotCreated(refusal.getMessage()));
          } else if (command instanceof Ask ask) {
            ask.refuse(refusal);
          }
        });
    early.clear();
  }

  private void resumeStored() {
    TopicState state = kept.state();
    if (state.phase() == TopicState.Phase.DELETED) { // an interrupted deletion
      phase = Phase.DELETING;
      host.startPartitions(state); // the partitions ask the topic what to remove
      if (!host.isLocal()) {
        deletePartitions();
      }
    } else if (state.isLive()) {
      start();
    } else {
      createIfWanted();
    }
  }

  /** Creates the topic only if one of the waiting nodes requested its creation. */
  private void createIfWanted() {
    phase = Phase.STARTING; // from now on, requests from nodes get a reply
    List<Command> waiting = new ArrayList<>();
    early.forEach(waiting::add);
    early.clear();
    waiting.forEach(this::execute);
    if (phase == Phase.STARTING) {
      phase = Phase.GONE;
      host.closed(kept.state());
    }
  }

  /**
   * Stores the new topic with the channels that it has on other nodes; retries until that succeeds.
   */
  private void createTopic(TopicSpec spec) {
    phase = Phase.CREATING;
    getContext()
        .pipeToSelf(
            shared.knownChannels().of(name),
            (listing, failure) ->
                new ChannelsKnown(
                    spec, listing == null ? Listing.incomplete(failure.toString()) : listing));
  }

  private void createTopic(TopicSpec spec, Listing listing) {
    List<TopicEvent> events = NewTopic.events(name, spec, listing, NodeClock.millis());
    long partitions = AdoptChannels.after(TopicState.NONE, events).spec().indexes().length;
    Map<ChannelName, Long> added = new HashMap<>();
    listing.channels().forEach(channel -> added.put(channel, partitions));
    String full = mayUseReserve ? null : shared.reserve().refusal(TopicOrPartition.of(name));
    String refusal = full == null ? shared.heap().refusal(name, partitions, added) : full;
    if (refusal != null) {
      host.notCreated(refusal);
      phase = Phase.GONE;
      return;
    }
    if (!listing.isComplete()) {
      firstListing = Optional.of(listing);
    }
    kept.persist(
        events,
        this::start,
        () -> {
          host.refused("the topic could not be stored");
          createTopic(spec);
        });
  }

  private void start() {
    phase = Phase.STARTING;
    host.startPartitions(kept.state());
    openWhenReady();
  }

  /**
   * Opens the topic when its partitions are ready. In a cluster, users locate and await them
   * themselves.
   */
  private void openWhenReady() {
    boolean areReady = !host.isLocal() || ready.cardinality() == indexes().length;
    if (phase == Phase.STARTING && areReady) {
      phase = Phase.OPEN;
      discoverChannels();
      announce();
      sendState(0);
      stored.ifPresent(ask -> askPartitions(ask, true));
      stored = Optional.empty();
      unpauseVanished();
      idleCheck.opened();
    } else if (phase == Phase.DELETING && areReady) {
      deletePartitions();
    }
  }

  /** Makes the stored state the current one, and tells the users if it concerns them. */
  private void announce() {
    TopicState before = current;
    current = kept.state();
    if (before.isLive()) {
      convergence.changed(before, current);
    }
    if (!before.spec().equals(current.spec())
        || OrderingRules.ordersByKey(before) != OrderingRules.ordersByKey(current)
        || !visibleSettings(before).equals(visibleSettings(current))) {
      host.opened(current);
      if (before.isLive() && !host.isLocal()) {
        REANNOUNCE_DELAYS.forEach(after -> tellSelf(after, Announce.INSTANCE));
      }
    }
  }

  private static SettingValues visibleSettings(TopicState state) {
    return state.config().topic().with(TopicSettings.discovering(false));
  }

  /** Sends the state to the partitions that have not reported it. */
  private void sendState(int retries) {
    for (int index : indexes()) {
      if (convergence.lags(index, current)) {
        host.tell(index, new PartitionProtocol.Converge(current));
        resendLater(retries);
      }
    }
  }

  private void resendLater(int retries) {
    if (!isResending) {
      isResending = true;
      tellSelf(RESEND_BACKOFF.delay(retries), new ResendState(retries + 1));
    }
  }

  private void onConverged(Converged report) {
    convergence.confirm(current);
    if (convergence.lags(report.partition(), current)) {
      resendLater(0);
    } else if (!report.absent().isEmpty()) {
      unpauseVanished();
      expireUnused();
    }
  }

  /** If this is skipped or fails, the partitions repeat their reports. */
  private void expireUnused() {
    if (!kept.isWriting()) {
      List<TopicEvent> events = convergence.unused(current).stream().map(this::expiryStep).toList();
      if (!events.isEmpty()) {
        kept.persist(events, () -> {}, this::readStored);
      }
    }
  }

  private TopicEvent expiryStep(ChannelName channel) {
    Instant since = current.settings(channel).unusedSince();
    if (since.equals(Instant.EPOCH)) {
      Instant now = Instant.ofEpochMilli(NodeClock.millis());
      return new TopicEvent.ChannelConfigured(
          channel, SettingValues.of(ChannelSettings.unusedSince(now)));
    }
    getContext()
        .getLog()
        .warn(
            "topic {}: deleting channel {} because of its expire-unused setting; it has had no"
                + " consumer since {}",
            name,
            channel,
            since);
    return new TopicEvent.ChannelDeleted(channel);
  }

  /** A new ephemeral channel must not inherit the pause of one that has lost its consumers. */
  private void unpauseVanished() {
    List<TopicEvent> events =
        convergence.vanished(current).stream()
            .map(channel -> PauseChannel.event(channel, false))
            .toList();
    if (!events.isEmpty() && !kept.isWriting()) {
      kept.persist(events, () -> {}, this::readStored);
    }
  }

  private boolean isDiscovering() {
    return kept.state().settings().discovering();
  }

  /** Starts or resumes the discovery of channels, if the topic needs it. */
  private void discoverChannels() {
    if (!isDiscovering() || discovery.isPresent()) {
      return;
    }
    Behavior<ChannelDiscovery.Command> behavior =
        ChannelDiscovery.create(
            name,
            getContext().getSelf(),
            shared.knownChannels(),
            firstListing,
            Set.copyOf(kept.state().channels()));
    discovery =
        Optional.of(getContext().spawn(behavior, "discovery", DispatcherSelector.sameAsParent()));
    firstListing = Optional.empty();
  }

  // ---- queries and changes

  /**
   * Stores the changes that the request makes to the topic, and then forwards it to the partitions.
   * Changes are stored one at a time, and each is checked against the result of the one before.
   */
  private void onAsk(Ask ask) {
    if (ask.request().isUse()) {
      idleCheck.used();
    } else {
      idleCheck.interrupt();
    }
    if (ask.request().inPartitions() instanceof OpenChannels open && !open.channels().isEmpty()) {
      withoutChannels.clear();
    }
    if (ask.request() instanceof DeleteChannel delete && isDiscovering()) {
      discovery.ifPresent(it -> it.tell(new ChannelDiscovery.ChannelDeleted(delete.channel())));
    }
    List<TopicEvent> events;
    try {
      if (kept.isWriting() && dependsOnWrite(ask.request())) {
        if (changes.size() >= STASH_MAX) {
          throw BrokerException.notStored("topic " + name + " has too many changes in progress");
        }
        changes.add(ask);
        return;
      }
      events = ask.request().events(kept.state());
      TopicSpec spec = specAfter(events);
      // A partition that is merely cut off from this node would accept messages without the
      // channel. That includes the retry of a creation whose outcome was unknown.
      boolean addsChannel =
          ask.request().inPartitions() instanceof OpenChannels open
              && (!events.isEmpty() || convergence.isAdding(open.channels()));
      requireAvailable(addsChannel ? spec.indexes() : ask.request().requiredPartitions(spec));
      requireRoom(ask.request(), events, spec);
    } catch (BrokerException refusal) {
      ask.refuse(refusal);
      return;
    }
    if (events.isEmpty()) {
      askPartitions(ask, false);
      return;
    }
    kept.persist(
        events,
        () -> stored = Optional.of(ask),
        () -> {
          newChannels(ask.request(), events)
              .forEach(channel -> shared.heap().release(name, channel));
          ask.refuse(BrokerException.unknown(NOT_CONFIRMED));
          readStored();
        });
  }

  /** A request that stores nothing does not wait, so consumers can subscribe while writes fail. */
  private boolean dependsOnWrite(TopicRequest request) {
    try {
      return !request.events(kept.state()).isEmpty();
    } catch (BrokerException refusal) {
      return true; // the write may remove the reason
    }
  }

  /** Determines the outcome of a failed write with an empty one. Further changes wait for it. */
  private void readStored() {
    kept.persist(List.of(), () -> {}, this::readStored);
  }

  private TopicSpec specAfter(List<TopicEvent> events) {
    TopicSpec spec = current.spec();
    for (TopicEvent event : events) {
      spec = spec.apply(event);
    }
    return spec;
  }

  private void requireAvailable(int[] partitions) {
    Optional<String> reason = shared.directory().unavailableReason(name, partitions);
    if (reason.isPresent()) {
      throw BrokerException.notStored(reason.get());
    }
  }

  /** Reserves memory for the partitions and channels that a request adds, or rejects it. */
  private void requireRoom(TopicRequest request, List<TopicEvent> events, TopicSpec spec) {
    long total = spec.indexes().length;
    long added = total - indexes().length;
    if (added > 0 && name.isEphemeral()) {
      throw new BrokerException(
          Reason.INVALID,
          "an ephemeral topic has one partition, so it can neither expand nor use when-limited=overflow");
    }
    Map<ChannelName, Long> channels = new HashMap<>();
    if (added > 0) {
      current.channels().forEach(channel -> channels.put(channel, added));
      running().forEach(channel -> channels.put(channel, added));
    }
    newChannels(request, events).forEach(channel -> channels.put(channel, total));
    String refusal = shared.heap().refusal(name, added, channels);
    if (refusal != null) {
      throw BrokerException.notStored(refusal);
    }
  }

  private int[] indexes() {
    return kept.state().spec().indexes();
  }

  /** The channels that a request would add. Ephemeral channels are tracked only by partitions. */
  private Stream<ChannelName> newChannels(TopicRequest request, List<TopicEvent> events) {
    Set<ChannelName> named =
        request.inPartitions() instanceof OpenChannels open ? open.channels() : Set.of();
    return Stream.concat(
        events.stream()
            .filter(TopicEvent.ChannelCreated.class::isInstance)
            .map(event -> ((TopicEvent.ChannelCreated) event).channel()),
        named.stream().filter(each -> each.isEphemeral() && !running().contains(each)));
  }

  /** The channels that run on this node. */
  private Set<ChannelName> running() {
    TopicStats stats = shared.stats().topics().get(name);
    return stats == null ? Set.of() : stats.channels().keySet();
  }

  private void askPartitions(Ask ask, boolean isStored) {
    PartitionRequest request = ask.request().inPartitions();
    int[] partitions = request.partitionsIn(current.spec());
    for (int index : partitions) {
      if (!current.spec().has(index)) {
        ask.refuse(BrokerException.noPartition(index, current.partitions()));
        return;
      }
    }
    if (!isStored && shared.directory().unavailableReason(name, partitions).isPresent()) {
      partitions =
          IntStream.concat(
                  IntStream.of(ask.request().requiredPartitions(current.spec())),
                  IntStream.of(partitions)
                      .filter(index -> shared.directory().unavailableReason(name, index).isEmpty()))
              .distinct()
              .toArray();
    }
    ask.replyTo()
        .tell(new PartitionReply.Expected(IntStream.of(partitions).boxed().toList(), isStored));
    for (int index : partitions) {
      if (!isStored && convergence.tryRemind(index, current)) { // a change has just sent it
        host.tell(index, new PartitionProtocol.Converge(current));
      }
      host.tell(index, new PartitionProtocol.Ask(request, current.revision(), ask.replyTo()));
    }
  }

  private void onDrain(Drain drain) {
    int count = indexes().length;
    ActorRef<Done> counter = getContext().spawnAnonymous(Countdown.create(count, drain.replyTo()));
    for (int index : indexes()) {
      host.tell(index, new PartitionProtocol.Drain(counter));
    }
  }

  private void onChannelsGone(ChannelsGone gone) {
    withoutChannels.set(gone.partition());
    if (name.isEphemeral() && withoutChannels.cardinality() == kept.state().partitions()) {
      host.deserted();
    }
  }

  private void tellSelf(Duration after, Command command) {
    getContext().scheduleOnce(after, getContext().getSelf(), command);
  }

  // ---- other nodes

  /** A deposed topic does not reply, because it may miss a re-creation. Gateways retry. */
  private void onAttach(Attach attach) {
    if (!ownership.isValid()) {
      return;
    }
    if (attach.create() || !host.isLocal()) {
      idleCheck.used();
    }
    // Even a stored local topic may have to be created: a crash can leave its log empty.
    boolean mayCreate = attach.create() || host.isLocal();
    mayUseReserve |= mayCreate && !attach.needsSpace();
    TopicState state = kept.state();
    if (phase == Phase.CREATING) {
      host.attached(
          attach.user(), TopicState.NONE); // gets a reply once the topic is known to be stored
    } else if (state.isLive()) {
      host.attached(attach.user(), state);
    } else if (state.phase() == TopicState.Phase.NONE && mayCreate) {
      host.attached(attach.user(), state);
      createTopic(attach.spec());
    } else if (mayCreate) {
      host.attached(
          attach.user(), state); // it is notified when the topic is gone, and re-creates it
      rejectIfDeletionIsBlocked();
    } else {
      attach.user().tell(Gone.INSTANCE);
    }
  }

  /**
   * Replies to a starting partition. A topic that is being deleted also replies, so that the
   * partition is removed. A topic that is still being created does not, because its creation may be
   * retried with another incarnation, and neither does a deposed one. Partitions retry the request.
   */
  private void onDescribe(Describe describe) {
    if (phase == Phase.CREATING || !ownership.isValid()) {
      return;
    }
    TopicState state = kept.state();
    boolean isGone = !state.spec().has(describe.partition()) || deleted.get(describe.partition());
    describe.replyTo().tell(isGone ? NotDescribed.INSTANCE : new Described(state));
  }

  // ---- deletion

  private void onDelete() {
    phase = Phase.DELETING;
    kept.persist(List.of(TopicEvent.TopicDeleted.INSTANCE), this::deletePartitions, this::onDelete);
  }

  /** Tells the partitions to delete their data, and retries until all have confirmed. */
  private void deletePartitions() {
    if (deleted.cardinality() == indexes().length) {
      return;
    }
    for (int index : indexes()) {
      if (!deleted.get(index)) {
        host.tell(index, new PartitionProtocol.Delete(whenDeleted(index)));
      }
    }
    if (!host.isLocal()) {
      tellSelf(DELETE_RETRY_INTERVAL, DeletePartitions.INSTANCE);
      rejectIfDeletionIsBlocked();
    }
  }

  private void rejectIfDeletionIsBlocked() {
    shared.directory().unavailableReason(name, indexes()).ifPresent(host::refused);
  }

  private ActorRef<Done> whenDeleted(int partition) {
    ActorRef<Command> self = getContext().getSelf();
    return getContext()
        .spawnAnonymous(Countdown.one(done -> self.tell(new PartitionDeleted(partition))));
  }

  /** A transfer waits for the purge, which could otherwise hit the next leader's new topic. */
  private boolean isPurging() {
    return phase == Phase.DELETING && deleted.cardinality() == indexes().length;
  }

  private void onPartitionDeleted(int partition) {
    boolean isNew = !deleted.get(partition);
    deleted.set(partition);
    if (isNew && isPurging()) {
      LeadershipLostException.check(ownership); // the next leader may have re-created the topic
      kept.stopKeeper();
      getContext()
          .pipeToSelf(
              name.isEphemeral()
                  ? CompletableFuture.completedFuture(Done.getInstance())
                  : shared.purge().purge(TopicState.persistenceId(name)),
              (done, failure) -> new Purged());
    }
  }

  // ---- passivation

  /**
   * Stops the topic together with its partitions when all are idle.
   *
   * <pre>
   * query the partitions ──► hold new commands ──► passivate the partitions ──► stop
   * </pre>
   *
   * <p>Appends bypass the topic, so a partition may still decline the last step. A local topic then
   * restarts the others. With a shared store, the next command does that.
   */
  private final class IdleCheck {
    private final Duration timeout = IdleTimeout.of(getContext().getSystem());
    private final List<ActorRef<Done>> callers = new ArrayList<>(0);
    private Cancellable tick =
        getContext().scheduleOnce(timeout, getContext().getSelf(), IdleTick.INSTANCE);
    private int retries;
    private OptionalLong usedNanos = OptionalLong.empty();
    private Step step = Step.NONE;
    private long round;
    private long unusedMillis;
    private int missingReplies;
    private boolean isIdle; // so far in this attempt

    void used() {
      usedNanos = OptionalLong.of(NodeClock.monotonicNanos());
      interrupt();
    }

    void interrupt() {
      isIdle = false;
    }

    void onCheck(CheckIdle check) {
      if (step == Step.NONE) {
        callers.add(check.replyTo());
        begin(check.unusedMillis());
      } else {
        check.replyTo().tell(Done.getInstance());
      }
    }

    /** Also replaces a query whose replies were lost. */
    void onTick() {
      if (step == Step.NONE || step == Step.QUERYING) {
        begin(timeout.toMillis());
      }
    }

    private void begin(long wantedMillis) {
      unusedMillis = wantedMillis;
      isIdle =
          usedNanos.isEmpty()
              || NodeClock.monotonicNanos() - usedNanos.getAsLong()
                  >= TimeUnit.MILLISECONDS.toNanos(wantedMillis);
      if (mayStop()) {
        tickAfter(timeout);
        askPartitions(Step.QUERYING);
      } else {
        giveUp();
      }
    }

    private boolean mayStop() {
      return isIdle
          && phase == Phase.OPEN
          && !name.isEphemeral()
          && ownership.isValid()
          && !kept.isWriting()
          && !isDiscovering()
          && IntStream.of(indexes()).noneMatch(index -> convergence.lags(index, current));
    }

    private void askPartitions(Step next) {
      step = next;
      missingReplies = indexes().length;
      var command =
          new PartitionProtocol.Passivate(
              ++round,
              current.revision(),
              unusedMillis,
              next == Step.QUERYING,
              getContext().getSelf());
      IntStream.of(indexes()).forEach(index -> host.tell(index, command));
    }

    void onReply(PartitionIdle reply) {
      if (reply.round() != round) {
        return;
      }
      isIdle &= reply.isIdle();
      if (step == Step.STOPPING && reply.isIdle()) {
        ready.clear(reply.partition());
        host.passivated(reply.partition());
      }
      if (--missingReplies > 0) {
        return;
      }
      if (step == Step.STOPPING) {
        if (isIdle && early.isEmpty()) {
          stop();
        } else {
          start();
        }
      } else if (mayStop()) {
        step = Step.HOLDING;
        host.hold();
      } else {
        giveUp();
      }
    }

    void onHeld() {
      if (step != Step.HOLDING) {
        return; // for a predecessor that has failed
      } else if (!mayStop()) {
        resume();
        return;
      }
      phase = Phase.PASSIVATING;
      askPartitions(Step.STOPPING);
      if (!host.isLocal()) {
        stop(); // the held commands must not wait for another node
      }
    }

    private void stop() {
      host.passivated();
      isLeaving = true;
    }

    void opened() {
      if (step == Step.STOPPING) {
        resume();
      }
    }

    private void resume() {
      host.resume(current);
      giveUp();
    }

    /** A topic that was started without a client tries again soon, because its work is brief. */
    private void giveUp() {
      step = Step.NONE;
      round++;
      answerCallers();
      var backoff = new Backoff(IDLE_RETRY_DELAY, timeout.dividedBy(2));
      tickAfter(usedNanos.isEmpty() ? backoff.exactDelay(retries++) : backoff.max());
    }

    private void tickAfter(Duration delay) {
      tick.cancel();
      tick = getContext().scheduleOnce(delay, getContext().getSelf(), IdleTick.INSTANCE);
    }

    private void answerCallers() {
      callers.forEach(caller -> caller.tell(Done.getInstance()));
      callers.clear();
    }

    void stopped() {
      tick.cancel();
      answerCallers();
    }
  }
}
