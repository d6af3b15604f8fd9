package io.herald.lookup.registry;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.cluster.ddata.Key;
import akka.cluster.ddata.typed.javadsl.Replicator;
import io.herald.cluster.node.NodeId;
import io.herald.cluster.runtime.NodeClock;
import io.herald.lookup.registry.ReplicatedPart.PartKey;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies this node's changes to the registry, replicates them, merges the changes of other nodes,
 * and publishes the {@link RegistryView} that all queries read. There is one per node.
 *
 * <p>A change is applied to the {@link Replica} immediately. The new view, replication and replies
 * follow once the mailbox is drained, so thousands of registrations cause one view and at most one
 * write per part. Nothing survives a node restart, because producers re-register. If this actor
 * fails, it restarts from the view that it last published.
 */
public final class Registry extends AbstractOnMessageBehavior<Registry.Command> {
  private static final Logger LOG = LoggerFactory.getLogger(Registry.class);
  private static final Duration TICK = Duration.ofSeconds(1);
  private static final int TIDYINGS_PER_SETTLING = 10;

  /** How long a cluster keeps removal markers while there are many; far above the gossip delay. */
  private static final Duration EARLY_SETTLING = Duration.ofSeconds(90);

  private static final int TICKS_PER_EARLY_SETTLING = 10;

  public sealed interface Command {}

  /**
   * Applies changes in order and replies when they are visible on this node.
   *
   * @param deadlineNanos the {@code System.nanoTime()} at which the caller stops waiting. The
   *     remaining changes are then dropped, or clients could occupy this actor for minutes and grow
   *     its mailbox without limit
   */
  public record Apply(
      List<RegistryChange> changes, OptionalLong deadlineNanos, ActorRef<Applied> replyTo)
      implements Command {}

  /** A producer connected to this node sent a PING. */
  public record Heard(long serial) implements Command {}

  /** A gossip system has started or is stopping. */
  enum ReplicatorChanged implements Command {
    INSTANCE
  }

  /** Replaces the members. */
  record MembersAre(Set<NodeId> present, Set<NodeId> serving) implements Command {}

  /** A part read from the replicator by {@link LookupRegistry#refresh}. */
  record PartRead(int index, RegistryPart part) implements Command {}

  private record PartChanged(Replicator.SubscribeResponse<ReplicatedPart> response)
      implements Command {}

  private record PartUpdated(Replicator.UpdateResponse<ReplicatedPart> response)
      implements Command {}

  private enum Due implements Command {
    FLUSH,
    TICK
  }

  /** For each change of {@link Apply}, whether its target existed and the registry had capacity. */
  public record Applied(List<Boolean> found) {}

  private record Waiting(ActorRef<Applied> replyTo, Applied applied) {}

  /** The state that the actor shares with {@link LookupRegistry}. */
  record Setup(
      NodeId self,
      RegistryRules rules,
      ShardLeaders leaders,
      AtomicReference<RegistryView> newest,
      AtomicLong version,
      AtomicReference<Optional<ActorRef<Replicator.Command>>> replicator) {}

  private final Setup setup;
  private final RegistryRules rules;
  private final Replica replica;
  private final RegistryMembers membership;
  private final Map<Long, Instant> heard = new HashMap<>();
  private final List<Waiting> waiting = new ArrayList<>();
  private Optional<PartWriter> writer = Optional.empty(); // empty while there is no gossip system
  private boolean flushIsDue;
  private boolean heardIsNew;
  private final long ticksPerTidying;
  private long ticks;

  static Behavior<Command> create(Setup setup) {
    Behavior<Command> running =
        Behaviors.setup(
            context -> Behaviors.withTimers(timers -> new Registry(context, timers, setup)));
    return Behaviors.supervise(running).onFailure(SupervisorStrategy.restart());
  }

