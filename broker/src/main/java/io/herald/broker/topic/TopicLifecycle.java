package io.herald.broker.topic;

import akka.Done;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.Freeze;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol.Ask;
import io.herald.broker.api.TopicProtocol.Attach;
import io.herald.broker.api.TopicProtocol.Attached;
import io.herald.broker.api.TopicProtocol.CheckIdle;
import io.herald.broker.api.TopicProtocol.Command;
import io.herald.broker.api.TopicProtocol.Converged;
import io.herald.broker.api.TopicProtocol.Delete;
import io.herald.broker.api.TopicProtocol.Describe;
import io.herald.broker.api.TopicProtocol.Described;
import io.herald.broker.api.TopicProtocol.Description;
import io.herald.broker.api.TopicProtocol.GatewayConverged;
import io.herald.broker.api.TopicProtocol.Gone;
import io.herald.broker.api.TopicProtocol.Leave;
import io.herald.broker.api.TopicProtocol.NotCreated;
import io.herald.broker.api.TopicProtocol.NotDescribed;
import io.herald.broker.api.TopicProtocol.Notice;
import io.herald.broker.api.TopicProtocol.PartitionIdle;
import io.herald.broker.api.TopicProtocol.Rejected;
import io.herald.broker.api.TopicProtocol.Wake;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Change.OpenChannels;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.request.TopicVersion;
import io.herald.common.retry.Backoff;
import io.herald.config.ChannelSettings;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The state machine of a topic's lifecycle: each input changes the phase and returns the {@link
 * Effect}s that {@link Topic} executes. It has no clock and does no I/O, and uses actor references
 * only as addresses. Not thread-safe.
 *
 * <pre>
 * phase     input                    next      effects
 * LOADING   Loaded, with repairs     LOADING   store the repaired state
 *           Loaded, Stored           by state  resume; no topic: ABSENT, live: OPEN,
 *                                              deleted: DELETING
 * ABSENT    (on entry)                         suspend
 *           Attach that creates      CREATING  if it fits: resume, query the other servers
 *           Suspended                STOPPED
 * CREATING  Listed, without room     ABSENT    reject the gateways
 *           Listed                   CREATING  store the creation
 *           Stored                   OPEN      send the state
 * OPEN      Ask                      OPEN      store its events, if any; then ask the partitions
 *           Stored, Timer.RESEND     OPEN      send the state
 *           Delete                   DELETING  store the deletion, after the earlier changes
 *           Timer.IDLE, CheckIdle    QUERYING  if it is unused: query the partitions
 * QUERYING  all partitions idle      STOPPING  suspend
 * STOPPING  Suspended                STOPPED   passivate the partitions
 * (both)    any use or write         OPEN      resume, and handle it as in OPEN
 * DELETING  Stored, Timer.RESEND     DELETING  send the state
 *           all partitions Converged PURGING   suspend
 * PURGING   Suspended                PURGING   purge the topic's log
 *           Purged                   STOPPED   tell the gateways and deletions that it is gone
 * any       Leave                    STOPPED   once no write or purge is in progress
 * </pre>
 *
 * <p><b>Waiting.</b> The {@code ShardHost} buffers the topic's commands at startup and after each
 * "suspend" effect, until the next "resume" effect. If the topic's actor stops instead, the
 * commands go to its successor. In this class, a command waits only for the write in progress.
 *
 * <p><b>Convergence.</b> "Send the state" sends the topic's state to each partition and gateway
 * that has not confirmed it, and repeats until all have. The topic never waits for a partition to
 * start. A deletion is a state like any other, except that a partition confirms it only after
 * purging its data.
 *
 * <p><b>A deletion during a start</b> therefore needs no special handling. The client's request
 * waits in {@link Topics} until its gateway has reached the topic and its partitions, and fails if
 * that takes too long. A {@link TopicDeletion} then keeps sending Delete, with the topic's
 * incarnation. If the topic is LOADING again by then, the command waits in the {@code ShardHost}.
 * If it is CREATING, the command is for an earlier incarnation and is ignored. A partition that is
 * still starting gets the deleted state once it has started, and the topic stays DELETING until
 * then, even across a crash.
 *
 * <p><b>Late requests.</b> The version condition of a request is checked when the request is
 * executed, not when it arrives, because it may be queued behind its own retry.
 *
 * <p><b>Failed writes.</b> A repair, creation, deletion or purge is retried until it succeeds. For
 * any other change, the caller is told that the outcome is unknown, and the topic reloads its state
 * from the store.
 */
