package io.herald.persistence.cassandra;

import com.datastax.oss.driver.api.core.cql.AsyncResultSet;
import com.datastax.oss.driver.api.core.metadata.Metadata;
import com.datastax.oss.driver.api.core.metadata.Node;
import com.datastax.oss.driver.api.core.metadata.schema.KeyspaceMetadata;
import com.datastax.oss.driver.api.core.servererrors.QueryValidationException;
import io.herald.config.Durability;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Checks that an acknowledgment from Cassandra means what {@code --durability} says. Each Cassandra
 * node has its own configuration, so every node that can store a replica is asked. Not thread-safe.
 */
public final class CassandraDurability {
  private static final String QUERY =
      "SELECT value FROM system_views.settings WHERE name = 'commitlog_sync'";
  private static final String OPT_OUT = ", or accept that risk with --durability=process";

  /** What a Cassandra node does with a write. {@code detail} is its setting, or the error. */
  record Sync(Kind kind, String detail) {
    enum Kind {
      BEFORE_ACKNOWLEDGING,
      LATER,
      /** The node responds, but not with its setting. */
      UNREADABLE,
      NO_RESPONSE
    }

    static Sync of(String setting) {
      boolean waits = setting.equals("batch") || setting.equals("group");
      return new Sync(waits ? Kind.BEFORE_ACKNOWLEDGING : Kind.LATER, setting);
    }

    /** A node that was durable stays so until it reports another setting, which needs a restart. */
    Sync after(Sync earlier) {
      return kind != Kind.LATER && earlier.kind == Kind.BEFORE_ACKNOWLEDGING ? earlier : this;
    }
  }

  private final CassandraConnection connection;
  private final Durability durability;
  private Map<Node, Sync> known = Map.of();

  public CassandraDurability(CassandraConnection connection, Durability durability) {
    this.connection = connection;
    this.durability = durability;
  }

  /** Why Cassandra could lose an acknowledged write, and what to change; empty if it cannot. */
  public Optional<String> problem() {
    Metadata cluster = connection.session().getMetadata();
    String name = connection.contact().keyspace();
    KeyspaceMetadata keyspace = cluster.getKeyspace(name).orElse(null);
    if (keyspace == null) {
      return Optional.of("Cassandra has no keyspace " + name);
    } else if (!keyspace.isDurableWrites()) {
      return Optional.of(
          ("keyspace %s bypasses Cassandra's commit log, so a crash loses acknowledged messages;"
                  + " run: ALTER KEYSPACE %s WITH durable_writes = true")
              .formatted(name, name));
    } else if (durability == Durability.PROCESS) {
      return Optional.empty();
    }
    Map<String, String> replication = keyspace.getReplication();
    ask(cluster.getNodes().values().stream().filter(hasReplicas(replication)).toList());
    Map<String, Sync> byAddress = new TreeMap<>();
    known.forEach((node, sync) -> byAddress.put(address(node), sync));
    return problem(byAddress, CassandraChecks.replicas(replication) / 2 + 1);
  }

  /**
   * Judges the nodes' settings. Nodes that do not respond are tolerated while they cannot form a
   * quorum, because a node that is known to fsync then has each acknowledged write.
   */
  static Optional<String> problem(Map<String, Sync> nodes, int quorum) {
    List<String> later = describe(nodes, Sync.Kind.LATER);
    List<String> unreadable = describe(nodes, Sync.Kind.UNREADABLE);
    List<String> silent = describe(nodes, Sync.Kind.NO_RESPONSE);
    if (!later.isEmpty()) {
      return Optional.of(
          "Cassandra acknowledges writes before the fsync on %s, so a power failure can lose"
                  .formatted(String.join(", ", later))
              + " acknowledged messages; set commitlog_sync to batch or group in cassandra.yaml,"
              + " remove commitlog_sync_period and restart Cassandra"
              + OPT_OUT);
    }
    String unknown = "cannot tell whether Cassandra acknowledges writes before the fsync on ";
    if (!unreadable.isEmpty()) {
      return Optional.of(
          unknown
              + unreadable.get(0)
              + "; use Cassandra 4.0 or later and grant SELECT on system_views.settings"
              + OPT_OUT);
    }
    return silent.size() < quorum
        ? Optional.empty()
        : Optional.of(
            unknown + String.join(", ", silent) + "; make their CQL ports reachable" + OPT_OUT);
  }

  private static List<String> describe(Map<String, Sync> nodes, Sync.Kind kind) {
    return nodes.entrySet().stream()
        .filter(node -> node.getValue().kind() == kind)
        .map(node -> node.getKey() + " (" + node.getValue().detail() + ")")
        .toList();
  }

  private static Predicate<Node> hasReplicas(Map<String, String> replication) {
    boolean isByDatacenter = replication.get("class").endsWith("NetworkTopologyStrategy");
    return node ->
        !isByDatacenter
            || node.getDatacenter() == null
            || !replication.getOrDefault(node.getDatacenter(), "0").equals("0");
  }

  private void ask(List<Node> nodes) {
    Map<Node, CompletableFuture<Sync>> replies = new HashMap<>();
    for (Node node : nodes) {
      replies.put(
          node,
          connection
              .session()
              .executeAsync(CassandraConnection.statement(QUERY).setNode(node))
              .handle(CassandraDurability::sync)
              .toCompletableFuture());
    }
    Map<Node, Sync> next = new HashMap<>();
    replies.forEach(
        (node, reply) ->
            next.put(node, reply.join().after(known.getOrDefault(node, reply.join()))));
    known = next;
  }

  private static Sync sync(AsyncResultSet result, Throwable failure) {
    if (failure != null) {
      return new Sync(
          failure instanceof QueryValidationException
              ? Sync.Kind.UNREADABLE
              : Sync.Kind.NO_RESPONSE,
          CassandraConnection.reason(failure));
    }
    return Optional.ofNullable(result.one())
        .map(row -> row.getString("value"))
        .map(Sync::of)
        .orElse(new Sync(Sync.Kind.UNREADABLE, "it has no commitlog_sync"));
  }

  /** The driver prints an address as {@code name/IP:port}, where the name may be empty. */
  private static String address(Node node) {
    return node.getEndPoint().toString().replaceFirst("^/", "");
  }
}
