package io.herald.broker.keeper;

import akka.actor.Props;
import akka.persistence.AbstractPersistentActor;
import akka.persistence.DeleteMessagesFailure;
import akka.persistence.DeleteMessagesSuccess;
import akka.persistence.DeleteSnapshotsFailure;
import akka.persistence.DeleteSnapshotsSuccess;
import akka.persistence.Recovery;
import akka.persistence.RecoveryCompleted;
import akka.persistence.SnapshotSelectionCriteria;
import io.herald.persistence.PersistencePlugins;
import scala.Option;

/**
 * Deletes the events that a snapshot covers, then the snapshots before it, and stops. It never
 * writes events. After a failure, the next deletion removes what is left.
 *
 * <p>This is a classic actor, because the typed API can delete events only at fixed intervals; see
 * {@link SnapshotSchedule}.
 */
class OldEventDeletion extends AbstractPersistentActor {
  private final String persistenceId;
  private final long snapshotSequenceNr;

  private OldEventDeletion(String persistenceId, long snapshotSequenceNr) {
    this.persistenceId = persistenceId;
    this.snapshotSequenceNr = snapshotSequenceNr;
  }

  static Props create(String id, PersistencePlugins plugins, long snapshotSequenceNr) {
    // Akka's constructor asks for the plugin IDs before our fields are set. Variables captured
    // by an anonymous class are already set by then.
    return Props.create(
        OldEventDeletion.class,
        () ->
            new OldEventDeletion(id, snapshotSequenceNr) {
              @Override
              public String journalPluginId() {
                return plugins.journal();
              }

              @Override
              public String snapshotPluginId() {
                return plugins.snapshot();
              }
            });
  }

  @Override
  public String persistenceId() {
    return persistenceId;
  }

  @Override
  public Recovery recovery() {
    return Recovery.none();
  }

  @Override
  public Receive createReceiveRecover() {
    return receiveBuilder()
        .match(RecoveryCompleted.class, completed -> deleteMessages(snapshotSequenceNr))
        .build();
  }

  @Override
  public Receive createReceive() {
    var older = SnapshotSelectionCriteria.create(snapshotSequenceNr - 1, Long.MAX_VALUE);
    return receiveBuilder()
        .match(DeleteMessagesSuccess.class, deleted -> deleteSnapshots(older))
        .match(DeleteSnapshotsSuccess.class, deleted -> stop())
        .match(DeleteMessagesFailure.class, failure -> stop())
        .match(DeleteSnapshotsFailure.class, failure -> stop())
        .build();
  }

  @Override
  public void onRecoveryFailure(Throwable cause, Option<Object> event) {
    // Do not log: EventKeeper reports store failures. Akka stops this actor.
  }

  private void stop() {
    getContext().stop(getSelf());
  }
}
