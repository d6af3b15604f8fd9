package io.herald.config;

import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.ENDPOINT;
import static io.herald.config.ValueType.SECRET;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;

/** Cassandra connection settings; used only with {@code --store=cassandra}. */
public record CassandraSettings(
    List<Endpoint> cassandra,
    String cassandraKeyspace,
    String cassandraDatacenter,
    String cassandraUsername,
    String cassandraPassword,
    boolean requireDurableCassandra,
    Duration leaseDuration) {
  private static final Pattern KEYSPACE = Pattern.compile("[a-z][a-z0-9_]{0,47}");

  static final Setting<List<Endpoint>> CASSANDRA =
      Setting.of(
              "cassandra",
              ValueType.listOf(ENDPOINT).separatedByCommas(),
              List.of(new Endpoint("127.0.0.1", 9042)))
          .describedAs(
              "Cassandra contact point; the other Cassandra nodes are discovered"
                  + " automatically. May be repeated.");

  static final Setting<String> CASSANDRA_KEYSPACE =
      Setting.of("cassandra-keyspace", TEXT, "herald")
          .matching(
              KEYSPACE.asMatchPredicate(),
              "1 to 48 lowercase letters, digits and underscores, starting with a letter")
          .describedAs("Keyspace for Herald's tables.");

  static final Setting<String> CASSANDRA_DATACENTER =
      Setting.of("cassandra-datacenter", TEXT, "datacenter1")
          .describedAs("Name of the local Cassandra data center, whose nodes are queried.");

  static final Setting<String> CASSANDRA_USERNAME =
      Setting.of("cassandra-username", TEXT, "")
          .describedAs("Cassandra username; empty = connect without authentication.");

  static final Setting<String> CASSANDRA_PASSWORD =
      Setting.of("cassandra-password", SECRET, "")
          .describedAs(
              "Password for --cassandra-username. Prefer the environment variable"
                  + " HERALD_CASSANDRA_PASSWORD, because flags are visible in the process list.");

  static final Setting<Boolean> REQUIRE_DURABLE_CASSANDRA =
      Setting.of("require-durable-cassandra", SWITCH, false)
          .describedAs(
              "Require a commitlog_sync that fsyncs before it acknowledges, even with"
                  + " --durability=process.");

  static final Setting<Duration> LEASE_DURATION =
      Setting.of("lease-duration", DURATION, Duration.ofSeconds(8))
          .within(Duration.ofSeconds(2), Duration.ofMinutes(5))
          .describedAs(
              "How long a node leads its partitions after it last renewed its lease in"
                  + " Cassandra. When a node dies, failover waits this long.");

  public CassandraSettings {
    cassandra = List.copyOf(cassandra);
  }
}
