package io.herald.node.store;

import akka.Done;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.imports.ImportService;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.format.DataFormat;
import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.protocol.message.VisitedSites;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The configured store; opened before the ActorSystem and closed after it. */
public interface NodeStore extends ImportService.Store, AutoCloseable {
  /** Opens the configured store; exceptions have a one-line message for the operator. */
  static NodeStore of(Settings settings, DataDirectory directory, StoreEnvironment environment)
      throws Exception {
    return switch (settings.store().store()) {
      case EMBEDDED -> {
        ReplicatedNodeStore.rejectReplica(directory);
        yield new EmbeddedNodeStore(settings, directory, environment);
      }
      case REPLICATED -> new ReplicatedNodeStore(settings, directory, environment);
      case CASSANDRA -> CassandraNodeStore.connect(settings, directory);
    };
  }

  /** The store's configuration for the ActorSystem; overrides all other configuration. */
  default Config config() {
    return ConfigFactory.empty();
  }

  default ActorSystemSetup addTo(ActorSystemSetup setup) {
    return setup;
  }

  /** Starts what the store needs before the node joins, without waiting for a quorum. */
  default void beforeJoining(ActorSystem<?> system) throws IOException {}

  BrokerStore open(ActorSystem<?> system);

  /**
   * Repairs damage from a crash; completes when the store can be used. Fails if the other nodes
   * reject this node.
   */
  CompletionStage<Done> recover();

  /**
   * Gives the store what it needs to move shard leaders between nodes, before any topic starts.
   *
   * @param reachable supplies the cluster addresses of the nodes that this node can reach
   */
  default void observe(Supplier<Set<Endpoint>> reachable, TransferDamper damper) {}

  /**
   * Starts acquiring shard leases, if the store uses them. The broker must already be listening for
   * leader changes. The result fails after {@code --cluster-join-timeout}.
   */
  default CompletionStage<Done> join(ActorSystem<?> system, LocalBroker broker) {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  /**
   * A name that all nodes of this store share, that survives restarts, and that no other store has.
   * Empty until this node has joined its cluster. Available after {@link #open}; does not block.
   */
  Optional<String> uniqueName();

  @Override
  default Optional<String> siteId() {
    return uniqueName().map(VisitedSites::idOf);
  }

  /** The free space above the reserve of a disk, in bytes. */
  static long availableBytes(Settings settings, long freeBytes, long totalBytes) {
    return Math.max(
        0, freeBytes - DiskReserve.bytesOn(totalBytes, settings.store().minFreeSpace()));
  }

  default Duration recoveryLimit() {
    return Timeouts.START_STEP;
  }

  /**
   * Makes the channels' progress durable, which a store may otherwise do later. Blocks.
   *
   * @return why that has not succeeded yet
   */
  default Optional<String> syncProgress() {
    return Optional.empty();
  }

  /** The source of backups; empty with Cassandra. Available after {@link #open}. */
  default Optional<BackupSource> backups() {
    return Optional.empty();
  }

  /** The nodes that must agree on the cluster-wide {@link DataSettings}; empty while unknown. */
  default Set<Endpoint> members() {
    return Set.of();
  }

  /**
   * Like {@link #members}, with the nodes that are leaving, or have been replaced but may return.
   */
  default Set<Endpoint> allMembers() {
    return members();
  }

  /** The newest format that the store may contain. A release that lacks it cannot use the store. */
  DataFormat allowedFormat() throws IOException;

  /** Durably raises the {@link #allowedFormat}. Blocks. */
  void allowFormat(DataFormat format) throws IOException;

  /** The cluster-wide settings; empty if this kind of store does not save them. */
  default Optional<DataSettings> agreedSettings() throws IOException {
    return Optional.empty();
  }

  /** Merges this node's view of the cluster-wide settings into the saved ones. Blocks. */
  default void agree(DataSettings settings) throws IOException {}

  /** Access to Raft replication; empty unless the store is replicated. */
  default Optional<ReplicationService> replication() {
    return Optional.empty();
  }

  /** This node's replicas; empty unless the store is replicated. */
  default List<ReplicaSummary> replicas() {
    return List.of();
  }

  /** Why this node could not help form a quorum if another node stopped; empty if it could. */
  default Optional<String> laggingBecause() {
    return Optional.empty();
  }

  /** Warnings for the operator, one line each. */
  default List<String> warnings() {
    return List.of();
  }

  /** The repairs that {@link #recover} made, one line each. */
  default List<String> repairs() {
    return List.of();
  }

  /** Closes the store, after all actors have stopped. */
  @Override
  default void close() {}
}
