package io.herald.config;

import static io.herald.config.ValueType.COUNT;
import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.ENDPOINT_OR_NONE;
import static io.herald.config.ValueType.SECRET;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * How cluster nodes discover each other and share partitions. A node without a seed forms a new
 * cluster.
 */
public record ClusterSettings(
    Optional<Endpoint> clusterAddress,
    Optional<Endpoint> clusterBindAddress,
    List<Endpoint> clusterSeed,
    String clusterName,
    Duration clusterJoinTimeout,
    Duration clusterFailureAfter,
    Duration replaceAfter,
    boolean clusterRejoin,
    int defaultPartitions,
    Duration rebalanceInterval,
    String clusterSecret,
    boolean clusterOpen,
    String clusterTlsPath) {

  private static final Duration YEAR = Duration.ofDays(365);

  private static final Endpoint ANY_PORT = new Endpoint("127.0.0.1", 0);

  static final Setting<Optional<Endpoint>> CLUSTER_ADDRESS =
      Setting.of("cluster-address", ENDPOINT_OR_NONE, Optional.empty())
          .describedAs(
              "Address that this node advertises to other Herald nodes; must include a"
                  + " host name or an IP address. Port 0 picks a free port. The replicated"
                  + " store also uses the next port. If empty: the --cluster-seed that refers to"
                  + " this node, or else the local IP address that reaches the seeds, with port 4550"
                  + " plus --port-offset. The other stores do this only with a seed on another machine"
                  + " and a secret, certificate or --cluster-open, and otherwise use 127.0.0.1.");

  static final Setting<Optional<Endpoint>> CLUSTER_BIND_ADDRESS =
      Setting.of("cluster-bind-address", ENDPOINT_OR_NONE, Optional.empty())
          .describedAs(
              "Address on which this node listens for other nodes, if it differs from"
                  + " --cluster-address, for example behind NAT, published container ports or a"
                  + " load balancer. :4550 = all interfaces; port 0 = the port of"
                  + " --cluster-address; empty = --cluster-address. The replicated store also"
                  + " listens on the next port.");

  static final Setting<String> CLUSTER_SECRET =
      Setting.of("cluster-secret", SECRET, "")
          .matching(
              word -> word.isEmpty() || !SecretStrength.isWeak(word),
              "at least "
                  + SecretStrength.LENGTH_MIN
                  + " characters long and hard to guess, without repetitions, sequences or"
                  + " common words. Generate one with: openssl rand -hex 16")
          .describedAs(
              "Shared secret that nodes need to connect to the cluster ports; must be the"
                  + " same on all nodes. Generate one with: openssl rand -hex 16. Prefer the"
                  + " environment variable HERALD_CLUSTER_SECRET or a config file, because"
                  + " flags are visible in the process list.");

  static final Setting<Boolean> CLUSTER_OPEN =
      Setting.of("cluster-open", SWITCH, false)
          .describedAs(
              "Allow unauthenticated access to the cluster ports. Anyone who can reach"
                  + " them can then read and delete all messages. Without this flag, a node"
                  + " that other machines can reach needs --cluster-secret or"
                  + " --cluster-tls-path.");

  static final Setting<String> CLUSTER_TLS_PATH =
      Setting.of("cluster-tls-path", TEXT, "")
          .describedAs(
              "Directory containing ca.pem, cert.pem and key.pem. Nodes then authenticate"
                  + " each other with certificates instead of --cluster-secret.");

  static final Setting<List<Endpoint>> CLUSTER_SEED =
      Setting.of("cluster-seed", ValueType.listOf(ValueType.NODE).separatedByCommas(), List.of())
          .describedAs(
              "Herald node to join, written exactly as that node's --cluster-address; may"
                  + " be repeated. This node starts even if the seed"
                  + " is down. One running node is enough to join a cluster. To bootstrap a new"
                  + " cluster with --store=replicated, list its three or more nodes on each of them.");

  static final Setting<String> CLUSTER_NAME =
      Setting.of("cluster-name", TEXT, "herald")
          .describedAs(
              "Name of the cluster; nodes with a different name are rejected. It also"
                  + " salts the key derived from --cluster-secret.");

  static final Setting<Duration> CLUSTER_JOIN_TIMEOUT =
      Setting.of("cluster-join-timeout", DURATION, Duration.ofMinutes(2))
          .within(Duration.ofSeconds(1), YEAR)
          .describedAs(
              "How long to wait for Cassandra, and for contact with a node that already uses the"
                  + " keyspace, before startup fails (Cassandra store only).");

  static final Setting<Duration> CLUSTER_FAILURE_AFTER =
      Setting.of("cluster-failure-after", DURATION, Duration.ofSeconds(3))
          .within(Duration.ofSeconds(1), Duration.ofMinutes(5))
          .describedAs(
              "How long a node can be unresponsive before the others consider it unreachable.");

  static final Setting<Duration> REPLACE_AFTER =
      Setting.of("replace-after", DURATION, Duration.ofMinutes(10))
          .within(Duration.ZERO, YEAR)
          .describedAs(
              "How long a node can be unresponsive before its replicas are rebuilt on other nodes"
                  + " (replicated store only); 0 = never. The node can still return. Use the same"
                  + " value on all nodes.");

  static final Setting<Boolean> CLUSTER_REJOIN =
      Setting.of("cluster-rejoin", SWITCH, false)
          .describedAs(
              "If this node has been removed from the replicated store, delete its outdated data and"
                  + " join as a new node, instead of failing to start. Data that a recovery may have"
                  + " lost is never deleted.");

  static final Setting<Integer> DEFAULT_PARTITIONS =
      Setting.of("default-partitions", COUNT, 1)
          .within(1, 1024)
          .describedAs(
              "Number of partitions for a topic that is created without a partition count.");

  static final Setting<Duration> REBALANCE_INTERVAL =
      Setting.of("rebalance-interval", DURATION, Duration.ofSeconds(10))
          .within(Duration.ofSeconds(1), Duration.ofHours(1))
          .describedAs(
              "How often leadership can move to less loaded nodes, with a shared store."
                  + " With the replicated store, the default is 2s.");

  public ClusterSettings {
    clusterSeed = List.copyOf(clusterSeed);
  }

  /** Whether the cluster ports require a secret or a certificate. */
  public boolean isAuthenticated() {
    return !(clusterSecret.isEmpty() && clusterTlsPath.isEmpty());
  }

  /** The address that this node advertises to other nodes. */
  public Endpoint advertisedAddress() {
    return clusterAddress.orElse(ANY_PORT);
  }

  /** The address on which this node listens for other nodes. */
  public Endpoint listenAddress() {
    Endpoint announced = advertisedAddress();
    Endpoint bound = clusterBindAddress.orElse(announced);
    return bound.port() == 0 ? bound.withPort(announced.port()) : bound;
  }
}
