package io.herald.broker.keeper;

import akka.actor.typed.ActorRef;
import akka.actor.typed.BackoffSupervisorStrategy;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PreRestart;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.persistence.typed.EventAdapter;
import akka.persistence.typed.PersistenceId;
import akka.persistence.typed.RecoveryCompleted;
import akka.persistence.typed.RecoveryFailed;
import akka.persistence.typed.SnapshotCompleted;
import akka.persistence.typed.SnapshotFailed;
import akka.persistence.typed.javadsl.CommandHandler;
import akka.persistence.typed.javadsl.EventHandler;
import akka.persistence.typed.javadsl.EventSourcedBehavior;
import akka.persistence.typed.javadsl.SignalHandler;
import io.herald.broker.loop.FairScheduler;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.LeadershipLostException;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.format.LaterFormatException;
import io.herald.common.retry.Backoff;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.fencing.FencedEvents;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.event.Level;

/**
 * Stores the events of a persistence ID for its parent, a plain actor that makes all decisions and
 * keeps working while an event is being written. The parent sends one {@link Persist} at a time;
 * see {@link KeptState}.
 *
 * <p>The event-sourced actor is a child, {@link Writer}, which is replaced after each failure. If
 * Akka restarted it in place, the journal's late replies to the failed attempt would end up in its
 * stash. Akka stops unstashing at each of them, so a write stashed after them would wait forever.
 */
public final class EventKeeper<E, S> extends AbstractOnMessageBehavior<EventKeeper.Command<E>> {

  public sealed interface Command<E> {}

  /** Stores the events atomically. */
  public record Persist<E>(List<E> events) implements Command<E> {}

  /** Sets the lease and epoch under which events are written; must precede the first event. */
  record SetEpoch<E>(LeaderEpoch leaderEpoch) implements Command<E> {}

  /** Stops after the pending write, if any. */
  public record Stop<E>() implements Command<E> {}

  /** A callback to run in this actor, sent by a {@link Writer} or by the backoff timer. */
  private record Resumed<E>(Runnable next) implements Command<E> {}

  /** A reply to the parent actor. */
  public sealed interface Reply<S> {
    default boolean isFailure() {
      return this instanceof PersistFailed || this instanceof Unreadable;
    }
  }

  /** The stored state; sent first, and again after {@link PersistFailed}. */
  public record Recovered<S>(S state) implements Reply<S> {}

  public record Persisted<S>(S state) implements Reply<S> {}

  /** The write has failed, and it is unknown whether the events are stored. */
  public record PersistFailed<S>() implements Reply<S> {}

  /** The state cannot be read. Sent after each failed attempt until {@link Recovered} is sent. */
  public record Unreadable<S>(String reason) implements Reply<S> {}

  private static final int EVENTS_PER_SNAPSHOT = 200;

  private static final Backoff BACKOFF =
      new Backoff(Duration.ofMillis(200), Duration.ofSeconds(10));

  /** The backoff resets to its minimum after a writer has run for this long without failing. */
  private static final Duration BACKOFF_RESET = Duration.ofSeconds(5);

  /**
   * Keeps a failed child suspended until this actor replaces it, which happens before the restart
   * delay ends. With the default strategy, Akka would log a stack trace for each failed actor.
   */
  private static final BackoffSupervisorStrategy WAIT_FOR_STOP =
      SupervisorStrategy.restartWithBackoff(BACKOFF.max(), BACKOFF.max(), 0)
          .withLogLevel(Level.DEBUG);

  private final Object topic = FairScheduler.actorOwner();
  private final PersistenceId persistenceId;
  private final PersistencePlugins plugins;
  private final S emptyState;
  private final BiFunction<S, E, S> apply;
  private final SnapshotSchedule<E, S> snapshots;
  private final Consumer<Reply<S>> parent;
  private LeaderEpoch leaderEpoch; // null until it is set
  private ActorRef<WriteEvents<E>> writer; // null during a backoff
  private Phase phase;
  private Persist<E> waiting; // buffered until the writer has recovered
  private boolean isStopping;
  private long recoveredNanos;
  private int retries;

  private enum Phase {
    RECOVERING,
    IDLE,
    WRITING
  }

  private EventKeeper(
      ActorContext<Command<E>> context,
      PersistenceId persistenceId,
      PersistencePlugins plugins,
      S emptyState,
      BiFunction<S, E, S> apply,
      SnapshotSchedule<E, S> snapshots,
      Consumer<Reply<S>> parent) {
    super(context);
    this.persistenceId = persistenceId;
    this.plugins = plugins;
    this.emptyState = emptyState;
    this.apply = apply;
    this.snapshots = snapshots;
    this.parent = parent;
    startWriter();
  }