final class TopicLifecycle {
  enum Phase {
    LOADING,
    ABSENT,
    CREATING,
    OPEN,
    QUERYING,
    STOPPING,
    DELETING,
    PURGING,
    STOPPED
  }

  interface Node {
    /** Whether the node still leads the topic's shard. */
    boolean isLeader();

    long millis();

    long monotonicMillis();

    /** Why one of these partitions is known to be unavailable; empty if none is known to be. */
    Optional<String> unavailableReason(int... partitions);

    Freeze freeze();

    /** Why the disk has no room for a new topic; empty if it has. */
    Optional<String> diskRejection();

    /**
     * Reserves memory for the partitions in {@code spec} and the {@code channels} that the topic
     * does not have yet.
     *
     * @return why the memory is not available; empty if it was reserved
     */
    Optional<String> reserve(TopicState topic, TopicSpec spec, Set<ChannelName> channels);

    /** Whether the topic's state may take this much more heap. */
    boolean hasHeap(long moreBytes);
  }

  // ---- inputs, besides the commands of TopicProtocol

  /** The first input; {@code repaired} equals {@code stored} unless the store has lost changes. */
  record Loaded(TopicState stored, TopicState repaired) implements Command {}

  /** The result of {@link QueryServers}. */
  record Listed(Attach creator, Listing listing) implements Command {}

  /** The result of {@link Store}; empty if it has failed, with an unknown outcome. */
  record Stored(Optional<TopicState> state) implements Command {}

  /**
   * Confirms that {@code ShardHost} has delivered all earlier commands and now buffers new ones.
   */
  record Suspended(long round) implements Command {}

  record Purged() implements Command {}

  enum Timer implements Command {
    RESEND,
    IDLE
  }

  sealed interface Effect {}

  record Send<M>(ActorRef<M> to, M message) implements Effect {}

  record ToPartition(int index, long incarnation, PartitionProtocol.Command command)
      implements Effect {}

  /** Forwards an unhandled command to the actor that runs this topic next, on any node. */
  record Forward(Command command) implements Effect {}

  /** Stores events atomically. An empty list only reloads the state after a failed write. */
  record Store(List<TopicEvent> events) implements Effect {}

  /** Asks other servers for the channels and settings that the new topic inherits. */
  record QueryServers(Attach creator) implements Effect {}

  /** Tells the node that the topic has new partitions or settings, or does not exist. */
  record Announce(TopicState state) implements Effect {}

  record Suspend(Suspended confirmation) implements Effect {}

  record Resume() implements Effect {}

  record Purge() implements Effect {}

  /** Starts a timer, or restarts it. */
  record Schedule(Timer timer, Duration delay) implements Effect {}

  /** Logs a warning; {@code cause} may be null. */
  record Warn(String message, Throwable cause) implements Effect {}

  /** Maximum number of commands that wait for a write; the rest are rejected. */
  private static final int CHANGES_MAX = 10_000;

  private static final Backoff RESEND = new Backoff(Duration.ofSeconds(3), Duration.ofSeconds(30));

  /** The initial backoff between attempts to passivate a topic that no client has used. */
  private static final Duration IDLE_RETRY_DELAY = Duration.ofMillis(200);

  private record Write(List<TopicEvent> events, Optional<Ask> caller) {}

  private final TopicName name;
  private final ActorRef<Command> self;
  private final Duration idleTimeout;
  private final Node node;
  private final Convergence convergence = new Convergence();
  private final Set<Command> changes = new LinkedHashSet<>(); // queued during a write
  private final Set<ActorRef<Description>> deletions = new LinkedHashSet<>(); // awaiting the purge
  private List<Effect> effects = new ArrayList<>();

  private Phase phase = Phase.LOADING;
  private TopicState state = TopicState.NONE; // the last state that was stored
  private Write write; // null unless a write is in progress
  private long announcedRevision; // gateways with an older revision need an update
  private int resends; // 0 while the resend timer is off
  private boolean isLeaving;