  private Registry(ActorContext<Command> context, TimerScheduler<Command> timers, Setup setup) {
    super(context);
    this.setup = setup;
    this.rules = setup.rules();
    this.replica = new Replica(setup.self(), rules.rowsMax(), setup.newest().get().parts());
    this.ticksPerTidying =
        Math.max(1, rules.settleAfter().dividedBy(TICK.multipliedBy(TIDYINGS_PER_SETTLING)));
    this.membership = new RegistryMembers(setup.self(), NodeClock.instant());
    replica.members(membership.nodes().members());
    onReplicatorChanged();
    timers.startTimerWithFixedDelay(Due.TICK, TICK);
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Apply apply) {
      onApply(apply);
    } else if (command instanceof Heard sign) {
      onHeard(sign.serial());
    } else if (command == ReplicatorChanged.INSTANCE) {
      onReplicatorChanged();
    } else if (command instanceof MembersAre members) {
      onMembersAre(members);
    } else if (command instanceof PartRead read) {
      merge(read.index(), read.part());
    } else if (command instanceof PartChanged changed) {
      onPartChanged(changed.response());
    } else if (command instanceof PartUpdated updated) {
      onPartUpdated(updated.response());
    } else if (command == Due.FLUSH) {
      onFlush();
    } else if (command == Due.TICK) {
      onTick();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void onApply(Apply apply) {
    flushSoon();
    Instant now = NodeClock.instant();
    List<Boolean> found = new ArrayList<>(apply.changes().size());
    for (RegistryChange change : apply.changes()) {
      if (apply.deadlineNanos().stream().anyMatch(deadline -> System.nanoTime() - deadline > 0)) {
        return;
      }
      found.add(replica.apply(change, now));
      if (change instanceof RegistryChange.Connect connect) {
        heard.put(connect.serial(), now);
      } else if (change instanceof RegistryChange.Disconnect disconnect) {
        heard.remove(disconnect.serial());
      }
    }
    waiting.add(new Waiting(apply.replyTo(), new Applied(found)));
  }

  private void onHeard(long serial) {
    if (replica.parts().producer(new ProducerId(setup.self(), serial)) != null) {
      heard.put(serial, NodeClock.instant());
      heardIsNew = true;
    }
  }

  private void onReplicatorChanged() {
    writer = setup.replicator().get().map(this::subscribe);
    for (int index = 0; index < RegistryParts.COUNT; index++) {
      if (!replica.parts().part(index).equals(RegistryPart.EMPTY)) {
        gossip(index);
      }
    }
  }

  @SuppressWarnings({"unchecked", "rawtypes"}) // a class literal has no type arguments
  private PartWriter subscribe(ActorRef<Replicator.Command> replicator) {
    Class<Replicator.SubscribeResponse<ReplicatedPart>> changes =
        (Class) Replicator.SubscribeResponse.class;
    Class<Replicator.UpdateResponse<ReplicatedPart>> updates =
        (Class) Replicator.UpdateResponse.class;
    var subscriber = getContext().messageAdapter(changes, PartChanged::new);
    for (int index = 0; index < RegistryParts.COUNT; index++) {
      replicator.tell(new Replicator.Subscribe<>(PartKey.of(index), subscriber));
    }
    return new PartWriter(
        replicator, getContext().messageAdapter(updates, PartUpdated::new), new DeltaBudget());
  }

  private void onMembersAre(MembersAre members) {
    if (membership.replace(members.present(), members.serving(), NodeClock.instant())) {
      replica.members(membership.nodes().members());
      flushSoon();
    }
  }

  private void onPartChanged(Replicator.SubscribeResponse<ReplicatedPart> response) {
    if (response instanceof Replicator.Changed<ReplicatedPart> changed) {
      Key<ReplicatedPart> key = changed.key();
      merge(PartKey.index(key), changed.get(key).part());
    }
  }

  private void merge(int index, RegistryPart part) {
    RegistryPart before = replica.parts().part(index);
    if (replica.merge(index, part)) {
      replica.restoreStored(index, before, setup.leaders()::leads, NodeClock.instant());
      replica.restoreOwn(index, before, NodeClock.instant());
      if (!rules.everyNodeServes()) {
        replica.restoreRows(index, before, NodeClock.instant());
      }
      flushSoon();
    }
  }

  private void gossip(int index) {
    writer.ifPresent(to -> to.replicateWithoutDelta(index, replica.parts().part(index)));
  }

  private void onPartUpdated(Replicator.UpdateResponse<ReplicatedPart> response) {
    // A local update times out only if the replicator has stopped, and the next one gets all parts.
    if (response instanceof Replicator.ModifyFailure<ReplicatedPart>) {
      LOG.error(
          "Lookup registry: could not send a change to the other nodes, so their"
              + " /lookup responses may list stale producers: {}",
          response);
    }
  }

  /** Queues a flush after all commands that are already in the mailbox. */
  private void flushSoon() {
    if (!flushIsDue) {
      flushIsDue = true;
      getContext().getSelf().tell(Due.FLUSH);
    }
  }

  private void onFlush() {
    flushIsDue = false;
    publish();
    Instant now = NodeClock.instant();
    replica
        .takeWritten()
        .forEach((index, part) -> writer.ifPresent(to -> to.replicate(index, part, now)));
    waiting.forEach(done -> done.replyTo().tell(done.applied()));
    waiting.clear();
  }

  private void publish() {
    heardIsNew = false;
    setup
        .newest()
        .set(
            new RegistryView(
                replica.parts(),
                membership.nodes(),
                Map.copyOf(heard),
                rules,
                setup.leaders()::of));
    setup.version().incrementAndGet();
  }

  private void onTick() {
    Instant now = NodeClock.instant();
    heard.forEach((serial, last) -> replicateLiveness(serial, last, now));
    if (++ticks % ticksPerTidying == 0) {
      tidy(now);
    }
    settleEarly(now);
    if (heardIsNew) {
      flushSoon();
    }
  }

  /**
   * Drops removal markers before they keep new topics from being listed. Only other nodes need
   * them, so a single node drops them within a tick or two.
   */
  private void settleEarly(Instant now) {
    boolean isAlone = membership.nodes().members().stream().allMatch(setup.self()::equals);
    Duration age = isAlone ? TICK : EARLY_SETTLING;
    boolean isDue = isAlone || ticks % TICKS_PER_EARLY_SETTLING == 0;
    if (isDue
        && membership.isFirst()
        && membership.isSettled(age, now)
        && replica.hasManyMarkers()) {
      long upTo = now.minus(age).toEpochMilli();
      replica.settle(upTo, upTo - rules.tombstoneLifetime().toMillis()).forEach(this::gossip);
      flushSoon();
    }
  }

  /**
   * Replicates a producer's transitions between active and inactive and, periodically, the time of
   * its last PING.
   */
  private void replicateLiveness(long serial, Instant last, Instant now) {
    ProducerSlot.ProducerState replicated =
        replica.parts().producer(new ProducerId(setup.self(), serial));
    if (serial == ProducerId.OWN_BROKER || replicated == null) {
      return;
    }
    boolean silent = Duration.between(last, now).compareTo(rules.inactiveProducerTimeout()) > 0;
    Duration age = Duration.between(Instant.ofEpochMilli(replicated.lastSeenMillis()), last);
    if (silent != replicated.silent() || age.compareTo(rules.lastSeenInterval()) >= 0) {
      ProducerSlot.ProducerState state =
          new ProducerSlot.ProducerState(replicated.producer(), last.toEpochMilli(), silent);
      replica.write(serial, state, now);
      flushSoon();
    }
  }

  private void tidy(Instant now) {
    long upTo = now.minus(rules.settleAfter()).toEpochMilli();
    replica.tidy(upTo, now);
    if (replica.hasTooManyMarkers()) {
      LOG.warn(
          "Lookup registry: too many topics and channels were deleted recently. New"
              + " ephemeral ones and new ones from registered nsqds will not be listed"
              + " until the deletions expire, which requires all nodes to be reachable");
    }
    if (membership.isSettled(rules.settleAfter(), now)) {
      if (!rules.everyNodeServes()) {
        replica.removeRetired(upTo, now);
      }
      if (membership.isFirst()) {
        replica.settle(upTo).forEach(this::gossip);
      }
    }
    flushSoon();
  }

  /** Passes this node's changes to the replicator, which sends them to the other nodes. */
  private record PartWriter(
      ActorRef<Replicator.Command> replicator,
      ActorRef<Replicator.UpdateResponse<ReplicatedPart>> replyTo,
      DeltaBudget deltas) {

    void replicate(int index, RegistryPart change, Instant now) {
      if (deltas.take(PartSerializer.bytes(change).length, now)) {
        update(index, had -> had.with(change));
      } else {
        replicateWithoutDelta(index, change);
      }
    }

    void replicateWithoutDelta(int index, RegistryPart part) {
      update(index, had -> ReplicatedPart.of(had.part().join(part)));
    }

    private void update(int index, UnaryOperator<ReplicatedPart> change) {
      replicator.tell(
          new Replicator.Update<>(
              PartKey.of(index), ReplicatedPart.EMPTY, Replicator.writeLocal(), replyTo, change));
    }
  }
}
