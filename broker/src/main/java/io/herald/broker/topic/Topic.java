package io.herald.broker.topic;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.api.Freeze;
import io.herald.broker.api.IdleTimeout;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicProtocol.Attach;
import io.herald.broker.api.TopicProtocol.Command;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.loop.FairScheduler;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.stats.TopicStats;
import io.herald.broker.topic.TopicLifecycle.Effect;
import io.herald.broker.topic.TopicLifecycle.Stored;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.routing.ShardHost;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.common.format.DataFormat;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicEvent.PartitionsAdded;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Stores a topic's partitions, channels, settings and paused state, on the leader of its shard.
 * Messages do not pass through this actor. Every acknowledged change survives a crash.
 *
 * <p>It loads the state, and then only executes the effects of {@link TopicLifecycle}.
 */
public final class Topic extends AbstractOnMessageBehavior<Command> {
  /** Runs a callback inside this actor after an asynchronous read or write. */
  private record Resumed(Runnable next) implements Command {}

  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  public interface Host {
    void tell(ShardHost.Command command);

    /** Sends a command to a partition on any node, and starts it if necessary. */
    void tell(PartitionId partition, PartitionProtocol.Command command);

    /**
     * Repairs a topic's state if the store has lost changes to it, using the data that the topic's
     * partitions have stored. The caller must retry after a failure. If the failure is a {@link
     * BrokerException}, the caller also rejects the waiting requests.
     */
    CompletionStage<TopicState> repair(TopicName topic, TopicState stored, LeaderEpoch leaderEpoch);

    /** Reports why a topic or partition cannot be read. An empty reason clears the report. */
    void unreadable(TopicOrPartition key, Optional<String> reason);

    /** Tells this node that a topic has opened, has new partitions or settings, or is gone. */
    void announce(TopicName topic, TopicState state);
  }

  private final TimerScheduler<Command> timers;
  private final TopicContext shared;
  private final TopicName name;
  private final LeaderEpoch leaderEpoch;
  private final Host host;
  private final KeptState<TopicEvent, TopicState> kept;
  private final TopicLifecycle lifecycle;
  private final Freeze.Writer writer;
  private Optional<Listing> firstListing = Optional.empty(); // reported by other servers
  private Optional<ActorRef<ChannelDiscovery.Command>> discovery = Optional.empty();
  private boolean hasNoRoom;