  private long round; // numbers the Passivate and Suspend requests, to detect late replies
  private CheckIdle check; // the idle check in progress; null unless QUERYING or STOPPING
  private int missingReplies;
  private int idleRetries;
  private OptionalLong usedMillis = OptionalLong.empty();

  TopicLifecycle(TopicName name, ActorRef<Command> self, Duration idleTimeout, Node node) {
    this.name = name;
    this.self = self;
    this.idleTimeout = idleTimeout;
    this.node = node;
  }

  Phase phase() {
    return phase;
  }

  /** Whether the topic or its partitions may still store a change that has been accepted. */
  boolean isChanging() {
    return switch (phase) {
      case ABSENT, STOPPED -> false;
      case LOADING, CREATING, DELETING, PURGING -> true;
      case OPEN, QUERYING, STOPPING -> write != null || lagging().findAny().isPresent();
    };
  }

  /** Applies an input, and returns its effects in order. */
  List<Effect> on(Command input) {
    dispatch(input);
    while (write == null && !isLeaving && !changes.isEmpty()) {
      Command next = changes.iterator().next();
      changes.remove(next);
      dispatch(next);
    }
    if (write == null && phase != Phase.PURGING) { // a purge must end before the actor stops
      if (isLeaving) {
        phase = Phase.STOPPED;
      } else if (input instanceof Converged || input instanceof Stored) {
        applyReports();
      }
    }
    return takeEffects();
  }

  /** Returns the cleanup effects to execute after the actor has stopped. Valid in any phase. */
  List<Effect> stopped() {
    if (write != null) {
      write.caller().filter(ask -> !ask.request().isRetryable()).ifPresent(this::rejectUnconfirmed);
    }
    changes.forEach(command -> effects.add(new Forward(command)));
    endCheck();
    return takeEffects();
  }

  private List<Effect> takeEffects() {
    List<Effect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }

  private void dispatch(Command input) {
    if (input instanceof Loaded loaded) {
      onLoaded(loaded);
    } else if (input instanceof Stored stored) {
      onStored(stored);
    } else if (input instanceof Attach attach) {
      onAttach(attach);
    } else if (input instanceof Listed listed) {
      onListed(listed);
    } else if (input instanceof Ask ask) {
      onAsk(ask);
    } else if (input instanceof Delete delete) {
      onDelete(delete);
    } else if (input instanceof Purged) {
      onPurged();
    } else if (input instanceof Describe describe && describe.isForDeletion()) {
      describeForDeletion(describe);
    } else if (input instanceof Describe describe) {
      onDescribe(describe);
    } else if (input instanceof Converged report) {
      onConverged(report);
    } else if (input instanceof GatewayConverged report) {
      convergence.add(report);
    } else if (input == Timer.RESEND) {
      sendState(resends);
    } else if (input == Wake.INSTANCE) {
      onWake();
    } else if (input instanceof Suspended suspended) {
      onSuspended(suspended);
    } else if (input == Leave.INSTANCE) {
      isLeaving = true;
    } else {
      dispatchIdleCheck(input);
    }
  }

  private void dispatchIdleCheck(Command input) {
    if (input == Timer.IDLE) {
      reopen(); // abandons an idle check whose replies were lost
      onCheckIdle(new CheckIdle(idleTimeout.toMillis(), null));
    } else if (input instanceof CheckIdle wanted) {
      onCheckIdle(wanted);
    } else if (input instanceof PartitionIdle reply) {
      onPartitionIdle(reply);
    } else {
      throw new AssertionError("unhandled " + input);
    }
  }

  // ---- the stored state

  private void onLoaded(Loaded loaded) {
    if (loaded.repaired().equals(loaded.stored())) {
      adopt(loaded.stored());
    } else {
      store(List.of(new TopicEvent.TopicRecovered(loaded.repaired())), Optional.empty());
    }
  }

  private void store(List<TopicEvent> events, Optional<Ask> caller) {
    reopen();
    write = new Write(events, caller);
    effects.add(new Store(events));
  }

  private void onStored(Stored result) {
    Write done = write;
    write = null;
    if (result.state().isPresent()) {
      adopt(result.state().get());
      done.caller()
          .ifPresent(ask -> askPartitions(ask, true, !done.events().equals(TopicRequest.FENCE)));
      return;
    }
    done.caller().ifPresent(this::rejectUnconfirmed);
    if (phase == Phase.CREATING) {
      tellGateways(new Rejected("the topic could not be stored"));
    }
    if (!isLeaving) {
      store(phase == Phase.OPEN ? List.of() : done.events(), Optional.empty());
    }
  }

