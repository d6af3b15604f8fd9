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
import io.herald.broker.keeper.StoreTrouble;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.time.Duration;
import java.util.List;
import org.slf4j.event.Level;

/**
 * Recovers a segment of a partition's log, and stores its messages where the store has no {@link
 * io.herald.persistence.journal.EventWriter}, with one event per batch. The partition sends one
 * {@link Write} at a time, so this actor never stashes messages. Its state consists of a few
 * numbers and an index. Snapshots of it keep recovery short, regardless of the size of the segment.
 */
final class LogSegment
    extends EventSourcedBehavior<LogSegment.Write, MessagesAppended, SegmentState> {

  /** Stores batches, either all or none. */
  record Write(List<MessagesAppended> events) {}

  private static final BackoffSupervisorStrategy BACKOFF =
      SupervisorStrategy.restartWithBackoff(Duration.ofMillis(200), Duration.ofSeconds(5), 0.2)
          .withLogLevel(
              Level.DEBUG); // Akka would log a stack trace for each actor; see StoreTrouble

  private final ActorContext<Write> context;
  private final PersistencePlugins plugins;
  private final ActorRef<TopicPartition.Command> partition;
  private boolean writing; // fields survive a restart with backoff

  private LogSegment(
      ActorContext<Write> context,
      String persistenceId,
      PersistencePlugins plugins,
      ActorRef<TopicPartition.Command> partition) {
    super(PersistenceId.ofUniqueId(persistenceId), BACKOFF);
    this.context = context;
    this.plugins = plugins;
    this.partition = partition;
  }

  static Behavior<Write> create(
      String persistenceId,
      PersistencePlugins plugins,
      ActorRef<TopicPartition.Command> partition) {
    return Behaviors.setup(context -> new LogSegment(context, persistenceId, plugins, partition));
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
        .onSignal(PreRestart.instance(), state -> failed())
        .onSignal(RecoveryFailed.class, (state, signal) -> recoveryFailed(signal))
        .onSignal(
            SnapshotFailed.class,
            (state, signal) -> snapshotFailed(persistenceId().id(), signal.getFailure()))
        .onSignal(RecoveryCompleted.instance(), this::recovered)
        .build();
  }

  @Override
  public CommandHandler<Write, MessagesAppended, SegmentState> commandHandler() {
    return (state, write) -> {
      writing = true;
      return Effect()
          .persist(write.events())
          .thenRun(
              changed -> {
                writing = false;
                partition.tell(new TopicPartition.SegmentWritten(changed));
              });
    };
  }

  private void failed() {
    if (writing) {
      writing = false;
      StoreTrouble.tell(persistenceId().id(), "could not be written");
      partition.tell(new TopicPartition.SegmentWriteFailed("the journal has failed"));
    }
  }

  private void recoveryFailed(RecoveryFailed signal) {
    String reason = signal.getFailure().getMessage();
    StoreTrouble.tell(persistenceId().id(), "cannot be read: " + reason);
    partition.tell(new TopicPartition.SegmentUnreadable(reason));
  }

  /** Not critical; only the next recovery takes longer. */
  static void snapshotFailed(String persistenceId, Throwable cause) {
    StoreTrouble.tell(persistenceId, "could not store a snapshot: " + cause.getMessage());
  }

  private void recovered(SegmentState state) {
    failed();
    partition.tell(new TopicPartition.SegmentRecovered(state, lastSequenceNumber(context)));
  }
}