  /** Converts the replies to the parent actor's message type, and sends them to it. */
  public static <T, S> Consumer<Reply<S>> replies(
      ActorContext<T> parent, Function<Reply<S>, ? extends T> wrap) {
    ActorRef<T> self = parent.getSelf();
    return reply -> self.tell(wrap.apply(reply));
  }

  public static <E, S> Behavior<Command<E>> durable(
      String persistenceId,
      PersistencePlugins plugins,
      S emptyState,
      BiFunction<S, E, S> apply,
      Consumer<Reply<S>> parent) {
    return durable(
        persistenceId,
        plugins,
        emptyState,
        apply,
        SnapshotSchedule.every(EVENTS_PER_SNAPSHOT),
        parent);
  }

  public static <E, S> Behavior<Command<E>> durable(
      String persistenceId,
      PersistencePlugins plugins,
      S emptyState,
      BiFunction<S, E, S> apply,
      SnapshotSchedule<E, S> snapshots,
      Consumer<Reply<S>> parent) {
    Object topic = FairScheduler.actorOwner(); // read here, while still in the parent actor
    return Behaviors.setup(
        context -> {
          FairScheduler.chargeActorTo(topic);
          return new EventKeeper<>(
              context,
              PersistenceId.ofUniqueId(persistenceId),
              plugins,
              emptyState,
              apply,
              snapshots,
              parent);
        });
  }

  /** For ephemeral topics and channels: sends the same replies, but keeps the state in memory. */
  public static <E, S> Behavior<Command<E>> ephemeral(
      S emptyState, BiFunction<S, E, S> apply, Consumer<Reply<S>> parent) {
    parent.accept(new Recovered<>(emptyState));
    return remembering(emptyState, apply, parent);
  }

  private static <E, S> Behavior<Command<E>> remembering(
      S state, BiFunction<S, E, S> apply, Consumer<Reply<S>> parent) {
    return Behaviors.receiveMessage(
        command -> {
          if (command instanceof SetEpoch) {
            return Behaviors.same();
          }
          if (!(command instanceof Persist<E> persist)) {
            return Behaviors.stopped();
          }
          S changed = state;
          for (E event : persist.events()) {
            changed = apply.apply(changed, event);
          }
          parent.accept(new Persisted<>(changed));
          return remembering(changed, apply, parent);
        });
  }

