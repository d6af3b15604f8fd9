package io.herald.persistence.cassandra;

import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.cql.Row;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Checks Cassandra's schema, replication and durability at startup. */
public record CassandraChecks(CassandraConnection connection, CassandraDurability durability) {
  private static final int MUTATION_BYTES_DEFAULT = 16 << 20;
  private static final Pattern SIZE = Pattern.compile("(\\d{1,12})(B|KiB|MiB|GiB)");

  /**
   * Runs the checks.
   *
   * @return warnings for the operator, one line each
   * @throws CassandraException if the cluster must not be used
   */
  public List<String> run() throws CassandraException {
    try {
      CassandraSchema schema = new CassandraSchema(connection);
      schema.check();
      Optional<String> problem = durability.problem();
      if (problem.isPresent()) {
        throw new CassandraException(problem.get());
      }
      return replicationWarning(schema.replication()).stream().toList();
    } catch (DriverException failure) {
      throw new CassandraException(
          "cannot check Cassandra: " + CassandraConnection.reason(failure), failure);
    }
  }

  /**
   * The largest write that Cassandra accepts, in bytes: the lower of its mutation and request size
   * limits, or the default if neither is set. Queries one node and assumes that all are configured
   * alike.
   *
   * @throws CassandraException if Cassandra does not respond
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
          "cannot check Cassandra: " + CassandraConnection.reason(failure), failure);
    }
  }

  /** Parses a size in Cassandra's format, such as {@code 16384KiB}. */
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
   * A warning if the replication factor tolerates fewer node failures than expected.
   *
   * @param replication in Cassandra's format; QUORUM counts the replicas in all data centers
   */
  static Optional<String> replicationWarning(Map<String, String> replication) {
    int replicas = replicas(replication);
    int quorum = replicas / 2 + 1;
    int spare = replicas - quorum;
    if (replicas == 1) {
      return Optional.of("replication factor 1: losing one Cassandra node loses messages");
    }
    if (replicas % 2 == 0) {
      return Optional.of(
          ("replication factor %d: QUORUM needs %d replicas, so it tolerates no more"
                  + " failures (%d) than factor %d")
              .formatted(replicas, quorum, spare, replicas - 1));
    }
    return Optional.empty();
  }

  /** The number of replicas in all data centers. */
  static int replicas(Map<String, String> replication) {
    return replication.entrySet().stream()
        .filter(entry -> !entry.getKey().equals("class"))
        .mapToInt(entry -> leadingNumber(entry.getValue()))
        .sum();
  }

  /** Parses a replication factor, including the transient form {@code 3/1}, which counts as 3. */
  private static int leadingNumber(String factor) {
    String digits = factor.replaceFirst("\\D.*", "");
    return digits.isEmpty() ? 0 : Integer.parseInt(digits);
  }
}
