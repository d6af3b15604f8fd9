package io.herald.apps.cluster;

import io.herald.config.ClusterSettings;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import io.herald.config.StoreSettings;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The Akka remoting, cluster and shutdown configuration that depends on the node's settings;
 * herald-node.conf has the rest.
 */
public final class ClusterConfig {
  /** The role of nodes that run partitions; currently all nodes have it. */
  public static final String BROKER_ROLE = "broker";

  private static final Duration HEARTBEAT_INTERVAL_MAX = Duration.ofSeconds(1);

  /**
   * How long the set of unreachable nodes must be stable with the replicated store. It can be
   * short, because the side with the Raft quorum is known immediately.
   */
  private static final Duration REPLICATED_STABLE_AFTER = Duration.ofSeconds(1);

  /** The number of missed heartbeats after which a node is considered unreachable. */
  private static final int HEARTBEATS_PER_FAILURE = 3;

  /** Extra time for a busy Cassandra to respond to lease queries. */
  private static final Duration LEASE_RESPONSE_TIMEOUT = Duration.ofSeconds(3);

  /**
   * How long a node waits for the other seeds before it starts a cluster. Short, because it has
   * already checked the store for other nodes (see {@link ClusterMembership}).
   */
  private static final Duration SEED_TIMEOUT = Duration.ofSeconds(2);

  private ClusterConfig() {}

  /** The configuration values, keyed by their Akka configuration path. */
  public static Map<String, Object> of(Settings settings) {
    ClusterSettings cluster = settings.cluster();
    Map<String, Object> values = new HashMap<>(ClusterAgreement.config(settings));
    values.put("akka.remote.artery.canonical.hostname", cluster.advertisedAddress().host());
    values.put("akka.remote.artery.canonical.port", cluster.advertisedAddress().port());
    values.put("akka.remote.artery.bind.hostname", cluster.listenAddress().host());
    values.put("akka.remote.artery.bind.port", cluster.listenAddress().port());
    values.put("akka.cluster.roles", List.of(BROKER_ROLE));
    values.put("akka.cluster.app-version", HeraldVersion.HERALD_VERSION);
    Duration heartbeat = heartbeatInterval(cluster.clusterFailureAfter(), HEARTBEAT_INTERVAL_MAX);
    values.put("akka.cluster.failure-detector.heartbeat-interval", millis(heartbeat));
    values.put(
        "akka.cluster.failure-detector.implementation-class",
        AdaptiveFailureDetector.class.getName());
    values.put(
        "akka.cluster.failure-detector.acceptable-heartbeat-pause",
        millis(cluster.clusterFailureAfter()));
    values.put("akka.cluster.split-brain-resolver.stable-after", millis(stableAfter(settings)));
    if (settings.store().store().isShared()) {
      putLeaseMajority(settings, values);
    } else {
      values.put(
          "akka.actor.provider",
          isAlone(settings) ? "local" : "remote"); // see IndependentNodesCluster
    }
    values.put("akka.cluster.sharding.rebalance-interval", millis(cluster.rebalanceInterval()));
    values.put(
        "akka.coordinated-shutdown.phases.before-service-unbind.timeout",
        millis(settings.broker().drainTimeout()));
    return values;
  }

  /**
   * Whether the node neither joins others nor accepts joins. It then skips remoting, which would
   * take a sixth of its startup time.
   */
  public static boolean isAlone(Settings settings) {
    return settings.store().store() == StoreSettings.Kind.EMBEDDED
        && settings.cluster().clusterAddress().isEmpty()
        && settings.cluster().clusterTlsPath().isEmpty()
        && Peers.first(settings).isEmpty();
  }

  /**
   * Configures the split brain resolver. In a network partition, the side that acquires a lease in
   * the store survives. It holds the lease until the other side is certain to have noticed.
   */
  private static void putLeaseMajority(Settings settings, Map<String, Object> values) {
    String resolver = "akka.cluster.split-brain-resolver.";
    Duration timeout = settings.leaseDuration().multipliedBy(2).plus(LEASE_RESPONSE_TIMEOUT);
    Duration noticed = settings.cluster().clusterFailureAfter().plus(stableAfter(settings));
    String kept = millis(timeout.plus(noticed).multipliedBy(2));
    values.put("akka.cluster.seed-node-timeout", millis(SEED_TIMEOUT));
    values.put(resolver + "active-strategy", "lease-majority");
    values.put(resolver + "lease-majority.lease-implementation", ClusterLease.PATH);
    values.put(resolver + "lease-majority.release-after", kept);
    values.put(resolver + "lease-majority.lease-name", ClusterLease.NAME);
    values.put(ClusterLease.PATH + ".kept", kept);
    values.put(ClusterLease.PATH + ".lease-class", ClusterLease.class.getName());
    values.put(ClusterLease.PATH + ".acquire-timeout", millis(timeout));
  }

  static Duration stableAfter(Settings settings) {
    return settings.store().store() == StoreSettings.Kind.REPLICATED
        ? REPLICATED_STABLE_AFTER
        : settings.cluster().clusterStableAfter();
  }

  /** The interval between heartbeats. */
  static Duration heartbeatInterval(Duration failureAfter, Duration max) {
    Duration third = failureAfter.dividedBy(HEARTBEATS_PER_FAILURE);
    return third.compareTo(max) < 0 ? third : max;
  }

  private static String millis(Duration duration) {
    return duration.toMillis() + "ms";
  }
}
