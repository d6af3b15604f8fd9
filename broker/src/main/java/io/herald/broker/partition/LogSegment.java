package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.BackoffSupervisorStrategy;
import akka.actor.typed.Behavior;
import akka.actor.typed.PreRestart;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.persistence.typed.PersistenceId;
import akka.persistence.typed.RecoveryCompleted;
import akka.persistence.typed.RecoveryFailed;
import akka.persistence.typed.SnapshotFailed;
import akka.persistence.typed.javadsl.CommandHandler;
import akka.persistence.typed.javadsl.EventHandler;
import akka.persistence.typed.javadsl.EventSourcedBehavior;
import akka.persistence.typed.javadsl.RetentionCriteria;
import akka.persistence.typed.javadsl.SignalHandler;
import io.herald.broker.api.PartitionProtocol.Command;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.time.Duration;
import java.util.List;
import org.slf4j.event.Level;

/**
 * Recovers a segment of a partition's log, using snapshots to speed up recovery. If the store has
 * no {@link io.herald.persistence.journal.EventWriter}, this actor also stores the segment's
 * messages, as one event per batch. The partition sends one {@link Write} at a time, so nothing is
 * stashed.
 *
 * <p>If this actor fails, it reports the failure once and waits for its parent to replace it.
 * {@link io.herald.broker.keeper.EventKeeper} explains why a restart in place is not safe.
 */
final class LogSegment
    extends EventSourcedBehavior<LogSegment.Write, MessagesAppended, SegmentState> {

  /** Stores batches atomically. */
  record Write(List<MessagesAppended> events) {}

  /**
   * The stored state of the open segment; sent at startup, and again after a failed write.
   *
   * @param lastSequenceNr sequence number of the newest event, even if it is unreadable
   */
  record SegmentRecovered(SegmentState state, long lastSequenceNr) implements Command {}

  /** The batch is durable. */
  record SegmentWritten(SegmentState state) implements Command {}

  /** The batch may or may not be stored. {@link SegmentRecovered} follows when writes resume. */
  record SegmentWriteFailed(String reason) implements Command {}

  /** Sent after each failed attempt to read the segment, until {@link SegmentRecovered} is sent. */
  record SegmentUnreadable(String reason) implements Command {}

  /** Suspends a failed actor until its parent stops it. Logs the failure only at debug level. */
  private static final BackoffSupervisorStrategy WAIT_FOR_STOP =
      SupervisorStrategy.restartWithBackoff(Duration.ofDays(1), Duration.ofDays(1), 0)
          .withLogLevel(Level.DEBUG);

  private final ActorContext<Write> context;
  private final PersistencePlugins plugins;
  private final ActorRef<Command> partition;
  private boolean isRecovered;
  private boolean hasFailed;

  private LogSegment(
      ActorContext<Write> context,
      String persistenceId,
      PersistencePlugins plugins,
      ActorRef<Command> partition) {
    super(PersistenceId.ofUniqueId(persistenceId), WAIT_FOR_STOP);
    this.context = context;
    this.plugins = plugins;
    this.partition = partition;
  }

  static Behavior<Write> create(
      String persistenceId, PersistencePlugins plugins, ActorRef<Command> partition) {
    Behavior<Write> segment =
        Behaviors.setup(context -> new LogSegment(context, persistenceId, plugins, partition));
    // The supervisor built into Akka Persistence misses some failures, such as an event
    // that the journal rejects.
    return Behaviors.supervise(segment).onFailure(WAIT_FOR_STOP);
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
  public SegmentState emptyState() {
    return SegmentState.EMPTY;
  }

  @Override
  public EventHandler<SegmentState, MessagesAppended> eventHandler() {
    return (state, event) -> state.apply(event, state.lastSequenceNr() + 1);
  }

  @Override
  public boolean shouldSnapshot(SegmentState state, MessagesAppended event, long sequenceNr) {
    return state.needsSnapshot(event.batch());
  }

  @Override
  public RetentionCriteria retentionCriteria() {
    return RetentionCriteria.disabled(); // keep all events, because they contain the messages
  }

  @Override
  public SignalHandler<SegmentState> signalHandler() {
    return newSignalHandlerBuilder()
        .onSignal(PreRestart.instance(), state -> failed("the store reported an error"))
        .onSignal(
            RecoveryFailed.class,
            (state, signal) -> failed(LaterFormatException.messageOf(signal.getFailure())))
        .onSignal(
            SnapshotFailed.class,
            (state, signal) -> snapshotFailed(persistenceId().id(), signal.getFailure()))
        .onSignal(RecoveryCompleted.instance(), this::recovered)
        .build();
  }

  @Override
  public CommandHandler<Write, MessagesAppended, SegmentState> commandHandler() {
    return (state, write) ->
        Effect()
            .persist(write.events())
            .thenRun(changed -> partition.tell(new SegmentWritten(changed)));
  }

  private void failed(String reason) {
    if (hasFailed) {
      return;
    }
    hasFailed = true;
    if (isRecovered) {
      partition.tell(new SegmentWriteFailed(reason));
    } else {
      StoreErrorLog.report(persistenceId().id(), "cannot be read: " + reason);
      partition.tell(new SegmentUnreadable(reason));
    }
  }

  /** Logs a failed snapshot. It only makes the next recovery take longer. */
  static void snapshotFailed(String persistenceId, Throwable cause) {
    StoreErrorLog.report(persistenceId, "could not store a snapshot: " + cause.getMessage());
  }

  private void recovered(SegmentState state) {
    isRecovered = true;
    partition.tell(new SegmentRecovered(state, lastSequenceNumber(context)));
  }
}