  private void adopt(TopicState stored) {
    TopicState before = state;
    state = stored;
    if (phase == Phase.LOADING) {
      effects.add(new Resume());
      effects.add(new Schedule(Timer.IDLE, idleTimeout));
    }
    if (state.phase() == TopicState.Phase.NONE) {
      suspend(Phase.ABSENT);
      return;
    }
    phase = state.isLive() ? Phase.OPEN : Phase.DELETING;
    if (state.isLive() && !forGateways(before).equals(forGateways(state))) {
      announcedRevision = state.revision();
      effects.add(new Announce(state));
    }
    sendState(0);
  }

  private static List<Object> forGateways(TopicState topic) {
    return List.of(topic.spec(), OrderingRules.ordersByKey(topic), topic.config().topic());
  }

  private void suspend(Phase next) {
    phase = next;
    effects.add(new Suspend(new Suspended(++round)));
  }

  private void onSuspended(Suspended suspended) {
    if (suspended.round() != round) {
      return;
    }
    if (phase == Phase.ABSENT) {
      onPurged();
    } else if (phase == Phase.PURGING) {
      effects.add(new Purge());
    } else if (phase == Phase.STOPPING && mayPassivate()) {
      askToPassivate(false); // a partition that was used meanwhile keeps running
      phase = Phase.STOPPED;
    } else {
      reopen();
    }
  }

  // ---- creation

  /**
   * Handles a gateway's request to attach. A former leader does not reply, because the new leader
   * may have re-created the topic. The gateway then retries.
   */
  private void onAttach(Attach attach) {
    if (!node.isLeader()) {
      return;
    }
    used();
    if (!attach.create() && !state.isLive() && phase != Phase.CREATING) {
      effects.add(new Send<>(attach.user(), Gone.INSTANCE));
      return;
    }
    convergence.attach(attach.user());
    if (state.isLive()) {
      effects.add(new Send<>(attach.user(), attached()));
    } else if (phase == Phase.ABSENT) {
      if (hasRoom(attach, NewTopic.events(name, attach.spec(), Listing.NONE, 0))) {
        phase = Phase.CREATING;
        effects.add(new Resume());
        effects.add(new QueryServers(attach));
      }
    } else if (phase == Phase.DELETING) { // the gateway retries after the deletion
      node.unavailableReason(indexes())
          .ifPresent(reason -> effects.add(new Send<>(attach.user(), new Rejected(reason))));
    }
  }

  private Attached attached() {
    return new Attached(
        state.incarnation(),
        state.revision(),
        state.spec(),
        OrderingRules.ordersByKey(state),
        state.config().topic(),
        self);
  }

  private void onListed(Listed listed) {
    Attach creator = listed.creator();
    List<TopicEvent> events =
        NewTopic.events(name, creator.spec(), listed.listing(), node.millis());
    if (hasRoom(creator, events)) {
      store(events, Optional.empty());
    } else {
      suspend(Phase.ABSENT);
    }
  }

  /** Checks disk space and reserves memory for a new topic. On failure, tells the gateways why. */
  private boolean hasRoom(Attach creator, List<TopicEvent> events) {
    boolean isForDeadLetters = !creator.needsSpace() && !name.isEphemeral();
    Optional<String> rejection =
        Optional.of(Freeze.REJECTION)
            .filter(any -> node.freeze().rejects(isForDeadLetters))
            .or(() -> node.diskRejection().filter(any -> creator.needsSpace()))
            .or(() -> reserve(events, Set.of()));
    rejection.ifPresent(reason -> tellGateways(new NotCreated(reason)));
    return rejection.isEmpty();
  }

  private Optional<String> reserve(List<TopicEvent> events, Set<ChannelName> opened) {
    Set<ChannelName> channels = new HashSet<>(opened);
    channels.removeIf(channel -> !channel.isEphemeral());
    for (TopicEvent event : events) {
      if (event instanceof TopicEvent.ChannelCreated created) {
        channels.add(created.channel());
      }
    }
    return node.reserve(state, specAfter(events), channels);
  }

