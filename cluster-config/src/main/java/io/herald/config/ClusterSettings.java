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
 * How the nodes of a cluster find each other and share partitions. Without a seed the node starts a
 * cluster of its own.
 */
public record ClusterSettings(
    Optional<Endpoint> clusterAddress,
    Optional<Endpoint> clusterBindAddress,
    List<Endpoint> clusterSeed,
    String clusterName,
    Duration clusterJoinTimeout,
    Duration clusterFailureAfter,
    Duration clusterStableAfter,
    int defaultPartitions,
    Duration rebalanceInterval,
    String clusterSecret,
    boolean clusterOpen,
    String clusterTlsPath) {
  /** How many nodes can share a store with {@code --store=replicated}. */
  public static final int REPLICATED_NODES_MAX = 9;

  static final Duration YEAR = Duration.ofDays(365);

  private static final Endpoint ANY_PORT = new Endpoint("127.0.0.1", 0);

  static final Setting<Optional<Endpoint>> CLUSTER_ADDRESS =
      Setting.of("cluster-address", ENDPOINT_OR_NONE, Optional.empty())
          .meaning(
              "Address on which other Herald nodes reach this one; must name a host or an IP"
                  + " address. Port 0 takes a free port. Empty = a free port of 127.0.0.1, or none"
                  + " if the node has its own disk and no other nodes to join, or the"
                  + " --cluster-seed that is this machine with --store=replicated, which also uses"
                  + " the next port.");

  static final Setting<Optional<Endpoint>> CLUSTER_BIND_ADDRESS =
      Setting.of("cluster-bind-address", ENDPOINT_OR_NONE, Optional.empty())
          .meaning(
              "Address on which this node listens for other nodes, if they reach it by another one:"
                  + " behind address translation, published ports or a load balancer. :4550 = all"
                  + " interfaces. Port 0 = that of --cluster-address. Empty = --cluster-address."
                  + " With --store=replicated, it also listens on the next port.");

  static final Setting<String> CLUSTER_SECRET =
      Setting.of("cluster-secret", SECRET, "")
          .matching(
              word -> word.isEmpty() || !SecretStrength.isWeak(word),
              "at least "
                  + SecretStrength.LENGTH_MIN
                  + " characters long and hard to guess, without repetitions, sequences or common"
                  + " words. Make one with: openssl rand -hex 16")
          .meaning(
              "Random word, the same on all nodes, without which nobody can use the ports for other"
                  + " nodes. Make one with: openssl rand -hex 16. Prefer the variable"
                  + " HERALD_CLUSTER_SECRET or a file: flags show in the process list.");

  static final Setting<Boolean> CLUSTER_OPEN =
      Setting.of("cluster-open", SWITCH, false)
          .meaning(
              "Whether the ports for other nodes may be open to everybody who reaches them, who can"
                  + " then read and delete all messages. Without it, a node that other machines can"
                  + " reach needs --cluster-secret or --cluster-tls-path.");

  static final Setting<String> CLUSTER_TLS_PATH =
      Setting.of("cluster-tls-path", TEXT, "")
          .meaning(
              "Directory with ca.pem, cert.pem and key.pem, in place of --cluster-secret: nodes"
                  + " accept each other's certificates.");

  static final Setting<List<Endpoint>> CLUSTER_SEED =
      Setting.of("cluster-seed", ValueType.listOf(ValueType.NODE), List.of())
          .meaning(
              "Herald node to join, written exactly as that node's --cluster-address; may be"
                  + " repeated. With the embedded store, the node starts whether it answers or not."
                  + " With --store=replicated, all nodes that keep the copies, this one included:"
                  + " three to nine.");

  static final Setting<String> CLUSTER_NAME =
      Setting.of("cluster-name", TEXT, "herald")
          .meaning(
              "Name of the cluster; nodes with another name are refused. It salts the key that is"
                  + " derived from --cluster-secret.");

  static final Setting<Duration> CLUSTER_JOIN_TIMEOUT =
      Setting.of("cluster-join-timeout", DURATION, Duration.ofMinutes(2))
          .within(Duration.ofSeconds(1), YEAR)
          .meaning(
              "How long to keep trying to join the cluster before the start fails (Cassandra store"
                  + " only).");

  static final Setting<Duration> CLUSTER_FAILURE_AFTER =
      Setting.of("cluster-failure-after", DURATION, Duration.ofSeconds(3))
          .within(Duration.ofSeconds(1), Duration.ofMinutes(5))
          .meaning("How long a node may be silent before the others consider it unreachable.");

  static final Setting<Duration> CLUSTER_STABLE_AFTER =
      Setting.of("cluster-stable-after", DURATION, Duration.ofSeconds(5))
          .within(Duration.ofSeconds(1), Duration.ofMinutes(10))
          .meaning(
              "How long the set of unreachable nodes must stay the same before one side is removed"
                  + " from the cluster (Cassandra store only).");

  static final Setting<Integer> DEFAULT_PARTITIONS =
      Setting.of("default-partitions", COUNT, 1)
          .within(1, 1024)
          .meaning("Partitions of a topic that is created without a number.");

  static final Setting<Duration> REBALANCE_INTERVAL =
      Setting.of("rebalance-interval", DURATION, Duration.ofSeconds(10))
          .within(Duration.ofSeconds(1), Duration.ofHours(1))
          .meaning("How often partitions may move to less loaded nodes (Cassandra store only).");

  public ClusterSettings {
    clusterSeed = List.copyOf(clusterSeed);
  }

  /** Whether the ports for other nodes require a secret or a certificate. */
  public boolean isClosed() {
    return !(clusterSecret.isEmpty() && clusterTlsPath.isEmpty());
  }

  /** Where other nodes reach this one, if they can. */
  public Endpoint announcedAddress() {
    return clusterAddress.orElse(ANY_PORT);
  }

  /** Where the node listens for other nodes, if it does. */
  public Endpoint listenAddress() {
    Endpoint announced = announcedAddress();
    Endpoint bound = clusterBindAddress.orElse(announced);
    return bound.port() == 0 ? bound.withPort(announced.port()) : bound;
  }
}
