package io.herald.persistence.cassandra;

import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.cql.Row;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Checks at start whether a node can use a Cassandra cluster: its schema, replication and commit
 * log.
 *
 * @param requireDurable whether to refuse a cluster that acknowledges before fsync
 */
public record CassandraChecks(CassandraConnection connection, boolean requireDurable) {
  private static final int MUTATION_BYTES_DEFAULT = 16 << 20;
  private static final Pattern SIZE = Pattern.compile("(\\d{1,12})(B|KiB|MiB|GiB)");

  /**
   * Runs the checks.
   *
   * @return warnings for the operator, one line each
   * @throws CassandraException if this Cassandra must not be used
   */
  public List<String> run() throws CassandraException {
    List<String> warnings = new ArrayList<>();
    try {
      CassandraSchema schema = new CassandraSchema(connection);
      schema.check();
      replicationWarning(schema.replication()).ifPresent(warnings::add);
      checkCommitLog(warnings);
    } catch (DriverException failure) {
      throw new CassandraException(
          "Cassandra cannot be checked: " + CassandraConnection.reason(failure), failure);
    }
    return warnings;
  }

  /**
   * The largest write that Cassandra accepts, in bytes: the lower of its limits for a mutation and
   * for a request, or its default if it names neither. Asks one node; all should have the same.
   *
   * @throws CassandraException if Cassandra does not answer
   */
  public int writeBytesMax() throws CassandraException {
    try {
      return Stream.of("max_mutation_size", "native_transport_max_message_size")
          .flatMap(name -> setting(name).stream())
          .flatMap(size -> bytes(size).stream())
          .min(Integer::compare)
          .orElse(MUTATION_BYTES_DEFAULT);
    } catch (DriverException failure) {
      throw new CassandraException(
          "Cassandra cannot be checked: " + CassandraConnection.reason(failure), failure);
    }
  }

  /** Parses a size as Cassandra writes it, such as {@code 16384KiB}. */
  static Optional<Integer> bytes(String size) {
    Matcher parts = SIZE.matcher(size);
    if (!parts.matches()) {
      return Optional.empty();
    }
    double unit = Math.pow(1024, "BKMG".indexOf(parts.group(2).charAt(0)));
    return Optional.of((int) (Long.parseLong(parts.group(1)) * unit)); // the cast saturates
  }

  private Optional<String> setting(String name) {
    List<Row> rows =
        connection.rows("SELECT value FROM system_views.settings WHERE name = '" + name + "'");
    return rows.stream().findFirst().map(row -> row.getString("value"));
  }

  /**
   * What the loss of Cassandra nodes would mean.
   *
   * @param replication as Cassandra writes it; QUORUM counts the replicas of all data centres
   */
  static Optional<String> replicationWarning(Map<String, String> replication) {
    int replicas =
        replication.entrySet().stream()
            .filter(entry -> !entry.getKey().equals("class"))
            .mapToInt(entry -> leadingNumber(entry.getValue()))
            .sum();
    int quorum = replicas / 2 + 1;
    int spare = replicas - quorum;
    if (replicas == 1) {
      return Optional.of("replication factor 1: the loss of one Cassandra node loses messages");
    }
    if (replicas % 2 == 0) {
      return Optional.of(
          "replication factor %d: QUORUM needs %d of them, so no more may fail (%d) than with %d"
              .formatted(replicas, quorum, spare, replicas - 1));
    }
    return Optional.empty();
  }

  /** Parses {@code 3/1}, too, which is how Cassandra writes transient replication. */
  private static int leadingNumber(String factor) {
    String digits = factor.replaceFirst("\\D.*", "");
    return digits.isEmpty() ? 0 : Integer.parseInt(digits);
  }

  /** Reads the configuration of one Cassandra node; all should have the same. */
  private void checkCommitLog(List<String> warnings) throws CassandraException {
    String sync = setting("commitlog_sync").orElse("unknown");
    if (sync.equals("batch") || sync.equals("group")) {
      return;
    }
    String risk =
        "commitlog_sync is "
            + sync
            + ": Cassandra acknowledges before fsync, so a power cut of its nodes loses"
            + " acknowledged messages; set it to batch or group";
    if (requireDurable) {
      throw new CassandraException(risk + " (--require-durable-cassandra)");
    }
    warnings.add(risk);
  }
}
