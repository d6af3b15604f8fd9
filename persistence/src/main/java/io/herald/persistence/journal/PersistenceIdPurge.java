package io.herald.persistence.journal;

import akka.Done;
import java.util.concurrent.CompletionStage;

/**
 * Deletes all data of a persistence ID: events, snapshots and sequence numbers. The caller must
 * ensure that no actor with this ID is running. An interrupted purge can be retried, and purging an
 * unknown ID succeeds.
 */
public interface PersistenceIdPurge {
  CompletionStage<Done> purge(String persistenceId);
}
