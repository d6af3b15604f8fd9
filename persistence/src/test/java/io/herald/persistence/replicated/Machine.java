package io.herald.persistence.replicated;

import static java.util.concurrent.TimeUnit.SECONDS;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.Patterns;
import akka.persistence.Persistence;
import akka.persistence.SnapshotMetadata;
import akka.persistence.SnapshotProtocol;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.PersistenceQuery;
import akka.stream.javadsl.Sink;
import com.typesafe.config.ConfigFactory;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.FaultyStorage;
import io.herald.persistence.leadership.TopicOrPartition;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A node of the replicated store without a broker. */
final class Machine implements AutoCloseable {
  /** Less than the tests write, so that a machine that was offline needs a catch-up. */
  static final int LOG_BYTES = 100_000;

  private static final AtomicLong EPOCHS = new AtomicLong();

  private final FaultyStorage disk = new FaultyStorage();
  private final DataDirectory data;
  private final Replicas replicas; // null: there are no others
  private final ActorSystem<Void> system;
  private final EventWriter writer;

  Machine(Path directory, Endpoint self, List<Endpoint> members, int changeBytesMax)
      throws IOException {
    this(directory, self, members, changeBytesMax, LOG_BYTES);
  }

  Machine(Path directory, Endpoint self, List<Endpoint> members, int changeBytesMax, long logBytes)
      throws IOException {
    this(directory, self, members, changeBytesMax, logBytes, Duration.ofSeconds(3));
  }

  Machine(
      Path directory,
      Endpoint self,
      List<Endpoint> members,
      int changeBytesMax,
      long logBytes,
      Duration failureAfter)
      throws IOException {
    this(directory, self, members, changeBytesMax, logBytes, failureAfter, disk -> {});
  }

  /** A machine whose store is stalled until {@link FaultyStorage#resume}. */
  static Machine stalled(Path directory, Endpoint self, List<Endpoint> members, int changeBytesMax)
      throws IOException {
    return new Machine(
        directory,
        self,
        members,
        changeBytesMax,
        LOG_BYTES,
        Duration.ofSeconds(3),
        FaultyStorage::stall);
  }

  private Machine(
      Path directory,
      Endpoint self,
      List<Endpoint> members,
      int changeBytesMax,
      long logBytes,
      Duration failureAfter,
      Consumer<FaultyStorage> beforeStart)
      throws IOException {
    this(
        directory,
        new Replicas(
            new ReplicaSettings(
                "test",
                self,
                "",
                self,
                members,
                directory.resolve("raft"),
                failureAfter,
                changeBytesMax,
                logBytes,
                Optional.empty())));
    EmbeddedStore opened = store();
    beforeStart.accept(disk);
    replicas.start(opened);
  }

  /** A standalone machine. */
  static Machine alone(Path directory) throws IOException {
    return new Machine(directory, null);
  }

  private Machine(Path directory, Replicas replicas) throws IOException {
    this.data = DataDirectory.open(directory);
    this.replicas = replicas;
    system =
        ActorSystem.create(
            Behaviors.<Void>empty(),
            "machine",
            ActorSystemSetup.create(
                BootstrapSetup.create(
                    ConfigFactory.parseString(
                            """
akka.persistence.journal.plugin = "herald.persistence.embedded-journal"
akka.persistence.snapshot-store.plugin = "herald.persistence.embedded-snapshot-store"
akka.loglevel = WARNING
herald.embedded-store.durability = process
""")
                        .withFallback(ConfigFactory.load())),
                disk.setup(data, replicas == null ? Detachment.NO_OTHERS : replicas)));
    writer = EventWriter.of(system);
  }

  EmbeddedStore store() {
    return EmbeddedStore.of(system);
  }

  FaultyStorage disk() {
    return disk;
  }

  Replicas replicas() {
    return replicas;
  }

  /** Becomes the owner of a lease. */
  CompletableFuture<?> fence(String lease) {
    return replicas.fence(lease, EPOCHS.incrementAndGet());
  }

  /** Acquires ownership first if necessary. */
  CompletableFuture<?> write(String id, long sequenceNr, String event) {
    return writer
        .write(id, sequenceNr, event)
        .exceptionallyCompose(
            refusal ->
                refusal.toString().contains("another node owns")
                    ? fence(TopicOrPartition.of(id).lease())
                        .thenCompose(owned -> writer.write(id, sequenceNr, event))
                    : CompletableFuture.failedFuture(refusal));
  }

  /** Writes whether it is the owner or not. */
  CompletableFuture<?> writeLate(String id, long sequenceNr, String event) {
    return writer.write(id, sequenceNr, event);
  }

  /** Completes when a majority has the snapshot. */
  CompletableFuture<?> saveSnapshot(String id, long sequenceNr, String state) {
    return Patterns.ask(
            Persistence.get(system).snapshotStoreFor("", ConfigFactory.empty()),
            new SnapshotProtocol.SaveSnapshot(new SnapshotMetadata(id, sequenceNr, 1), state),
            Duration.ofMinutes(1))
        .toCompletableFuture();
  }

  List<String> read(String id) {
    return PersistenceQuery.get(system)
        .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER)
        .currentEventsByPersistenceId(id, 0, Long.MAX_VALUE)
        .map(EventEnvelope::event)
        .map(Object::toString)
        .runWith(Sink.seq(), system)
        .toCompletableFuture()
        .join();
  }

  @Override
  public void close() throws IOException {
    disk.resume(); // a test may have failed while it was stalled
    if (replicas != null) {
      replicas.close();
    }
    system.terminate();
    var unused = system.getWhenTerminated().toCompletableFuture().orTimeout(20, SECONDS).join();
    data.close();
  }
}