  private TopicSpec specAfter(List<TopicEvent> events) {
    TopicSpec spec = state.spec();
    for (TopicEvent event : events) {
      spec = spec.apply(event);
    }
    return spec;
  }

  // ---- requests

  /**
   * Executes a request, or queues it behind the write in progress, so that each change is validated
   * against the result of the previous one.
   */
  private void onAsk(Ask ask) {
    if (ask.request().isUse()) {
      used();
    }
    reopen();
    try {
      if (!state.isLive()) {
        reject(ask, BrokerException.noTopic());
      } else if (write == null || (phase == Phase.OPEN && storesNothing(ask.request()))) {
        execute(ask);
      } else if (changes.size() < CHANGES_MAX) {
        changes.add(ask);
      } else {
        reject(
            ask, BrokerException.notStored("topic " + name + " has too many changes in progress"));
      }
    } catch (BrokerException rejection) {
      reject(ask, rejection);
    } catch (RuntimeException bug) { // thrown by the request's code; nothing has changed yet
      effects.add(new Warn("failed to handle a request", bug));
      reject(ask, BrokerException.notStored("internal error; see the log of the topic's node"));
    }
  }

  /** Requests without events skip the write queue, so consumers can subscribe while writes fail. */
  private boolean storesNothing(TopicRequest request) {
    try {
      return request.events(state).isEmpty();
    } catch (BrokerException rejection) {
      return false; // the request may be valid after the write in progress
    }
  }

  private void execute(Ask ask) {
    TopicVersion version = TopicVersion.of(state);
    if (!ask.ifVersion().orElse(version).equals(version)) {
      effects.add(new Send<>(ask.replyTo(), new PartitionReply.Outdated(version)));
    } else if (ask.request() instanceof DeleteChannel delete && delete.isMissingIn(state)) {
      // The channel is already gone from the topic's state. Check the partitions anyway,
      // because an earlier deletion may not have reached them all.
      apply(new Ask(new PartitionRequest.AwaitChannel(delete.channel()), ask.replyTo()));
    } else {
      apply(ask);
    }
  }

  private void apply(Ask ask) {
    List<TopicEvent> events = permittedEvents(ask.request());
    TopicSpec spec = specAfter(events);
    if (name.isEphemeral() && spec.indexes().length > 1) {
      throw new BrokerException(
          BrokerException.Reason.INVALID,
          "an ephemeral topic has one partition,"
              + " so it can neither expand nor use when-limited=overflow");
    }
    Set<ChannelName> opened =
        ask.request().inPartitions() instanceof OpenChannels open ? open.channels() : Set.of();
    // Reject a new channel unless all partitions are available. An unreachable partition may still
    // accept messages from other nodes, and the new channel would miss them.
    boolean addsChannel =
        opened.stream().anyMatch(each -> !events.isEmpty() || state.origin(each).isPending());
    Optional<String> rejection =
        node.unavailableReason(
                addsChannel ? spec.indexes() : ask.request().requiredPartitions(spec))
            .or(() -> reserve(events, opened))
            .or(() -> ask.request().heapRejection(state, events, node::hasHeap));
    if (rejection.isPresent()) {
      reject(ask, BrokerException.notStored(rejection.get()));
    } else if (events.isEmpty()) {
      askPartitions(ask, addsChannel, false);
    } else {
      store(events, Optional.of(ask));
    }
  }

  private List<TopicEvent> permittedEvents(TopicRequest request) {
    List<TopicEvent> events = request.events(state);
    if (node.freeze().rejects(request.isSettlement())
        && (!events.isEmpty() || Freeze.isChange(request))) {
      throw BrokerException.notStored(Freeze.REJECTION);
    }
    return events;
  }

  private void askPartitions(Ask ask, boolean needsAll, boolean isStored) {
    PartitionRequest request = ask.request().inPartitions();
    int[] required = ask.request().requiredPartitions(state.spec());
    List<Integer> partitions = new ArrayList<>();
    for (int index : request.partitionsIn(state.spec())) {
      if (!state.spec().has(index)) {
        reject(ask, BrokerException.noPartition(index, state.partitions()));
        return;
      } else if (needsAll
          || node.unavailableReason(index).isEmpty()
          || IntStream.of(required).anyMatch(each -> each == index)) {
        partitions.add(index);
      }
    }
    effects.add(new Send<>(ask.replyTo(), new PartitionReply.Expected(partitions, isStored)));
    for (int index : partitions) {
      if (!isStored && convergence.tryRemind(index, state)) { // a write already sends the state
        tellPartition(index, new PartitionProtocol.Converge(state));
      }
      tellPartition(index, new PartitionProtocol.Ask(request, state.revision(), ask.replyTo()));
    }
  }

