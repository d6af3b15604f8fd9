package io.herald.node.store;

import akka.Done;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.BrokerStore;
import io.herald.broker.imports.ImportService.Disk;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.FileStatus;
import io.herald.common.format.DataFormat;
import io.herald.config.BrokerSettings;
import io.herald.config.ClusterSettings;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.persistence.SealedSegments;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.journal.Compressor;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStoreSetup;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The replicated store: embedded stores kept in sync by Raft, with three replicas of all data. */
public final class ReplicatedNodeStore implements NodeStore {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicatedNodeStore.class);

  /** Four replicas, whose Raft logs grow to twice {@link ReplicaSettings#keptLogBytes}. */
  private static final int KEPT_LOGS_PER_NODE = 8;

  /** Space reserved in an event for data other than messages and keys, such as a segment index. */
  private static final int EVENT_OVERHEAD_BYTES = 256 << 10;

  /** The size of the Raft log; a node that lags further behind copies another node's store. */
  private static final long LOG_BYTES = 128L << 20;

  /**
   * Limits the size of a Raft log to 1/64 of the disk. A group may retain twice that size, so the
   * logs of four groups use at most an eighth of a small disk.
   */
  private static final int LOGS_PER_DISK = 64;

  /** Keeps a node in a crash loop from getting topics back after each start. */
  private static final Duration COOLDOWN = Duration.ofSeconds(30);

  private static final Duration LONG = Duration.ofDays(365);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

  private final Settings settings;
  private final DataDirectory directory;
  private final StoreEnvironment environment;
  private final ReplicationService replicas;
  private EmbeddedStore store;
  private BackupSource backups;
  private boolean isClosed;

  /** Blocks until this node's host name resolves, because its DNS record may not exist yet. */
  public ReplicatedNodeStore(
      Settings settings, DataDirectory directory, StoreEnvironment environment) throws IOException {
    Path copies = directory.path().resolve(DataDirectory.RAFT);
    if (Detachment.hasBegun(copies)) {
      throw new IllegalStateException(
          "herald cluster recover --standalone was interrupted after modifying "
              + directory.path()
              + ". Run it again before you start this node");
    }
    // Log the memory warning now. The startup banner has it too, but a node that runs out of
    // memory while catching up is killed before the banner is printed.
    HeapSize.warning(true).ifPresent(LOG::warn);
    Endpoint own = settings.cluster().listenAddress();
    while (!own.isResolvable()) {
      LOG.info(
          "Waiting until DNS resolves this node's own name, {}. Set"
              + " --cluster-bind-address to start without waiting",
          own.host());
      NodeRuntime.current().pause(POLL_INTERVAL.toNanos());
    }
    this.settings = settings;
    this.directory = directory;
    this.environment = environment;
    this.replicas =
        environment.replication(replicas(settings, directory.path(), environment.raftTls()));
  }

  private static ReplicaSettings replicas(
      Settings settings, Path directory, Optional<RaftTls> tls) {
    ClusterSettings cluster = settings.cluster();
    return new ReplicaSettings(
        cluster.clusterName(),
        cluster.advertisedAddress(),
        zone(settings.broker()),
        cluster.listenAddress(),
        cluster.clusterSeed(),
        directory.resolve(DataDirectory.RAFT),
        cluster.clusterFailureAfter(),
        cluster.replaceAfter(),
        COOLDOWN,
        cluster.clusterRejoin(),
        changeBytesMax(settings.broker()),
        keptLogBytes(DiskSpace.of(directory).totalBytes()),
        settings.store().catchUpRate(),
        tls);
  }

  private static long keptLogBytes(long diskBytes) {
    return Math.min(LOG_BYTES, diskBytes / LOGS_PER_DISK);
  }

  /** The node's zone, prefixed with its region, because zone names can repeat across regions. */
  private static String zone(BrokerSettings broker) {
    return broker.topologyRegion().isEmpty()
        ? broker.topologyZone()
        : broker.topologyRegion() + "/" + broker.topologyZone();
  }

  /** The size of the largest event that Raft must be able to replicate under these settings. */
  static int changeBytesMax(BrokerSettings limits) {
    int messages = limits.appendBytesMax() + MessagesAppended.FRAMING_BYTES_MAX;
    int largest = Math.max(messages, limits.dedupKeysBytesMax()) + EVENT_OVERHEAD_BYTES;
    return Math.max(largest, ReplicaSettings.CHANGE_BYTES_SAFE);
  }

  /**
   * Rejects a replica's data directory when the node starts with the embedded store, because the
   * other replicas would miss new writes.
   */
  static void rejectReplica(DataDirectory directory) throws IOException {
    if (FileStatus.exists(directory.path().resolve(DataDirectory.RAFT))) {
      throw new IllegalStateException(
          ("%1$s belongs to a replicated store: start with --store=replicated. To"
                  + " leave the cluster permanently, run: herald cluster recover --standalone"
                  + " --data-path=%1$s")
              .formatted(directory.path()));
    }
  }

  /** Makes the embedded store fsync rarely, because the Raft log protects against power loss. */
  @Override
  public Config config() {
    return ConfigFactory.parseMap(
        Map.of(
            "herald.embedded-store.durability", "process",
            "herald.embedded-store.sync-interval", "1m"),
        "replicated store");
  }

  @Override
  public ActorSystemSetup addTo(ActorSystemSetup setup) {
    return setup.and(new EmbeddedStoreSetup(directory, replicas));
  }

  @Override
  public void beforeJoining(ActorSystem<?> system) throws IOException {
    EmbeddedStore opened = EmbeddedStore.of(system);
    system.classicSystem().registerOnTermination(this::close); // stop Raft before the store
    start(opened, new SealedSegments(opened));
  }

  /** Starts to replicate and compress a store. This part needs no actor system. */
  public void start(EmbeddedStore opened, Compressor.Policy compressed) throws IOException {
    store = opened;
    replicas.start(store);
    store.compression().start(compressed, SealedSegments.DELAY);
  }

  @Override
  public BrokerStore open(ActorSystem<?> system) {
    // Detect a copied data directory even if no archive is configured. A copy has the original
    // cluster's ID, so it could later modify that cluster's archive.
    ArchiveOwner owner = ArchiveOwner.open(directory.path(), replicas::markCopied);
    Optional<SegmentArchive> archive = environment.archive(system, () -> owner);
    startBackups(archive);
    return EmbeddedNodeStore.forBroker(
        system, store, archive, replicas.leadership(), Optional.of(replicas));
  }

  /** Starts to serve this node's part of backups. */
  public void startBackups(Optional<SegmentArchive> archive) {
    backups = replicas.startBackups(store, archive);
  }

  @Override
  public CompletionStage<Done> recover() {
    return replicas.whenComplete();
  }

  @Override
  public Optional<String> uniqueName() {
    return replicas.clusterId();
  }

  /** Replicas move, so any node may receive all of an import. */
  @Override
  public List<Disk> disks() {
    List<ClusterLayout.Node> nodes = replicas.layout().nodes();
    if (nodes.isEmpty()) {
      throw new BrokerException(BrokerException.Reason.NOT_AVAILABLE, "the cluster is starting");
    }
    return nodes.stream()
        .filter(node -> node.state() == ClusterLayout.NodeState.ACTIVE)
        .map(this::diskOf)
        .toList();
  }

  private Disk diskOf(ClusterLayout.Node node) {
    long available = NodeStore.availableBytes(settings, node.freeBytes(), node.totalBytes());
    return new Disk(
        "node " + node.address(),
        Optional.of(available).filter(any -> node.responsive() && node.totalBytes() > 0),
        KEPT_LOGS_PER_NODE * keptLogBytes(node.totalBytes()));
  }

  @Override
  public void observe(Supplier<Set<Endpoint>> reachable, TransferDamper damper) {
    replicas.observe(reachable, damper);
  }

  /** Sets practically no limit, because copying another node's store can take any time. */
  @Override
  public Duration recoveryLimit() {
    return LONG;
  }

  @Override
  public Optional<BackupSource> backups() {
    return Optional.of(backups);
  }

  @Override
  public List<ReplicaSummary> replicas() {
    return replicas.replicaStatuses();
  }

  @Override
  public Optional<String> laggingBecause() {
    return replicas.lagReason().or(replicas::cutOffReason);
  }

  @Override
  public Set<Endpoint> members() {
    return replicas.activeNodes();
  }

  @Override
  public Set<Endpoint> allMembers() {
    return replicas.registeredNodes();
  }

  @Override
  public DataFormat allowedFormat() throws IOException {
    return directory.format();
  }

  @Override
  public void allowFormat(DataFormat format) throws IOException {
    directory.allow(format);
  }

  @Override
  public Optional<ReplicationService> replication() {
    return Optional.of(replicas);
  }

  @Override
  public List<String> repairs() {
    return store.repairReports().stream().map(RepairReport::toString).toList();
  }

  /** Stops Raft. All actors have stopped by then. */
  @Override
  public synchronized void close() {
    if (isClosed) {
      return;
    }
    isClosed = true;
    try {
      replicas.close();
    } catch (IOException e) {
      LOG.warn(
          "Raft did not stop cleanly; this node will catch up when it restarts: {}", e.toString());
    }
  }
}
