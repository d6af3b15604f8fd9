package io.herald.persistence.replicated;

import static java.util.concurrent.TimeUnit.SECONDS;

import akka.Done;
import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.persistence.query.EventEnvelope;
import akka.persistence.query.PersistenceQuery;
import akka.stream.javadsl.Sink;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.FaultyStorage;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.ratis.RatisNode;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

/** A node of the replicated store without a broker. */
final class Machine implements AutoCloseable, Leadership.Listener {
  /** Less than the tests write, so that a machine that was offline needs a catch-up. */
  static final int LOG_BYTES = 100_000;

  private final FaultyStorage disk = new FaultyStorage();
  private final DataDirectory data;
  private final RatisNode raft;
  private final ReplicationService replicas; // null: there are no others
  private final ActorSystem<Void> system;
  private final EventWriter writer;
  private final Map<Integer, LeaderEpoch> epochs = new ConcurrentHashMap<>();
  private final Map<Integer, Optional<Leadership.Leader>> announced = new ConcurrentHashMap<>();
  private volatile Function<Integer, CompletionStage<Done>> flush =
      shard -> CompletableFuture.completedFuture(Done.getInstance());

  /** What a test may change before a machine starts. */
  static final class Options {
    int changeBytesMax = 1 << 20;
    long logBytes = LOG_BYTES;
    long heapBytes = Runtime.getRuntime().maxMemory();
    Duration cooldown = Duration.ZERO;
    boolean rejoins;
    boolean mayJoin = true;

    /** The store stalls while this holds, until {@link FaultyStorage#resume}. */
    BooleanSupplier stalls = () -> false;
  }

  static Machine start(
      Path directory, Endpoint self, List<Endpoint> seeds, Consumer<Options> changes)
      throws IOException {
    var options = new Options();
    changes.accept(options);
    var machine =
        new Machine(
            directory,
            new ReplicaSettings(
                "test",
                self,
                "",
                self,
                seeds,
                directory.resolve("raft"),
                Duration.ofSeconds(3),
                Duration.ZERO,
                options.cooldown,
                options.rejoins,
                options.changeBytesMax,
                options.logBytes,
                100 << 20,
                Optional.empty()),
            options.heapBytes);
    EmbeddedStore opened = machine.store();
    machine.disk.stallWhile(options.stalls);
    try {
      machine.replicas.start(opened);
    } catch (IllegalStateException rejected) {
      machine.close();
      throw rejected;
    }
    machine.leadership().listen(machine);
    if (options.mayJoin) {
      machine.replicas.allowJoining();
    }
    return machine;
  }

  /** A standalone machine. */
  static Machine alone(Path directory) throws IOException {
    return new Machine(directory, null, 0);
  }

  private Machine(Path directory, ReplicaSettings settings, long heapBytes) throws IOException {
    this.data = DataDirectory.open(directory);
    this.raft = settings == null ? null : new RatisNode(settings, heapBytes);
    this.replicas = settings == null ? null : new ReplicationService(settings, raft);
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

  RatisNode raft() {
    return raft;
  }

  ReplicationService replicas() {
    return replicas;
  }

  Leadership leadership() {
    return replicas.leadership();
  }

  int shardOf(String id) {
    return leadership().shardOf(TopicOrPartition.of(id));
  }

  /** The leadership of the shard of a persistence ID; empty unless the machine is elected. */
  Optional<LeaderEpoch> leaderEpoch(String id) {
    return epochs.isEmpty() ? Optional.empty() : Optional.ofNullable(epochs.get(shardOf(id)));
  }

  /** The leader at the last call of {@link #leaderChanged}. */
  Optional<Leadership.Leader> announcedLeader(String id) {
    return announced.getOrDefault(shardOf(id), Optional.empty());
  }

  /** Sets what the machine does when it is told to resign from a shard. */
  void whenResigned(Function<Integer, CompletionStage<Done>> task) {
    flush = task;
  }

  @Override
  public void elected(int shard, LeaderEpoch leaderEpoch) {
    epochs.put(shard, leaderEpoch);
  }

  @Override
  public CompletionStage<Done> resigned(int shard) {
    epochs.remove(shard);
    return flush.apply(shard);
  }

  @Override
  public void leaderChanged(int shard) {
    announced.put(shard, leadership().leader(shard));
  }

  /** Fails unless the machine leads the group of the persistence ID. */
  CompletableFuture<?> write(String id, long sequenceNr, Object event) {
    return writer.write(id, sequenceNr, event);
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
