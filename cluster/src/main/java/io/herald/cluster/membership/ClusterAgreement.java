package io.herald.cluster.membership;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.common.text.GoDuration;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The settings that must be the same on all nodes. {@link Peers} compares them. */
public final class ClusterAgreement {
  private static final String PATH = "herald.cluster-agreement.";
  private static final String WITHOUT = "without";
  private static final String VERSION = "version";
  private static final String UPGRADE_ADVICE =
      " (upgrade by one minor version at a time, or stop all nodes first)";

  private static final List<String> POINTS =
      List.of(
          "cluster-name",
          VERSION,
          "store",
          "cassandra-keyspace",
          "lease-duration",
          "max-msg-size",
          "max-body-size",
          "default-partitions");

  /** The random ID of Herald's tables. It tells apart keyspaces of two Cassandra clusters. */
  private static final String SCHEMA_ID = "cassandra-schema-id";

  /** The key of {@link SharedState#clusterId}, which a node may learn while it runs. */
  private static final String CLUSTER_ID = "cluster-id";

  private ClusterAgreement() {}

  /** The settings on which all nodes must agree, as entries for this node's Akka configuration. */
  static Map<String, Object> config(Settings settings) {
    Map<String, Object> values = new LinkedHashMap<>();
    values.put(PATH + "cluster-name", settings.cluster().clusterName());
    values.put(PATH + VERSION, series(HeraldVersion.HERALD_VERSION));
    values.put(PATH + "store", settings.store().store().name().toLowerCase(Locale.ROOT));
    shared(settings).forEach((point, value) -> values.put(PATH + point, value));
    values.put(
        PATH + "default-partitions", Integer.toString(settings.cluster().defaultPartitions()));
    return values;
  }

  /** The settings that must match only with a shared store, where nodes share partitions. */
  private static Map<String, String> shared(Settings settings) {
    Map<String, String> points = new LinkedHashMap<>();
    points.put("cassandra-keyspace", settings.cassandra().cassandraKeyspace());
    // Must match, because a node checks others' leases at an interval based on its own value.
    points.put("lease-duration", GoDuration.format(settings.cassandra().leaseDuration()));
    // Size limits must match, because one node may deliver a message that another accepted.
    points.put("max-msg-size", Integer.toString(settings.broker().maxMsgSize()));
    points.put("max-body-size", Integer.toString(settings.broker().maxBodySize()));
    if (!settings.store().store().isShared()) {
      points.replaceAll((point, value) -> WITHOUT);
    }
    return points;
  }

  /** Configuration that makes nodes also compare the random ID of their Cassandra tables. */
  public static Config ofCassandra(String schemaId) {
    return ConfigFactory.parseMap(Map.of(PATH + SCHEMA_ID, schemaId), "cluster agreement");
  }

  /** This node's values of the settings on which all nodes must agree, by name. */
  static Map<String, String> values(Config own) {
    return Stream.concat(POINTS.stream(), Stream.of(SCHEMA_ID))
        .filter(point -> own.hasPath(PATH + point))
        .collect(Collectors.toMap(point -> point, point -> own.getString(PATH + point)));
  }

  /** How the {@link #values} of another node differ from this node's; empty if they do not. */
  static String differences(Map<String, String> theirs, Map<String, String> own) {
    String differences = differences(POINTS, theirs, own);
    return differences.isEmpty() ? differences(List.of(SCHEMA_ID), theirs, own) : differences;
  }

  /** A node's {@link #values} with the ID of its cluster. */
  static Map<String, String> with(Map<String, String> values, Optional<String> clusterId) {
    Map<String, String> all = new LinkedHashMap<>(values);
    clusterId.ifPresent(id -> all.put(CLUSTER_ID, id));
    return all;
  }

  /** False only if the node's store uses cluster IDs and the node has not learned its ID yet. */
  static boolean hasCluster(Map<String, String> values) {
    return !"".equals(values.get(CLUSTER_ID));
  }

  /** Describes the mismatch if the two nodes have different cluster IDs; empty otherwise. */
  static Optional<String> otherCluster(Map<String, String> theirs, Map<String, String> own) {
    String there = theirs.getOrDefault(CLUSTER_ID, "");
    String here = own.getOrDefault(CLUSTER_ID, "");
    return there.isEmpty() || here.isEmpty() || there.equals(here)
        ? Optional.empty()
        : Optional.of("belongs to another cluster (%s instead of %s)".formatted(there, here));
  }

  /** Major and minor version. */
  static String series(String version) {
    String[] parts = version.split("[.-]", -1);
    return parts.length < 2 ? version : parts[0] + "." + parts[1];
  }

  /** Whether two major.minor versions are compatible: equal, or one minor version apart. */
  private static boolean isNear(String series, String other) {
    String[] one = series.split("\\.", -1);
    String[] two = other.split("\\.", -1);
    return series.equals(other)
        || (one.length == 2
            && two.length == 2
            && one[0].equals(two[0])
            && (one[1] + two[1]).matches("[0-9]{2,8}")
            && Math.abs(Integer.parseInt(one[1]) - Integer.parseInt(two[1])) <= 1);
  }

  /** Describes the settings that differ. Skips settings that either node's store does not use. */
  private static String differences(
      List<String> points, Map<String, String> theirs, Map<String, String> own) {
    return points.stream()
        .filter(point -> !agree(point, theirs, own))
        .filter(point -> !WITHOUT.equals(theirs.get(point)) && !WITHOUT.equals(own.get(point)))
        .map(
            point ->
                "%s is %s here and %s there%s"
                    .formatted(
                        point,
                        own.getOrDefault(point, "unknown"),
                        theirs.getOrDefault(point, "unknown"),
                        point.equals(VERSION) ? UPGRADE_ADVICE : ""))
        .collect(Collectors.joining(", "));
  }

  /**
   * Whether two nodes agree on a setting. Between adjacent versions, a setting that only one node
   * reports is accepted, because the newer version has added it.
   */
  private static boolean agree(String point, Map<String, String> theirs, Map<String, String> own) {
    String there = theirs.getOrDefault(VERSION, "");
    String here = own.getOrDefault(VERSION, "");
    boolean isNear = isNear(there, here);
    return point.equals(VERSION)
        ? isNear
        : Objects.equals(theirs.get(point), own.get(point))
            || (isNear
                && !there.equals(here)
                && theirs.containsKey(point) != own.containsKey(point));
  }
}
