package io.herald.node.store;

import akka.Done;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.persistence.query.PersistenceQuery;
import io.herald.broker.BrokerStore;
import io.herald.broker.imports.ImportService.Disk;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.common.format.DataFormat;
import io.herald.config.Settings;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.SealedSegments;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.journal.CopyCheck;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStoreSetup;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.journal.SiteIdFile;
import io.herald.persistence.journal.StoreHealth;
import io.herald.persistence.replicated.ReplicationService;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The embedded store: files in the node's data directory. The node closes the directory. */
final class EmbeddedNodeStore implements NodeStore {
  private static final PersistencePlugins PLUGINS =
      new PersistencePlugins(
          "herald.persistence.embedded-journal",
          "herald.persistence.embedded-snapshot-store",
          EmbeddedReadJournal.IDENTIFIER);

  /** What the commit log allocates ahead during an import, whose large batches bypass it. */
  private static final long COMMIT_LOG_BYTES = 8 << 20;

  private final Settings settings;
  private final DataDirectory directory;
  private final StoreEnvironment environment;
  private EmbeddedStore store;
  private BackupSource backups;
  private volatile String uniqueName;

  EmbeddedNodeStore(Settings settings, DataDirectory directory, StoreEnvironment environment) {
    this.environment = environment;
    this.settings = settings;
    this.directory = directory;
  }

  @Override
  public ActorSystemSetup addTo(ActorSystemSetup setup) {
    return setup.and(new EmbeddedStoreSetup(directory));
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
  public BrokerStore open(ActorSystem<?> system) {
    store = EmbeddedStore.of(system);
    uniqueName = SiteIdFile.of(directory.path());
    SealedSegments.compress(store);
    Optional<SegmentArchive> archive =
        environment.archive(
            system, () -> ArchiveOwner.open(directory.path(), ArchiveOwner.CopyListener.NONE));
    backups = BackupSource.of(store, archive);
    // The data directory lock makes this node the only writer, so no election is needed.
    return forBroker(system, store, archive, SoleLeader.INSTANCE, Optional.empty());
  }

  /** Adapts the store for the broker; {@code replicas} is present if the store is replicated. */
  static BrokerStore forBroker(
      ActorSystem<?> system,
      EmbeddedStore store,
      Optional<SegmentArchive> archive,
      Leadership leadership,
      Optional<ReplicationService> replicas) {
    long restoredMillis = RestoreMark.millis(store.dataDirectory().path());
    return new BrokerStore(
        PLUGINS,
        Optional.of(EventWriter.of(system)),
        store,
        PersistenceQuery.get(system)
            .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER),
        DiskSpace.of(store),
        leadership,
        replicas.map(all -> all),
        () -> Math.max(restoredMillis, replicas.map(ReplicationService::restoredMillis).orElse(0L)),
        CopyCheck.run(store.dataDirectory().path()),
        () -> {
          StoreHealth health = store.health();
          return replicas
              .flatMap(ReplicationService::healthProblem)
              .or(
                  () ->
                      health.isHealthy()
                          ? replicas.flatMap(ReplicationService::unavailableReason)
                          : Optional.of(health.reason()));
        },
        archive);
  }

  @Override
  public CompletionStage<Done> recover() {
    return store.findMissing().thenApply(reports -> Done.getInstance());
  }

  @Override
  public Optional<String> uniqueName() {
    return Optional.of(uniqueName);
  }

  @Override
  public List<Disk> disks() {
    DiskSpace disk = DiskSpace.of(directory.path());
    long available = NodeStore.availableBytes(settings, disk.freeBytes(), disk.totalBytes());
    return List.of(
        new Disk("the disk of " + directory.path(), Optional.of(available), COMMIT_LOG_BYTES));
  }

  @Override
  public CompletionStage<Done> sync() {
    return store
        .makeDurable()
        .thenApply(
            health -> {
              if (!health.isHealthy()) {
                throw BrokerException.notStored(health.reason());
              }
              return Done.getInstance();
            });
  }

  /** Ignores an earlier failure, which only the next write would clear. A frozen site has none. */
  @Override
  public Optional<String> syncProgress() {
    store.syncAll();
    if (!store.hasUnsyncedFiles()) {
      return Optional.empty();
    }
    StoreHealth health = store.health();
    return Optional.of(
        health.isHealthy() ? "the disk is slow" : "a write has failed: " + health.reason());
  }

  @Override
  public Optional<BackupSource> backups() {
    return Optional.of(backups);
  }

  @Override
  public List<String> repairs() {
    return store.repairReports().stream().map(RepairReport::toString).toList();
  }
}
