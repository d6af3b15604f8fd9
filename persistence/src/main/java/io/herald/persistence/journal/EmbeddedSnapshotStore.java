package io.herald.persistence.journal;

import akka.actor.ExtendedActorSystem;
import akka.persistence.SelectedSnapshot;
import akka.persistence.SnapshotMetadata;
import akka.persistence.SnapshotSelectionCriteria;
import akka.persistence.snapshot.japi.SnapshotStore;
import io.herald.common.concurrent.Failures;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import scala.concurrent.Future;

/**
 * The Akka snapshot store backed by the {@link EmbeddedStore}, with plugin ID {@code
 * herald.persistence.embedded-snapshot-store}. Snapshots are always fsynced. If a snapshot is
 * damaged, the store reports it and falls back to the previous one, unless the events after that
 * snapshot have been deleted.
 */
public final class EmbeddedSnapshotStore extends SnapshotStore {
  private final EmbeddedStore store;
  private final LogRecord.Converter converter;

  public EmbeddedSnapshotStore() {
    var system = (ExtendedActorSystem) context().system();
    this.store = EmbeddedStore.of(system);
    this.converter = new LogRecord.Converter(system);
  }

  @Override
  public Future<Optional<SelectedSnapshot>> doLoadAsync(
      String persistenceId, SnapshotSelectionCriteria criteria) {
    CompletableFuture<Optional<SelectedSnapshot>> loaded =
        store
            .afterWrites(persistenceId)
            .thenCompose(
                log -> store.async(() -> load(persistenceId, criteria, log.view().deletedTo())))
            .whenComplete(
                (snapshot, failure) -> {
                  if (failure != null && Failures.unwrap(failure) instanceof IOException e) {
                    store.noteDamage(persistenceId, e);
                  }
                });
    return EmbeddedJournal.scala(loaded);
  }

  private Optional<SelectedSnapshot> load(
      String persistenceId, SnapshotSelectionCriteria criteria, long deletedTo) throws IOException {
    List<SnapshotFiles.SnapshotName> candidates =
        store.snapshots().find(persistenceId, name -> name.matches(criteria));
    boolean anyDamaged = false;
    for (SnapshotFiles.SnapshotName name : candidates) {
      if (anyDamaged && name.sequenceNr() < deletedTo) {
        break;
      }
      Optional<SelectedSnapshot> found =
          store
              .snapshots()
              .read(
                  persistenceId, name, (header, body) -> decode(persistenceId, name, header, body));
      if (found.isPresent()) {
        return found;
      }
      store.checkIsComplete(persistenceId); // fails if another replica can repair the damage
      anyDamaged = true;
    }
    if (anyDamaged && deletedTo > 0) {
      throw new IOException(
          "no intact snapshot of %s covers its deleted events (up to %d)"
              .formatted(persistenceId, deletedTo));
    }
    return Optional.empty();
  }

  private SelectedSnapshot decode(
      String persistenceId,
      SnapshotFiles.SnapshotName name,
      LogRecord.Header header,
      ByteBuffer body) {
    LogRecord.Converter.Decoder decoder = converter.decoder();
    Object snapshot = decoder.payload(header, body);
    return SelectedSnapshot.create(
        new SnapshotMetadata(
            persistenceId, name.sequenceNr(), name.timestamp(), decoder.metadata()),
        snapshot);
  }

  @Override
  public Future<Void> doSaveAsync(SnapshotMetadata metadata, Object snapshot) {
    LogRecord record =
        converter.record(
            metadata.sequenceNr(), metadata.timestamp(), snapshot, metadata.metadata());
    return EmbeddedJournal.scala(
        store
            .saveSnapshot(metadata.persistenceId(), record, metadata.timestamp())
            .thenApply(done -> null));
  }

  @Override
  public Future<Void> doDeleteAsync(SnapshotMetadata metadata) {
    // In Akka, a timestamp of 0 matches any timestamp.
    long number = metadata.sequenceNr();
    long time = metadata.timestamp();
    return doDeleteAsync(
        metadata.persistenceId(),
        SnapshotSelectionCriteria.create(number, time == 0 ? Long.MAX_VALUE : time, number, time));
  }

  @Override
  public Future<Void> doDeleteAsync(String persistenceId, SnapshotSelectionCriteria criteria) {
    return EmbeddedJournal.scala(
        store.deleteSnapshots(persistenceId, criteria).thenApply(done -> null));
  }
}
