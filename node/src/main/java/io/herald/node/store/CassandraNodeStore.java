package io.herald.node.store;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.persistence.Persistence;
import akka.persistence.cassandra.query.javadsl.CassandraReadJournal;
import akka.persistence.query.PersistenceQuery;
import com.typesafe.config.Config;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterAgreement;
import io.herald.common.format.DataFormat;
import io.herald.config.CassandraSettings;
import io.herald.config.DataSettings;
import io.herald.config.Durability;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.persistence.cassandra.CassandraChecks;
import io.herald.persistence.cassandra.CassandraConfig;
import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraDurability;
import io.herald.persistence.cassandra.CassandraException;
import io.herald.persistence.cassandra.CassandraHealth;
import io.herald.persistence.cassandra.CassandraLeaseTable;
import io.herald.persistence.cassandra.CassandraPurge;
import io.herald.persistence.cassandra.CassandraSchema;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.journal.StoreHealth;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The Cassandra store, which also stores the node's shard leases. */
public final class CassandraNodeStore implements NodeStore {
  private final CassandraConnection connection;
  private final CassandraContact contact;
  private final String schemaId;
  private final List<String> warnings;
  private final int writeBytesMax;
  private final CassandraHealth health;
  private final NodeLeases leases;
  private final long restoredMillis;

  private CassandraNodeStore(
      CassandraConnection connection,
      CassandraDurability durability,
      String schemaId,
      List<String> warnings,
      int writeBytesMax,
      Settings settings,
      DataDirectory directory) {
    this.connection = connection;
    this.contact = contact(settings.cassandra());
    this.schemaId = schemaId;
    this.warnings = warnings;
    this.writeBytesMax = writeBytesMax;
    this.health = new CassandraHealth(connection, durability);
    this.restoredMillis = RestoreMark.millis(directory.path());
    var table = new CassandraLeaseTable(connection, health::durabilityProblem);
    this.leases = new NodeLeases(table, settings, directory.path());
  }

  /** Connects to Cassandra, and validates its schema and settings. */
  static NodeStore connect(Settings settings, DataDirectory directory) throws CassandraException {
    CassandraContact contact = contact(settings.cassandra());
    CassandraConnection connection =
        CassandraConnection.open(contact, settings.cluster().clusterJoinTimeout());
    try {
      boolean isRequired = settings.cassandra().requireDurableCassandra();
      var durability =
          new CassandraDurability(
              connection, isRequired ? Durability.POWER : settings.store().durability());
      CassandraChecks checks = new CassandraChecks(connection, durability);
      List<String> warnings = checks.run();
      int writeBytesMax = checks.writeBytesMax();
      if (settings.broker().dedupKeysBytesMax() > writeBytesMax) {
        throw new CassandraException(
            ("--dedup-keys-max=%d needs writes of %d bytes, but Cassandra accepts %d; lower it,"
                    + " or raise Cassandra's max_mutation_size")
                .formatted(
                    settings.broker().dedupKeysMax(),
                    settings.broker().dedupKeysBytesMax(),
                    writeBytesMax));
      }
      String schemaId = new CassandraSchema(connection).id();
      return new CassandraNodeStore(
          connection, durability, schemaId, warnings, writeBytesMax, settings, directory);
    } catch (CassandraException unusable) {
      connection.close();
      throw unusable;
    }
  }

  public static CassandraContact contact(CassandraSettings settings) {
    return new CassandraContact(
        settings.cassandra().stream().map(Endpoint::toString).toList(),
        settings.cassandraDatacenter(),
        settings.cassandraKeyspace(),
        settings.cassandraUsername(),
        settings.cassandraPassword());
  }

  @Override
  public Config config() {
    return ClusterAgreement.ofCassandra(schemaId).withFallback(CassandraConfig.of(contact));
  }

  @Override
  public BrokerStore open(ActorSystem<?> system) {
    // Start the Akka Persistence plugins now, while Cassandra is known to be up. They prepare
    // their CQL statements when they start, and do not retry if that fails.
    Persistence unused = Persistence.get(system);
    return new BrokerStore(
        CassandraConfig.PLUGINS.limitedTo(writeBytesMax),
        Optional.empty(),
        new CassandraPurge(system),
        PersistenceQuery.get(system)
            .getReadJournalFor(CassandraReadJournal.class, CassandraConfig.PLUGINS.query()),
        DiskSpace.UNLIMITED,
        leases.open(system),
        Optional.empty(),
        () -> restoredMillis,
        0,
        this::unhealthyBecause,
        Optional.empty());
  }

  @Override
  public Optional<String> uniqueName() {
    return Optional.of(schemaId);
  }

  @Override
  public void observe(Supplier<Set<Endpoint>> reachable, TransferDamper damper) {
    leases.observe(reachable, damper);
  }

  @Override
  public CompletionStage<Done> join(ActorSystem<?> system, LocalBroker broker) {
    return leases.join(broker);
  }

  private Optional<String> unhealthyBecause() {
    StoreHealth now = health.health();
    return now.isHealthy() ? leases.unhealthyBecause() : Optional.of(now.reason());
  }

  /** Does nothing, because Cassandra handles its own recovery. */
  @Override
  public CompletionStage<Done> recover() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  @Override
  public Set<Endpoint> members() {
    return leases.nodes();
  }

  @Override
  public DataFormat allowedFormat() throws IOException {
    return new CassandraSchema(connection).format();
  }

  @Override
  public void allowFormat(DataFormat format) {
    new CassandraSchema(connection).allow(format);
  }

  @Override
  public Optional<DataSettings> agreedSettings() throws IOException {
    return Optional.of(new CassandraLeaseTable(connection).settings());
  }

  @Override
  public void agree(DataSettings settings) throws IOException {
    new CassandraLeaseTable(connection).store(settings);
  }

  @Override
  public List<String> warnings() {
    return warnings;
  }

  @Override
  public void close() {
    leases.close();
    health.close();
    connection.close();
  }
}