  private void rejectUnconfirmed(Ask ask) {
    reject(ask, BrokerException.unknown("the store has not confirmed the change"));
  }

  private void reject(Ask ask, BrokerException reason) {
    effects.add(
        new Send<>(ask.replyTo(), new PartitionReply.Rejected(PartitionReply.TOPIC, reason)));
  }

  // ---- deletion

  private void onDelete(Delete delete) {
    reopen();
    if (phase != Phase.OPEN || delete.incarnation() != state.incarnation()) {
      return;
    } else if (node.freeze().isOn() && !name.isEphemeral()) {
      return; // the request was accepted just before the freeze, and times out
    }
    if (write == null) {
      phase = Phase.DELETING;
      store(List.of(TopicEvent.TopicDeleted.INSTANCE), Optional.empty());
    } else {
      changes.add(delete);
    }
  }

  private void onPurged() {
    phase = Phase.STOPPED;
    effects.add(new Announce(TopicState.NONE));
    tellGateways(Gone.INSTANCE);
    deletions.forEach(each -> effects.add(new Send<>(each, NotDescribed.INSTANCE)));
  }

  /**
   * Tells a {@code TopicDeletion} whether the topic still exists. A deleted topic counts as
   * existing until it is purged, because a deletion is complete only when no partition accepts
   * messages.
   */
  private void describeForDeletion(Describe describe) {
    if (!node.isLeader() || changes.size() + deletions.size() >= CHANGES_MAX) {
      return; // the sender retries
    } else if (phase == Phase.OPEN && changes.contains(new Delete(state.incarnation()))) {
      changes.add(describe);
      return;
    } else if (phase == Phase.DELETING || phase == Phase.PURGING) {
      deletions.add(describe.replyTo());
    }
    boolean exists = state.phase() != TopicState.Phase.NONE;
    effects.add(
        new Send<>(describe.replyTo(), exists ? new Described(state) : NotDescribed.INSTANCE));
  }

  // ---- convergence

  private void sendState(int retries) {
    int before = effects.size();
    lagging().forEach(index -> tellPartition(index, new PartitionProtocol.Converge(state)));
    if (state.isLive()) {
      convergence
          .gatewaysBelow(announcedRevision)
          .forEach(gateway -> effects.add(new Send<>(gateway, attached())));
    }
    resends = 0;
    if (effects.size() > before) {
      resendLater(retries);
    }
  }

  private void resendLater(int retries) {
    resends = retries + 1;
    effects.add(new Schedule(Timer.RESEND, RESEND.exactDelay(retries)));
  }

  /** Resends the state to all partitions, which also starts any that have moved to another node. */
  private void onWake() {
    reopen();
    if (phase == Phase.OPEN) {
      convergence.forgetPartitions();
      sendState(0);
    }
  }

  /**
   * Sends the topic's state to a partition that is starting. A former leader does not reply, and
   * the partition then retries.
   */
  private void onDescribe(Describe describe) {
    int index = describe.partition();
    boolean exists =
        state.spec().has(index)
            && phase != Phase.PURGING
            && (state.isLive() || convergence.lags(index, state));
    if (node.isLeader()) {
      effects.add(
          new Send<>(describe.replyTo(), exists ? new Described(state) : NotDescribed.INSTANCE));
    }
  }

  private void onConverged(Converged report) {
    convergence.add(report);
    if (resends == 0 && convergence.lags(report.partition(), state)) {
      resendLater(0);
    }
  }