  private Topic(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      TopicContext shared,
      TopicName name,
      LeaderEpoch leaderEpoch,
      Host host) {
    super(context);
    FairScheduler.chargeActorTo(name);
    context.setLoggerName(Topic.class);
    this.timers = timers;
    this.shared = shared;
    this.name = name;
    this.leaderEpoch = leaderEpoch;
    this.host = host;
    Duration idleTimeout = IdleTimeout.of(context.getSystem());
    this.lifecycle = new TopicLifecycle(name, context.getSelf(), idleTimeout, new ThisNode());
    ActorRef<Command> self = context.getSelf();
    this.writer = reply -> self.tell(new Resumed(() -> reply.accept(freezePending())));
    shared.directory().freeze().add(writer);
    Consumer<EventKeeper.Reply<TopicState>> replies =
        EventKeeper.replies(context, reply -> new Resumed(() -> onKept(reply)));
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
            context.spawn(keeper, "keeper", DispatcherSelector.sameAsParent()), leaderEpoch);
  }

  /** Creates the actor. It acknowledges a write only while {@code leaderEpoch} is valid. */
  public static Behavior<Command> create(
      TopicContext shared, TopicName name, LeaderEpoch leaderEpoch, Host host) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> new Topic(context, timers, shared, name, leaderEpoch, host)));
  }

  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      shared.directory().freeze().remove(writer);
      shared.heap().stopped(name);
      lifecycle.stopped().forEach(this::execute);
    }
    return Behaviors.unhandled();
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof TopicLifecycle.Listed listed) {
      firstListing = Optional.of(listed.listing());
    } else if (command instanceof TopicProtocol.Ask ask
        && ask.request() instanceof DeleteChannel delete) {
      discovery.ifPresent(it -> it.tell(new ChannelDiscovery.ChannelDeleted(delete.channel())));
    }
    if (command instanceof Resumed resumed) {
      resumed.next().run();
    } else {
      apply(command);
    }
    return hasNoRoom || lifecycle.phase() == TopicLifecycle.Phase.STOPPED
        ? Behaviors.stopped()
        : this;
  }

  private void apply(Command input) {
    lifecycle.on(input).forEach(this::execute);
  }

  private Optional<String> freezePending() {
    return lifecycle.isChanging()
        ? Optional.of("topic " + name + " is loading or applying a change")
        : Optional.empty();
  }

  // ---- loading

  private void onKept(EventKeeper.Reply<TopicState> reply) {
    if (kept.replied(reply)) {
      Optional<String> rejection = shared.heap().startRejection(name, kept.state());
      host.unreadable(key(), rejection);
      rejection.ifPresentOrElse(this::stopForLackOfRoom, this::repair);
    } else if (reply instanceof EventKeeper.Unreadable<TopicState> failed && kept.state() == null) {
      host.unreadable(key(), Optional.of(failed.reason()));
    }
  }

  /** Waiting would take memory too, so the next request starts this actor again. */
  private void stopForLackOfRoom(String reason) {
    BrokerException rejection = BrokerException.notStored("topic " + name + ": " + reason);
    host.tell(new ShardHost.Discard(key(), command -> reject(command, rejection)));
    hasNoRoom = true;
  }

  private void repair() {
    getContext()
        .pipeToSelf(
            host.repair(name, kept.state(), leaderEpoch),
            (state, failure) -> new Resumed(() -> onRepaired(state, failure)));
  }

  private void onRepaired(TopicState state, Throwable failure) {
    if (failure == null) {
      apply(new TopicLifecycle.Loaded(kept.state(), state));
      return;
    }
    if (Failures.unwrap(failure) instanceof BrokerException rejection) {
      host.tell(new ShardHost.Discard(key(), command -> reject(command, rejection)));
    }
    timers.startSingleTimer(new Resumed(this::repair), RETRY_DELAY);
  }

  /** Rejects the commands that expect a reply. Other commands are dropped; their senders retry. */
  private static void reject(NodeMessage command, BrokerException rejection) {
    if (command instanceof Attach attach) {
      attach.user().tell(new TopicProtocol.NotCreated(rejection.getMessage()));
    } else if (command instanceof TopicProtocol.Ask ask) {
      ask.reject(rejection);
    }
  }

  // ---- effects

  private void execute(Effect effect) {
    if (effect instanceof TopicLifecycle.Send<?> send) {
      send(send);
    } else if (effect instanceof TopicLifecycle.ToPartition to) {
      host.tell(new PartitionId(name, to.incarnation(), to.index()), to.command());
    } else if (effect instanceof TopicLifecycle.Forward forward) {
      host.tell(new ShardHost.Envelope(key(), (NodeMessage) forward.command(), 0));
    } else if (effect instanceof TopicLifecycle.Store store) {
      kept.persist(
          store.events().stream().map(this::dated).toList(),
          () -> {
            shared.heap().resized(name, kept.state());
            apply(new Stored(Optional.of(kept.state())));
          },
          () -> apply(new Stored(Optional.empty())));
    } else if (effect instanceof TopicLifecycle.QueryServers query) {
      queryServers(query.creator());
    } else if (effect instanceof TopicLifecycle.Announce announce) {
      host.announce(name, announce.state());
      discoverChannels(announce.state());
    } else if (effect instanceof TopicLifecycle.Suspend suspend) {
      host.tell(new ShardHost.Suspend(key(), suspend.confirmation()));
    } else if (effect instanceof TopicLifecycle.Resume) {
      host.tell(new ShardHost.Resume(key()));
    } else if (effect instanceof TopicLifecycle.Purge) {
      purge();
    } else if (effect instanceof TopicLifecycle.Schedule schedule) {
      timers.startSingleTimer(schedule.timer(), schedule.delay());
    } else if (effect instanceof TopicLifecycle.Warn warn) {
      getContext().getLog().warn("topic {}: {}", name, warn.message(), warn.cause());
    } else {
      throw new AssertionError("unhandled " + effect);
    }
  }

  /** The time of an expansion tells the partitions how long they must look up keys elsewhere. */
  private TopicEvent dated(TopicEvent event) {
    return event instanceof PartitionsAdded added && shared.directory().has(DataFormat.V10)
        ? new PartitionsAdded(added.partitions(), added.keepsKeys(), NodeClock.millis())
        : event;
  }

  private static <M> void send(TopicLifecycle.Send<M> send) {
    send.to().tell(send.message());
  }

  private void queryServers(Attach creator) {
    getContext()
        .pipeToSelf(
            shared.knownChannels().of(name),
            (listing, failure) ->
                new TopicLifecycle.Listed(
                    creator, listing == null ? Listing.incomplete(failure.toString()) : listing));
  }

  private void discoverChannels(TopicState state) {
    if (state.settings().discovering() && discovery.isEmpty()) {
      Behavior<ChannelDiscovery.Command> behavior =
          ChannelDiscovery.create(
              name,
              getContext().getSelf(),
              shared.knownChannels(),
              firstListing,
              Set.copyOf(state.channels()));
      discovery =
          Optional.of(getContext().spawn(behavior, "discovery", DispatcherSelector.sameAsParent()));
    }
    firstListing = Optional.empty();
  }

  private void purge() {
    LeadershipLostException.check(leaderEpoch); // the next leader may have re-created the topic
    kept.stopKeeper();
    getContext()
        .pipeToSelf(
            name.isEphemeral()
                ? CompletableFuture.completedFuture(Done.getInstance())
                : shared.purge().purge(TopicState.persistenceId(name)),
            (done, failure) ->
                failure == null
                    ? new TopicLifecycle.Purged()
                    : new Resumed(() -> purgeLater(failure)));
  }

  private void purgeLater(Throwable failure) {
    String reason = Failures.unwrap(failure).getMessage();
    StoreErrorLog.report(TopicState.persistenceId(name), "could not be deleted: " + reason);
    timers.startSingleTimer(new Resumed(this::purge), RETRY_DELAY);
  }

  private TopicOrPartition key() {
    return TopicOrPartition.of(name);
  }

  private final class ThisNode implements TopicLifecycle.Node {
    @Override
    public boolean isLeader() {
      return leaderEpoch.isValid();
    }

    @Override
    public long millis() {
      return NodeClock.millis();
    }

    @Override
    public long monotonicMillis() {
      return NodeClock.monotonicMillis();
    }

    @Override
    public Optional<String> unavailableReason(int... partitions) {
      return shared.directory().unavailableReason(name, partitions);
    }

    @Override
    public Freeze freeze() {
      return shared.directory().freeze();
    }

    @Override
    public Optional<String> diskRejection() {
      return Optional.ofNullable(shared.reserve().rejection(key()));
    }

    /**
     * Reserves heap for new partitions and channels. Existing ephemeral channels are not in the
     * stored state, so their names come from the statistics.
     */
    @Override
    public Optional<String> reserve(TopicState topic, TopicSpec spec, Set<ChannelName> channels) {
      TopicStats stats = shared.stats().topics().get(name);
      Set<ChannelName> running = stats == null ? Set.of() : stats.channels().keySet();
      long total = spec.indexes().length;
      long added = total - topic.spec().indexes().length;
      Map<ChannelName, Long> needed = new HashMap<>();
      if (added > 0) {
        topic.channels().forEach(channel -> needed.put(channel, added));
        running.forEach(channel -> needed.put(channel, added));
      }
      channels.stream()
          .filter(channel -> !channel.isEphemeral() || !running.contains(channel))
          .forEach(channel -> needed.put(channel, total));
      return Optional.ofNullable(shared.heap().rejection(name, added, needed));
    }

    @Override
    public boolean hasHeap(long moreBytes) {
      return shared.heap().fits(name, moreBytes);
    }
  }
}
