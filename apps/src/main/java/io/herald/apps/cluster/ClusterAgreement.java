package io.herald.apps.cluster;

import akka.cluster.ConfigValidation;
import akka.cluster.Invalid;
import akka.cluster.JoinConfigCompatChecker;
import akka.cluster.Valid;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.config.HeraldVersion;
import io.herald.config.Settings;
import io.herald.protocol.text.GoDuration;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.immutable.Seq;
import scala.jdk.javaapi.CollectionConverters;

/**
 * When a node joins, compares the settings that must be the same on all nodes. Akka runs the check
 * on a cluster member first, and on the joining node only if the member accepts. Both compare the
 * same values, so the member only logs a mismatch and lets the joining node fail, where the
 * operator will see the reason.
 */
public final class ClusterAgreement extends JoinConfigCompatChecker {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAgreement.class);
  private static final String PATH = "herald.cluster-agreement.";
  private static final String NODE = "herald.cluster-agreement-of";
  private static final String WITHOUT = "without";
  private static final String VERSION = "version";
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

  /**
   * The key of the schema ID, which identifies the tables themselves. Two Cassandra clusters may
   * each have a keyspace with the same name.
   */
  private static final String SCHEMA_ID = "cassandra-schema-id";

  /**
   * Rejection callbacks by node. Akka creates checkers by class name, so they find their node in
   * this map.
   */
  private static final Map<String, Consumer<String>> JOINING = new ConcurrentHashMap<>();

  private static final Duration SAME_AGAIN_AFTER = Duration.ofMinutes(1);
  private static final AtomicReference<Refusal> LAST_LOGGED = new AtomicReference<>();

  /**
   * This node's settings do not match the cluster's. Akka would also shut it down, but without
   * naming the setting.
   */
  public static final class SettingsMismatchException extends IllegalStateException {
    private static final long serialVersionUID = 1;

    SettingsMismatchException(String reason) {
      super(reason);
    }
  }

  private record Refusal(String differences, long nanos) {}

  /** The values to compare, as part of a node's configuration. */
  static Map<String, Object> config(Settings settings) {
    Map<String, Object> values = new LinkedHashMap<>();
    values.put(PATH + "cluster-name", settings.cluster().clusterName());
    values.put(PATH + VERSION, series(HeraldVersion.HERALD_VERSION));
    values.put(PATH + "store", settings.store().store().name().toLowerCase(Locale.ROOT));
    shared(settings).forEach((point, value) -> values.put(PATH + point, value));
    values.put(
        PATH + "default-partitions", Integer.toString(settings.cluster().defaultPartitions()));
    values.put(NODE, UUID.randomUUID().toString());
    return values;
  }

  /**
   * The settings that must match because nodes share partitions, which is the case only with a
   * shared store.
   */
  private static Map<String, String> shared(Settings settings) {
    Map<String, String> points = new LinkedHashMap<>();
    points.put("cassandra-keyspace", settings.cassandra().cassandraKeyspace());
    // Each node uses its own setting to decide whether another node's lease has expired.
    points.put("lease-duration", GoDuration.format(settings.leaseDuration()));
    // A message accepted by one node may be delivered by another.
    points.put("max-msg-size", Integer.toString(settings.broker().maxMsgSize()));
    points.put("max-body-size", Integer.toString(settings.broker().maxBodySize()));
    if (!settings.store().store().isShared()) {
      points.replaceAll((point, value) -> WITHOUT);
    }
    return points;
  }

  /**
   * Nodes also compare the schema ID, which is generated randomly when the Cassandra tables are
   * created.
   */
  public static Config ofCassandra(String schemaId) {
    return ConfigFactory.parseMap(Map.of(PATH + SCHEMA_ID, schemaId), "cluster agreement");
  }

  /** This node's values, for independent nodes, which do not join an Akka cluster. */
  static Map<String, String> values(Config own) {
    return POINTS.stream()
        .collect(Collectors.toMap(point -> point, point -> own.getString(PATH + point)));
  }

  /** How the {@link #values} of another node differ from this node's; empty if they do not. */
  static String differences(Map<String, String> theirs, Config own) {
    Map<String, String> paths = new HashMap<>();
    theirs.forEach((point, value) -> paths.put(PATH + point, value));
    return differences(POINTS, ConfigFactory.parseMap(paths), own);
  }

  /** Major and minor version. */
  static String series(String version) {
    String[] parts = version.split("[.-]", -1);
    return parts.length < 2 ? version : parts[0] + "." + parts[1];
  }

  /** A release series is compatible with itself and with the next one. */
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

  /** Registers a joining node; {@code refused} receives the reason if the settings do not match. */
  static void joining(Config node, Consumer<String> refused) {
    JOINING.put(node.getString(NODE), refused);
  }

  /** Marks the node as a member, which other joining nodes are compared with. */
  static void joined(Config node) {
    JOINING.remove(node.getString(NODE));
  }

  @Override
  public Seq<String> requiredKeys() {
    return CollectionConverters.asScala(
            Stream.concat(POINTS.stream(), Stream.of(SCHEMA_ID))
                .map(point -> PATH + point)
                .toList())
        .toSeq();
  }

  /** Compares the values of the other node with this node's complete configuration. */
  @Override
  public ConfigValidation check(Config theirs, Config own) {
    String differences = differences(POINTS, theirs, own);
    if (differences.isEmpty()) {
      differences = differences(List.of(SCHEMA_ID), theirs, own);
    }
    if (differences.isEmpty()) {
      return Valid.getInstance();
    }
    Consumer<String> refused = JOINING.get(own.getString(NODE));
    if (refused == null) {
      logRefusal(differences);
      boolean comparesTheSame = POINTS.stream().allMatch(point -> theirs.hasPath(PATH + point));
      return comparesTheSame ? Valid.getInstance() : invalid(differences);
    }
    refused.accept("this node's settings differ from the cluster's: " + differences + " there");
    return invalid(differences);
  }

  /**
   * Suppresses duplicates: a joining node retries several times a second until it reads the
   * response.
   */
  private static void logRefusal(String differences) {
    Refusal refusal = new Refusal(differences, System.nanoTime());
    Refusal last = LAST_LOGGED.get();
    if (last == null
        || !last.differences.equals(differences)
        || refusal.nanos - last.nanos > SAME_AGAIN_AFTER.toNanos()) {
      LAST_LOGGED.set(refusal);
      LOG.warn(
          "Rejected a node that tried to join the cluster because its settings"
              + " differ: {} there",
          differences);
    }
  }

  /** Leaves out values that only one side has, because the difference in store explains them. */
  private static String differences(List<String> points, Config theirs, Config own) {
    return points.stream()
        .filter(point -> !agree(point, theirs, own))
        .filter(point -> !isWithout(point, theirs) && !isWithout(point, own))
        .map(point -> difference(point, theirs, own))
        .collect(Collectors.joining(", "));
  }

  /** A value that only one side has was added in a newer version. */
  private static boolean agree(String point, Config theirs, Config own) {
    String there = valueOf(VERSION, theirs).orElse("");
    String here = valueOf(VERSION, own).orElse("");
    boolean isNear = isNear(there, here);
    return point.equals(VERSION)
        ? isNear
        : valueOf(point, theirs).equals(valueOf(point, own))
            || (isNear
                && !there.equals(here)
                && theirs.hasPath(PATH + point) != own.hasPath(PATH + point));
  }

  private static boolean isWithout(String point, Config config) {
    return valueOf(point, config).equals(Optional.of(WITHOUT));
  }

  private static String difference(String point, Config theirs, Config own) {
    return "%s is %s here and %s"
        .formatted(
            point, valueOf(point, own).orElse("unknown"), valueOf(point, theirs).orElse("unknown"));
  }

  private static Optional<String> valueOf(String point, Config config) {
    return config.hasPath(PATH + point)
        ? Optional.of(config.getString(PATH + point))
        : Optional.empty();
  }

  private static ConfigValidation invalid(String differences) {
    return new Invalid(CollectionConverters.asScala(List.of(differences)).toSeq());
  }
}
