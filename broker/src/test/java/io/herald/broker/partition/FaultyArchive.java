package io.herald.broker.partition;

import akka.Done;
import akka.NotUsed;
import akka.actor.typed.ActorSystem;
import akka.persistence.query.EventEnvelope;
import akka.stream.javadsl.Source;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.ObjectArchive;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.partition.Segment;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/** A real archive with injectable outages and delays. */
public final class FaultyArchive implements SegmentArchive {
  private static final CompletableFuture<Done> NOW =
      CompletableFuture.completedFuture(Done.getInstance());

  private final SegmentArchive real;

  volatile boolean isDown;

  /** A read starts only when this completes. */
  volatile CompletableFuture<Done> readsStart = NOW;

  /** An upload starts only when this completes. */
  volatile CompletableFuture<Done> uploadsStart = NOW;

  /** An upload is reported only when this completes, although its object exists. */
  volatile CompletableFuture<Done> uploadsEnd = NOW;

  /** A listing starts only when this completes. */
  volatile CompletableFuture<Done> listsStart = NOW;

  /** A listing silently leaves out this many objects. */
  volatile int unlisted;

  final AtomicInteger uploads = new AtomicInteger();
  final AtomicInteger lists = new AtomicInteger();

  FaultyArchive(SegmentArchive real) {
    this.real = real;
  }

  private static ArchiveException outage() {
    return new ArchiveException(ArchiveException.Kind.UNAVAILABLE, "access denied");
  }

  private <T> CompletionStage<T> unlessDown(Supplier<CompletionStage<T>> request) {
    return isDown ? CompletableFuture.failedStage(outage()) : request.get();
  }

  @Override
  public String directoryId() {
    return real.directoryId();
  }

  @Override
  public CompletionStage<Done> whenConfirmed() {
    return real.whenConfirmed();
  }

  @Override
  public String location() {
    return real.location();
  }

  @Override
  public CompletionStage<Access> probe() {
    return isDown
        ? CompletableFuture.completedStage(
            new Access(0, "", Set.of(Permission.values()), outage().getMessage()))
        : real.probe();
  }

  @Override
  public CompletionStage<Done> verifyProof(String proof) {
    return unlessDown(() -> real.verifyProof(proof));
  }

  @Override
  public Optional<ArchiveException> stall() {
    return readsStart.isDone()
        ? real.stall()
        : Optional.of(
            new ArchiveException(ArchiveException.Kind.UNAVAILABLE, "it has not responded"));
  }

  @Override
  public CompletionStage<Done> verify(String key, long bytes, String persistenceId) {
    return unlessDown(() -> real.verify(key, bytes, persistenceId));
  }

  @Override
  public CompletionStage<Damage> findDamage(String key, Segment segment, String persistenceId) {
    return unlessDown(() -> real.findDamage(key, segment, persistenceId));
  }

  @Override
  public CompletionStage<Done> verifyLocal(String persistenceId, Segment segment) {
    return real.verifyLocal(persistenceId, segment);
  }

  @Override
  public CompletionStage<Done> copy(String key, long bytes, String newKey) {
    return unlessDown(() -> real.copy(key, bytes, newKey));
  }

  @Override
  public CompletionStage<Uploaded> upload(String persistenceId, Segment segment, String key) {
    CompletableFuture<Done> end = uploadsEnd;
    return isDown
        ? CompletableFuture.failedStage(outage())
        : uploadsStart
            .thenCompose(go -> real.upload(persistenceId, segment, key))
            .whenComplete((uploaded, failure) -> uploads.incrementAndGet())
            .thenCombine(end, (uploaded, done) -> uploaded);
  }

  @Override
  public LogSource records(String key, long bytes, String log, long from, long to) {
    return real.records(key, bytes, log, from, to);
  }

  @Override
  public Source<EventEnvelope, NotUsed> read(
      String key, long bytes, String log, long from, long to) {
    return isDown
        ? Source.failed(outage())
        : Source.completionStage(readsStart)
            .flatMapConcat(go -> real.read(key, bytes, log, from, to));
  }

  @Override
  public CompletionStage<Done> delete(String key) {
    return unlessDown(() -> real.delete(key));
  }

  @Override
  public Source<Listed, NotUsed> list(String prefix) {
    lists.incrementAndGet();
    return isDown
        ? Source.failed(outage())
        : Source.completionStage(listsStart).flatMapConcat(go -> real.list(prefix)).drop(unlisted);
  }

  /** Opens the real archive of a node with the embedded store. */
  public static SegmentArchive open(ActorSystem<?> system, ArchiveSettings settings) {
    Path directory = EmbeddedStore.of(system).dataDirectory().path();
    return ObjectArchive.open(
            system, settings, () -> ArchiveOwner.open(directory, ArchiveOwner.CopyListener.NONE))
        .orElseThrow();
  }
}
