package io.herald.persistence.cassandra;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.persistence.cassandra.cleanup.Cleanup;
import io.herald.persistence.journal.PersistenceIdPurge;
import java.util.concurrent.CompletionStage;
import scala.jdk.javaapi.FutureConverters;

/** Removes a persistence ID from the tables of the journal plugin. */
public final class CassandraPurge implements PersistenceIdPurge {
  private static final boolean NEVER_USED_AGAIN = true;

  private final Cleanup cleanup;

  public CassandraPurge(ActorSystem<?> system) {
    this.cleanup = new Cleanup(system);
  }

  /**
   * Also deletes the sequence number, because persistence IDs are never reused. {@link
   * Cleanup#deleteAll} would always fail: it also deletes tagged events, and Herald has no tag
   * tables.
   */
  @Override
  public CompletionStage<Done> purge(String persistenceId) {
    return FutureConverters.asJava(cleanup.deleteAllEvents(persistenceId, NEVER_USED_AGAIN))
        .thenCompose(done -> FutureConverters.asJava(cleanup.deleteAllSnapshots(persistenceId)));
  }
}