  @Override
  public Behavior<Command<E>> onMessage(Command<E> command) {
    if (command instanceof Persist<E> persist) {
      waiting = persist;
    } else if (command instanceof Resumed<E> resumed) {
      resumed.next().run();
    } else if (command instanceof SetEpoch<E> set) {
      leaderEpoch = set.leaderEpoch();
    } else if (command instanceof Stop) {
      isStopping = true;
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return proceed();
  }

  private Behavior<Command<E>> proceed() {
    if (waiting != null && phase == Phase.IDLE) {
      writer.tell(new WriteEvents<>(waiting.events(), leaderEpoch));
      waiting = null;
      phase = Phase.WRITING;
    } else if (isStopping && waiting == null && phase != Phase.WRITING) {
      return Behaviors.stopped();
    }
    return this;
  }

  private void startWriter() {
    phase = Phase.RECOVERING;
    ActorRef<WriteEvents<E>> started =
        getContext()
            .spawnAnonymous(Behaviors.setup(Writer::new), DispatcherSelector.sameAsParent());
    writer = started;
    getContext().watchWith(started, from(started, () -> failed("the writer has stopped")));
  }

  /** Wraps a child's callback in a command that does nothing if that child has been replaced. */
  private Command<E> from(ActorRef<WriteEvents<E>> sender, Runnable report) {
    return new Resumed<>(
        () -> {
          if (sender.equals(writer)) {
            report.run();
          }
        });
  }

  private void recovered(S state) {
    phase = Phase.IDLE;
    recoveredNanos = NodeClock.monotonicNanos();
    parent.accept(new Recovered<>(state));
  }

  private void persisted(S state) {
    phase = Phase.IDLE;
    parent.accept(new Persisted<>(state));
  }

  private void failed(String reason) {
    if (phase == Phase.RECOVERING) {
      StoreErrorLog.report(persistenceId.id(), "cannot be read: " + reason);
      parent.accept(new Unreadable<>(reason));
    } else if (NodeClock.monotonicNanos() - recoveredNanos > BACKOFF_RESET.toNanos()) {
      retries = 0;
    }
    if (phase == Phase.WRITING) {
      StoreErrorLog.report(persistenceId.id(), "could not be written");
      parent.accept(new PersistFailed<>());
    }
    getContext().stop(writer);
    writer = null;
    phase = Phase.RECOVERING;
    Duration delay = BACKOFF.delay(retries++);
    getContext().scheduleOnce(delay, getContext().getSelf(), new Resumed<>(this::startWriter));
  }

  /** The only command of a {@link Writer}; {@code leaderEpoch} is null if none was set. */
  private record WriteEvents<E>(List<E> events, LeaderEpoch leaderEpoch) {}

  /**
   * Recovers once, and then writes until the first failure. It is a separate actor, so it may read
   * only the final fields of the outer class.
   */
  private final class Writer extends EventSourcedBehavior<WriteEvents<E>, Object, S> {
    private final ActorContext<WriteEvents<E>> context;
    private final FencedEvents<E, S> events = new FencedEvents<>(this::applied);
    private long snapshotSequenceNr = -1; // of the latest snapshot; 0 = none, -1 = not known yet
    private long attemptSequenceNr; // of the latest snapshot attempt, successful or not
    private long entryCount; // size of the events since the last snapshot attempt

    Writer(ActorContext<WriteEvents<E>> context) {
      super(persistenceId, WAIT_FOR_STOP);
      this.context = context;
      context.setLoggerName(EventKeeper.class); // or Akka walks the stack to find a name
    }

    @Override
    public String journalPluginId() {
      return plugins.journal();
    }

    @Override
    public String snapshotPluginId() {
      return plugins.snapshot();
    }

    @Override
    public S emptyState() {
      return emptyState;
    }

    @Override
    public EventHandler<S, Object> eventHandler() {
      return (state, event) -> {
        if (snapshotSequenceNr < 0) {
          snapshotIsAt(lastSequenceNumber(context) - 1); // replay starts right after the snapshot
        }
        return events.apply(state, event, () -> lastSequenceNumber(context));
      };
    }

    private S applied(S state, E event) {
      entryCount += snapshots.eventEntries().applyAsLong(event);
      return apply.apply(state, event);
    }

    @Override
    public EventAdapter<Object, Object> eventAdapter() {
      return events;
    }

    @Override
    public boolean shouldSnapshot(S state, Object event, long sequenceNr) {
      return snapshots.isDue(state, sequenceNr - attemptSequenceNr, entryCount);
    }

    @Override
    public SignalHandler<S> signalHandler() {
      return newSignalHandlerBuilder()
          .onSignal(
              PreRestart.instance(), state -> report(() -> failed("the store reported an error")))
          .onSignal(
              RecoveryFailed.class,
              (state, signal) ->
                  report(() -> failed(LaterFormatException.messageOf(signal.getFailure()))))
          .onSignal(SnapshotCompleted.class, (state, signal) -> snapshotCompleted(signal))
          .onSignal(SnapshotFailed.class, (state, signal) -> snapshotFailed(signal))
          .onSignal(RecoveryCompleted.instance(), this::recoveryCompleted)
          .build();
    }

    @Override
    public CommandHandler<WriteEvents<E>, Object, S> commandHandler() {
      return (state, write) -> {
        // Count this actor's CPU time toward its topic's share only after recovery. Akka limits the
        // concurrent recoveries per node, so throttling one would block other topics.
        FairScheduler.chargeActorTo(topic);
        if (write.leaderEpoch() != null) {
          events.stampWith(write.leaderEpoch());
        }
        return Effect()
            .persist(events.toWrite(write.events()))
            .thenRun(changed -> report(() -> persisted(changed)));
      };
    }

    private void recoveryCompleted(S state) {
      events.recovered();
      if (snapshotSequenceNr < 0) {
        snapshotIsAt(lastSequenceNumber(context));
      }
      report(() -> recovered(state));
    }

    /**
     * Deletes the events and snapshots that precede the previous snapshot. The previous snapshot
     * and the events after it are retained, in case the new snapshot is damaged.
     */
    private void snapshotCompleted(SnapshotCompleted signal) {
      if (snapshotSequenceNr > 0) {
        Adapter.actorOf(
            context, OldEventDeletion.create(persistenceId().id(), plugins, snapshotSequenceNr));
      }
      snapshotIsAt(signal.metadata().sequenceNr());
    }

    private void snapshotIsAt(long sequenceNr) {
      snapshotSequenceNr = sequenceNr;
      attemptSequenceNr = sequenceNr;
      entryCount = 0;
    }

    /** Logs a failed snapshot. No data is lost, because the events are not deleted. */
    private void snapshotFailed(SnapshotFailed signal) {
      attemptSequenceNr = signal.metadata().sequenceNr();
      entryCount = 0;
      String reason = signal.getFailure().getMessage();
      StoreErrorLog.report(persistenceId.id(), "could not store a snapshot: " + reason);
    }

    private void report(Runnable inKeeper) {
      getContext().getSelf().tell(from(context.getSelf(), inKeeper));
    }
  }

  /**
   * The parent actor's side of an {@link EventKeeper}: the stored state and a queue of events to be
   * written.
   *
   * <p>In a shared store, a write that was reported as failed may still be stored later. To prevent
   * that, the next write is a no-op that takes the failed write's sequence number. Actors that use
   * {@link #outlivingLease} skip the no-op and check {@link #isInDoubt}.
   */
  public static final class KeptState<E, S> {
    private final ActorRef<EventKeeper.Command<E>> keeper;
    private final Deque<Write<E>> writes = new ArrayDeque<>();

    @SuppressWarnings("unchecked") // the no-op is not an E, but FencedEvents filters it out
    private final Write<E> barrier =
        new Write<>(List.of((E) FencedEvents.NoOpEvent.INSTANCE), () -> {}, () -> {});

    private final LeaderEpoch leaderEpoch;
    private final boolean mayOutliveLease;
    private S state;
    private boolean isInDoubt;

    private record Write<E>(List<E> events, Runnable onPersisted, Runnable onFailed) {}

    /**
     * Creates the state for an actor that must stop when its node loses leadership, because another
     * node may take over the writes. After such a loss, starting a write or handling the keeper's
     * reply throws {@link LeadershipLostException}.
     */
    public KeptState(ActorRef<EventKeeper.Command<E>> keeper, LeaderEpoch leaderEpoch) {
      this(keeper, leaderEpoch, false);
    }

    private KeptState(
        ActorRef<EventKeeper.Command<E>> keeper, LeaderEpoch leaderEpoch, boolean mayOutliveLease) {
      this.keeper = keeper;
      this.leaderEpoch = leaderEpoch;
      this.mayOutliveLease = mayOutliveLease;
      keeper.tell(new EventKeeper.SetEpoch<>(leaderEpoch));
    }

    /**
     * Creates the state for an actor that keeps running even if its node's lease may have expired.
     * Writes that complete during that time are reported as failed, and may be retried.
     */
    public static <E, S> KeptState<E, S> outlivingLease(
        ActorRef<EventKeeper.Command<E>> keeper, LeaderEpoch leaderEpoch) {
      return new KeptState<>(keeper, leaderEpoch, true);
    }

    /** The current stored state; null until it has been recovered. */
    public S state() {
      return state;
    }

    /** The events that are being written or are queued, without the no-ops of fences. */
    public Stream<E> pending() {
      return writes.stream()
          .filter(write -> !write.events().equals(barrier.events()))
          .flatMap(write -> write.events().stream());
    }

    public boolean isWriting() {
      return !writes.isEmpty();
    }

    /** Whether the last write has failed, but may still reach the store and change the state. */
    public boolean isInDoubt() {
      return isInDoubt;
    }

    /** Queues a write. If {@code onFailed} runs, it is unknown whether the events are stored. */
    public void persist(List<E> events, Runnable onPersisted, Runnable onFailed) {
      writes.add(new Write<>(events, onPersisted, onFailed));
      if (writes.size() == 1) {
        writeNext();
      }
    }

    /**
     * Writes a no-op as a fence. Success proves that no newer leader had started before this call.
     * It also ensures that neither a former leader nor an earlier write can still change the state.
     */
    public void fence(Runnable onPersisted, Runnable onFailed) {
      persist(barrier.events(), onPersisted, onFailed);
    }

    /** Checks the lease and starts the next write; the lease is checked again after the write. */
    private void writeNext() {
      checkLease();
      keeper.tell(new EventKeeper.Persist<>(writes.element().events()));
    }

    private void checkLease() {
      if (!mayOutliveLease) {
        LeadershipLostException.check(leaderEpoch);
      }
    }

    /** Handles a reply from the keeper; returns whether it was the first recovery. */
    public boolean replied(EventKeeper.Reply<S> reply) {
      if (reply instanceof EventKeeper.Recovered<S> recovered) {
        boolean isFirst = state == null;
        state = recovered.state();
        return isFirst;
      }
      if (reply instanceof EventKeeper.Unreadable) {
        return false;
      }
      Write<E> done = writes.element(); // removed after its callback, which may add further writes
      isInDoubt = reply instanceof EventKeeper.PersistFailed && leaderEpoch.epoch() != 0;
      if (reply instanceof EventKeeper.Persisted<S> persisted) {
        checkLease();
        state = persisted.state();
        (leaderEpoch.isValid() ? done.onPersisted() : done.onFailed()).run();
      } else {
        done.onFailed().run();
      }
      writes.remove();
      if (isInDoubt && !mayOutliveLease) {
        writes.addFirst(barrier);
      }
      if (!writes.isEmpty()) {
        writeNext();
      }
      return false;
    }

    public void stopKeeper() {
      keeper.tell(new EventKeeper.Stop<>());
    }
  }
}
