package io.herald.persistence.journal;

import akka.Done;
import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.Durability;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import scala.Option;

/**
 * Writes the events of a persistence ID without an actor. An event-sourced actor can recover from
 * them as if it had persisted them itself. The caller must be the only writer for the ID and must
 * wait for each write before starting the next.
 */
public interface EventWriter {
  /**
   * Stores one event.
   *
   * @param sequenceNr the previous event's number plus one
   * @return completes when the event is as durable as the store guarantees, possibly before this
   *     method returns. After a failure, a shared store may still persist the event, and the ID
   *     must be recovered before the next write
   */
  CompletableFuture<Done> write(String persistenceId, long sequenceNr, Object event);

  /**
   * Like {@link #write}, but the replicated store may keep a large event as a {@link
   * CompressedPayload}. That needs data format 9, and a serializer that reads it.
   */
  default CompletableFuture<Done> writeCompressed(
      String persistenceId, long sequenceNr, Object event) {
    return write(persistenceId, sequenceNr, event);
  }

  /** Stores the state after all events up to a sequence number. */
  CompletableFuture<Done> saveSnapshot(String persistenceId, long sequenceNr, Object state);

  /** The largest event that can currently be written for a persistence ID, in bytes. */
  int eventBytesMax(String persistenceId);

  /** Whether no node has an intact replica of a log. The replicas may then differ in length. */
  boolean isDamaged(String persistenceId);

  /** Whether a read of this log has found damage on this node, and may have skipped events. */
  boolean hasSkippedEvents(String persistenceId);

  /** Whether the last recovery of this log found files missing, so events may be missing too. */
  boolean lacksFiles(String persistenceId);

  /**
   * Makes the next read of a log include missing files that an operator has restored. A file is
   * included only after two calls, at least a second apart, have seen it at the same size.
   *
   * @return whether restored files were found, in which case earlier reads were incomplete
   */
  default CompletableFuture<Boolean> reopen(String persistenceId) {
    return CompletableFuture.completedFuture(false);
  }

  /** Completes when all acknowledged writes are fsynced, regardless of the durability setting. */
  default CompletableFuture<Done> sync() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  /**
   * Completes when the cursors written so far are fsynced, and no running backup needs retention to
   * wait any longer; within seconds. A failed fsync does not keep a full disk from being cleaned.
   */
  default CompletableFuture<?> beforeRemoval() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  /** How busy the thread is that fsyncs the writes; empty if the store uses no such thread. */
  default Optional<BusyTime> commitTime() {
    return Optional.empty();
  }

  /** Writes to the embedded store of an actor system. */
  static EventWriter of(ActorSystem<?> system) {
    return new Embedded(system);
  }

  final class Embedded implements EventWriter {
    private final EmbeddedStore store;
    private final LogRecord.Converter converter;
    private final long compressFromBytes;

    private Embedded(ActorSystem<?> system) {
      this.store = EmbeddedStore.of(system);
      this.converter = new LogRecord.Converter((ExtendedActorSystem) Adapter.toClassic(system));
      this.compressFromBytes =
          system.settings().config().getBytes("herald.embedded-store.compress-from-bytes");
    }

    @Override
    public CompletableFuture<Done> write(String persistenceId, long sequenceNr, Object event) {
      return store.write(batch(persistenceId, sequenceNr, event), store.durability());
    }

    @Override
    public CompletableFuture<Done> writeCompressed(
        String persistenceId, long sequenceNr, Object event) {
      LogRecord.Batch batch = batch(persistenceId, sequenceNr, event);
      return batch.recordBytes() < compressFromBytes
          ? store.write(batch, store.durability())
          : store.writeCompressed(batch);
    }

    private LogRecord.Batch batch(String persistenceId, long sequenceNr, Object event) {
      return new LogRecord.Batch(persistenceId, List.of(List.of(record(sequenceNr, event))));
    }

    @Override
    public CompletableFuture<Done> saveSnapshot(
        String persistenceId, long sequenceNr, Object state) {
      return store.saveSnapshot(persistenceId, record(sequenceNr, state), NodeClock.millis());
    }

    @Override
    public int eventBytesMax(String persistenceId) {
      return store.eventBytesMax(persistenceId);
    }

    @Override
    public boolean isDamaged(String persistenceId) {
      return store.isAccepted(persistenceId);
    }

    @Override
    public boolean hasSkippedEvents(String persistenceId) {
      return store.repairReports().stream()
          .anyMatch(each -> persistenceId.equals(each.persistenceId()));
    }

    @Override
    public boolean lacksFiles(String persistenceId) {
      return store.lacksFiles(persistenceId);
    }

    @Override
    public CompletableFuture<Boolean> reopen(String persistenceId) {
      return store.reopen(persistenceId);
    }

    @Override
    public CompletableFuture<?> beforeRemoval() {
      return store.syncCursors().thenCompose(synced -> store.backups().afterHolds());
    }

    @Override
    public CompletableFuture<Done> sync() {
      if (store.durability() == Durability.POWER) {
        return EventWriter.super.sync();
      }
      return store.async(
          () -> {
            store.syncAll();
            StoreHealth health = store.health();
            if (!health.isHealthy()) {
              throw new IOException(health.reason());
            }
            return Done.getInstance();
          });
    }

    @Override
    public Optional<BusyTime> commitTime() {
      return store.commitTime();
    }

    private LogRecord record(long sequenceNr, Object payload) {
      return converter.record(sequenceNr, NodeClock.millis(), payload, Option.empty());
    }
  }
}
