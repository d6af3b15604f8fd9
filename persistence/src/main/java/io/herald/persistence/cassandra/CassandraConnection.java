package io.herald.persistence.cassandra;

import com.datastax.oss.driver.api.core.AllNodesFailedException;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.auth.AuthenticationException;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.driver.api.core.cql.SimpleStatement;
import com.datastax.oss.driver.api.core.loadbalancing.NodeDistance;
import com.datastax.oss.driver.api.core.metadata.Node;
import com.typesafe.config.ConfigRenderOptions;
import io.herald.common.concurrent.Failures;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.GoDuration;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Herald's own connection to Cassandra, used for the schema, startup checks, health checks and
 * leases. It is separate from the journal's connection so that these requests do not queue behind
 * messages.
 */
public final class CassandraConnection implements AutoCloseable {
  /** Matches the ISO 8601 durations in the driver's error messages, such as PT1M for one minute. */
  private static final Pattern JAVA_DURATION = Pattern.compile("\\bPT[0-9][0-9HMS.]*");

  private static final Logger LOG = LoggerFactory.getLogger(CassandraConnection.class);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(10);

  /** The driver execution profile in herald-cassandra.conf that this connection uses. */
  static final String PROFILE = "herald";

  private final CassandraContact contact;
  private final CqlSession session;

  private CassandraConnection(CassandraContact contact, CqlSession session) {
    this.contact = contact;
    this.session = session;
  }

  /**
   * Connects to Cassandra. While Cassandra is unreachable, logs the reason and retries.
   *
   * @param timeout how long to keep retrying
   * @throws CassandraException on timeout, if authentication fails, or if the data center does not
   *     exist
   */
  public static CassandraConnection open(CassandraContact contact, Duration timeout)
      throws CassandraException {
    long begin = System.nanoTime();
    LogLimit waitingLog = new LogLimit(LOG_INTERVAL);
    while (true) {
      String obstacle = obstacle(contact);
      try {
        if (obstacle.isEmpty()) {
          return inDatacenter(new CassandraConnection(contact, connect(contact)));
        }
      } catch (DriverException | IllegalArgumentException failure) {
        obstacle = reason(failure);
        if (hasAuthenticationFailure(failure)) {
          throw new CassandraException(
              "Cassandra at " + contact.where() + " rejected the credentials: " + obstacle,
              failure);
        }
      }
      long now = System.nanoTime();
      if (now - begin >= timeout.toNanos()) {
        throw new CassandraException(
            "Cassandra at " + contact.where() + " is not responding: " + obstacle);
      }
      if (waitingLog.allows(now)) {
        LOG.warn("waiting for Cassandra at {}: {}", contact.where(), obstacle);
      }
      LockSupport.parkNanos(RETRY_AFTER.toNanos());
    }
  }

  /** The reason why no contact point responds; empty if one does. */
  private static String obstacle(CassandraContact contact) {
    String lastProblem = "";
    for (InetSocketAddress address : contact.socketAddresses()) {
      Optional<String> problem = CqlProbe.problem(address);
      if (problem.isEmpty()) {
        return "";
      }
      lastProblem = problem.get();
    }
    return lastProblem;
  }

  private static CqlSession connect(CassandraContact contact) {
    String config = CassandraConfig.driver(contact).root().render(ConfigRenderOptions.concise());
    return CqlSession.builder()
        .withConfigLoader(DriverConfigLoader.fromString(config))
        // Connect to other data centers too, for CassandraDurability. They get no other requests.
        .withNodeDistanceEvaluator(
            (node, local) ->
                contact.datacenter().equals(node.getDatacenter()) ? null : NodeDistance.REMOTE)
        .build();
  }

  /** Fails if the configured data center has no nodes, because the driver uses no others. */
  private static CassandraConnection inDatacenter(CassandraConnection connection)
      throws CassandraException {
    String wanted = connection.contact.datacenter();
    SortedMap<String, Long> datacenters = connection.nodesByDatacenter();
    if (!datacenters.containsKey(wanted)) {
      connection.close();
      throw new CassandraException(
          "Cassandra at %s has no data center %s (--cassandra-datacenter); it has %s"
              .formatted(
                  connection.contact.where(), wanted, String.join(", ", datacenters.keySet())));
    }
    return connection;
  }

  /** The number of nodes in each data center, including those that are down. */
  SortedMap<String, Long> nodesByDatacenter() {
    return session.getMetadata().getNodes().values().stream()
        .filter(node -> node.getDatacenter() != null)
        .collect(Collectors.groupingBy(Node::getDatacenter, TreeMap::new, Collectors.counting()));
  }

  CassandraContact contact() {
    return contact;
  }

  CqlSession session() {
    return session;
  }

  List<Row> rows(String cql, Object... values) {
    return session.execute(statement(cql, values)).all();
  }

  static SimpleStatement statement(String cql, Object... values) {
    return SimpleStatement.newInstance(cql, values).setExecutionProfileName(PROFILE);
  }

  @Override
  public void close() {
    session.close();
  }

  /** A short reason for a failure, from the first node that responded. */
  static String reason(Throwable failure) {
    Throwable root = failure;
    if (failure instanceof AllNodesFailedException all && !all.getAllErrors().isEmpty()) {
      root = all.getAllErrors().values().iterator().next().get(0);
    }
    root = Failures.root(root);
    String message =
        root.getMessage() == null ? root.getClass().getSimpleName() : root.getMessage();
    return JAVA_DURATION
        .matcher(message.replaceAll("\\s+", " "))
        .replaceAll(found -> GoDuration.format(Duration.parse(found.group())));
  }

  private static boolean hasAuthenticationFailure(Throwable failure) {
    return failure instanceof AllNodesFailedException all
        && all.getAllErrors().values().stream()
            .flatMap(List::stream)
            .anyMatch(AuthenticationException.class::isInstance);
  }
}
