package io.herald.persistence.journal;

import akka.Done;
import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import scala.Option;

/**
 * Writes the events of a persistence id without an actor. An event-sourced actor can recover from
 * them as if it had persisted them itself. The caller must be the only writer of the id, and wait
 * for each write before it starts the next.
 */
public interface EventWriter {
  /**
   * Stores one event.
   *
   * @param sequenceNr one more than that of the event before
   * @return completes when the event is as durable as the store promises, which may be before this
   *     returns; if it fails, a shared store may still store it, and the id must be recovered
   *     before the next write
   */
  CompletableFuture<Done> write(String persistenceId, long sequenceNr, Object event);

  /** Stores the state after all events up to a sequence number. */
  CompletableFuture<Done> saveSnapshot(String persistenceId, long sequenceNr, Object state);

  /** The largest event of a persistence id that can be written now, in bytes. */
  int eventBytesMax(String persistenceId);

  /** Whether no node has an undamaged copy of a log, so that its copies may differ in length. */
  boolean isDamaged(String persistenceId);

  /** Writes to the embedded store of an actor system. */
  static EventWriter of(ActorSystem<?> system) {
    var classic = (ExtendedActorSystem) Adapter.toClassic(system);
    EmbeddedStore store = EmbeddedStore.of(system);
    var converter = new LogRecord.Converter(classic);
    return new EventWriter() {
      @Override
      public CompletableFuture<Done> write(String persistenceId, long sequenceNr, Object event) {
        List<LogRecord> records = List.of(record(sequenceNr, event));
        return store.write(
            new LogRecord.Batch(persistenceId, List.of(records)), store.durability());
      }

      @Override
      public CompletableFuture<Done> saveSnapshot(
          String persistenceId, long sequenceNr, Object state) {
        return store.saveSnapshot(
            persistenceId, record(sequenceNr, state), System.currentTimeMillis());
      }

      @Override
      public int eventBytesMax(String persistenceId) {
        return store.eventBytesMax(persistenceId);
      }

      @Override
      public boolean isDamaged(String persistenceId) {
        return store.isAccepted(persistenceId);
      }

      private LogRecord record(long sequenceNr, Object payload) {
        return converter.record(sequenceNr, System.currentTimeMillis(), payload, Option.empty());
      }
    };
  }
}
