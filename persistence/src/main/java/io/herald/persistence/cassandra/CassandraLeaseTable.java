package io.herald.persistence.cassandra;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import com.datastax.oss.driver.api.core.cql.AsyncResultSet;
import com.datastax.oss.driver.api.core.cql.Row;
import io.herald.cluster.lease.LeaseTable;
import io.herald.cluster.lease.ShardMap;
import io.herald.config.DataSettings;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The lease tables in Cassandra. Every change of a lease is a lightweight transaction. */
public final class CassandraLeaseTable implements LeaseTable {
  private static final String RENEWALS = "renewals";
  private static final String EPOCH = "epoch";

  /** The key of the row that stores the shard map, which contains all leases. */
  private static final String SHARD_MAP = "shards";

  private static final String SETTINGS = "settings";

  private final CassandraConnection connection;
  private final Supplier<Optional<String>> obstacle;
  private final String sessions;
  private final String ownerships;

  public CassandraLeaseTable(CassandraConnection connection) {
    this(connection, Optional::empty);
  }

  /**
   * Creates a table whose lease operations fail while there is an obstacle. The node then stops its
   * partitions and acknowledges nothing, as if Cassandra were unavailable.
   */
  public CassandraLeaseTable(CassandraConnection connection, Supplier<Optional<String>> obstacle) {
    this.connection = connection;
    this.obstacle = obstacle;
    this.sessions = connection.contact().keyspace() + ".sessions";
    this.ownerships = connection.contact().keyspace() + ".ownerships";
  }

  @Override
  public CompletionStage<Done> begin(String session, String node) {
    return execute(
            "INSERT INTO " + sessions + " (session, node, renewals) VALUES (?, ?, 0) IF NOT EXISTS",
            session,
            node)
        .thenApply(result -> Done.getInstance());
  }

  @Override
  public CompletionStage<Renewal> renew(String session, long renewals) {
    return execute(
            "UPDATE " + sessions + " SET renewals = ? WHERE session = ? IF renewals = ?",
            renewals + 1,
            session,
            renewals)
        .thenApply(
            result ->
                result.wasApplied()
                    ? new Renewal(true, renewals + 1)
                    : new Renewal(false, renewals(result).orElse(-1)));
  }

  /** Reads only the first page of results, because the table has about one row per node. */
  @Override
  public CompletionStage<Map<String, Long>> sessions() {
    return execute("SELECT session, renewals FROM " + sessions)
        .thenApply(
            result -> {
              Map<String, Long> all = new HashMap<>();
              result
                  .currentPage()
                  .forEach(row -> all.put(row.getString("session"), row.getLong(RENEWALS)));
              return all;
            });
  }

  @Override
  public CompletionStage<OptionalLong> renewals(String session) {
    return execute("SELECT renewals FROM " + sessions + " WHERE session = ?", session)
        .thenApply(CassandraLeaseTable::renewals);
  }

  @Override
  public CompletionStage<Boolean> end(String session, long renewals) {
    return execute(
            "DELETE FROM " + sessions + " WHERE session = ? IF renewals = ?", session, renewals)
        .thenApply(result -> result.wasApplied() || renewals(result).isEmpty());
  }

  @Override
  public CompletionStage<Optional<ShardMap>> shards() {
    return execute("SELECT epoch, owner FROM " + ownerships + " WHERE key = ?", SHARD_MAP)
        .thenApply(
            result ->
                Optional.ofNullable(result.one())
                    .map(row -> ShardMap.parse(row.getLong(EPOCH), row.getString("owner"))));
  }

  @Override
  public CompletionStage<Done> create(ShardMap first) {
    return execute(
            "INSERT INTO " + ownerships + " (key, epoch, owner) VALUES (?, ?, ?) IF NOT EXISTS",
            SHARD_MAP,
            first.version(),
            first.format())
        .thenApply(result -> Done.getInstance());
  }

  @Override
  public CompletionStage<Boolean> replace(ShardMap next) {
    return execute(
            "UPDATE " + ownerships + " SET epoch = ?, owner = ? WHERE key = ? IF epoch = ?",
            next.version(),
            next.format(),
            SHARD_MAP,
            next.version() - 1)
        .thenApply(AsyncResultSet::wasApplied);
  }

  /** Reads the cluster-wide settings that the nodes have stored in Cassandra. Blocks. */
  public DataSettings settings() throws IOException {
    return settingsIn(settingsRow());
  }

  /**
   * Merges a node's settings into the stored settings. Blocks. The write timestamp is the previous
   * one plus 1 instead of the current time, because node clocks may differ.
   */
  public void store(DataSettings settings) throws IOException {
    Optional<Row> row = settingsRow();
    DataSettings merged = settings.among(List.of(settingsIn(row)), false);
    var shared = new DataSettings(merged.version(), merged.agreed(), Map.of());
    var unused =
        connection.rows(
            "INSERT INTO " + ownerships + " (key, epoch, owner) VALUES (?, 0, ?) USING TIMESTAMP ?",
            SETTINGS,
            new String(Json.write(shared), UTF_8),
            row.map(found -> found.getLong("written")).orElse(0L) + 1);
  }

  private Optional<Row> settingsRow() {
    String select = "SELECT owner, writetime(owner) AS written FROM %s WHERE key = ?";
    return connection.rows(select.formatted(ownerships), SETTINGS).stream().findFirst();
  }

  private static DataSettings settingsIn(Optional<Row> row) throws IOException {
    return row.isEmpty()
        ? DataSettings.NONE
        : Json.read(UTF_8.encode(row.get().getString("owner")), DataSettings.class);
  }

  private CompletionStage<AsyncResultSet> execute(String cql, Object... values) {
    Optional<String> reason = obstacle.get();
    return reason.isPresent()
        ? CompletableFuture.failedStage(new CassandraException(reason.get()))
        : connection.session().executeAsync(CassandraConnection.statement(cql, values));
  }

  /**
   * The renewal count in a result; empty if there is no row or no value. A lightweight transaction
   * that was not applied also returns the current count.
   */
  private static OptionalLong renewals(AsyncResultSet result) {
    Row row = result.one();
    return row == null || !row.getColumnDefinitions().contains(RENEWALS) || row.isNull(RENEWALS)
        ? OptionalLong.empty()
        : OptionalLong.of(row.getLong(RENEWALS));
  }
}