  /**
   * Acts on what all partitions have reported. Purges a deleted topic, marks new channels as
   * confirmed, and expires unused channels.
   */
  private void applyReports() {
    if (phase == Phase.DELETING && lagging().findAny().isEmpty()) {
      suspend(Phase.PURGING);
      return;
    }
    List<TopicEvent> events = new ArrayList<>();
    long reported = convergence.reportedByAll(state);
    if (state.origins().values().stream().anyMatch(each -> each.isConfirmedBy(reported))) {
      events.add(new TopicEvent.ChannelsConfirmed(reported));
    }
    for (ChannelName channel :
        node.freeze().isOn() ? Set.<ChannelName>of() : convergence.absentFromAll(state)) {
      // Unpause an ephemeral channel that is gone, so that a re-created one starts unpaused.
      events.add(channel.isEphemeral() ? PauseChannel.event(channel, false) : expiryStep(channel));
    }
    if (!events.isEmpty()) {
      store(events, Optional.empty());
    }
  }

  private TopicEvent expiryStep(ChannelName channel) {
    Instant since = state.settings(channel).unusedSince();
    if (since.equals(Instant.EPOCH)) {
      Instant now = Instant.ofEpochMilli(node.millis());
      return new TopicEvent.ChannelConfigured(
          channel, SettingValues.of(ChannelSettings.unusedSince(now)));
    }
    String why = "because of its expire-unused setting; it has had no consumer since " + since;
    effects.add(new Warn("deleting channel " + channel + " " + why, null));
    return new TopicEvent.ChannelDeleted(channel);
  }

  private int[] indexes() {
    return state.spec().indexes();
  }

  private IntStream lagging() {
    return IntStream.of(indexes()).filter(index -> convergence.lags(index, state));
  }

  private void tellPartition(int index, PartitionProtocol.Command command) {
    effects.add(new ToPartition(index, state.incarnation(), command));
  }

  private void tellGateways(Notice notice) {
    convergence.gatewaysBelow(Long.MAX_VALUE).forEach(to -> effects.add(new Send<>(to, notice)));
  }

  // ---- passivation

  private void used() {
    usedMillis = OptionalLong.of(node.monotonicMillis());
    reopen();
  }

  /** Starts to passivate the topic if it is idle. {@code replyTo} is null for a timer's check. */
  private void onCheckIdle(CheckIdle wanted) {
    if (check != null) {
      effects.add(new Send<>(wanted.replyTo(), Done.getInstance()));
      return;
    }
    check = wanted;
    if (phase == Phase.OPEN && mayPassivate()) {
      phase = Phase.QUERYING;
      missingReplies = indexes().length;
      effects.add(new Schedule(Timer.IDLE, idleTimeout));
      askToPassivate(true);
    } else {
      checkLater();
    }
  }

  private boolean mayPassivate() {
    return usedMillis.stream().allMatch(at -> node.monotonicMillis() - at >= check.unusedMillis())
        && !name.isEphemeral()
        && node.isLeader()
        && write == null
        && !state.settings().discovering()
        && lagging().findAny().isEmpty();
  }

  private void askToPassivate(boolean isQuery) {
    var command =
        new PartitionProtocol.Passivate(
            ++round, state.revision(), check.unusedMillis(), isQuery, self);
    IntStream.of(indexes()).forEach(index -> tellPartition(index, command));
  }

  private void onPartitionIdle(PartitionIdle reply) {
    if (phase == Phase.QUERYING && reply.round() == round) {
      if (!reply.isIdle()) {
        reopen();
      } else if (--missingReplies == 0) {
        suspend(Phase.STOPPING);
      }
    }
  }

  /** Abandons a passivation, if one is in progress. */
  private void reopen() {
    if (phase == Phase.STOPPING) {
      effects.add(new Resume());
    }
    if (phase == Phase.QUERYING || phase == Phase.STOPPING) {
      phase = Phase.OPEN;
      checkLater();
    }
  }

  /**
   * Schedules the next idle check. If no client has used the topic, it was started only for brief
   * background work, so it is checked again soon.
   */
  private void checkLater() {
    endCheck();
    var backoff = new Backoff(IDLE_RETRY_DELAY, idleTimeout.dividedBy(2));
    Duration delay = usedMillis.isEmpty() ? backoff.exactDelay(idleRetries++) : backoff.max();
    effects.add(new Schedule(Timer.IDLE, delay));
  }

  private void endCheck() {
    if (check != null && check.replyTo() != null) {
      effects.add(new Send<>(check.replyTo(), Done.getInstance()));
    }
    check = null;
  }
}
