package io.herald.persistence.cassandra;

import io.herald.common.concurrent.DaemonThread;
import io.herald.persistence.journal.StoreHealth;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks every two seconds that a small QUORUM read from Cassandra succeeds, and that no Cassandra
 * node has joined or restarted with settings that can lose acknowledged writes.
 */
public final class CassandraHealth implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CassandraHealth.class);
  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final Duration LIMIT = Duration.ofSeconds(2);

  private final CassandraConnection connection;
  private final CassandraDurability durability;
  private final String read;
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(new DaemonThread("herald-cassandra-health"));
  private volatile StoreHealth health = new StoreHealth(true, "OK", Instant.now());
  private volatile Optional<String> durabilityProblem = Optional.empty();

  public CassandraHealth(CassandraConnection connection, CassandraDurability durability) {
    this.connection = connection;
    this.durability = durability;
    this.read =
        "SELECT version FROM "
            + connection.contact().keyspace()
            + ".schema_version WHERE part = 'herald'";
    ScheduledFuture<?> unused =
        thread.scheduleWithFixedDelay(
            this::check, INTERVAL.toMillis(), INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
  }

  public StoreHealth health() {
    return health;
  }

  /** The result of the last {@link CassandraDurability#problem}. */
  public Optional<String> durabilityProblem() {
    return durabilityProblem;
  }

  private void check() {
    try {
      connection.session().execute(CassandraConnection.statement(read).setTimeout(LIMIT));
      durabilityProblem = durability.problem();
      become(durabilityProblem.isEmpty(), durabilityProblem.orElse("OK"));
    } catch (RuntimeException failure) {
      become(false, "Cassandra is not responding: " + CassandraConnection.reason(failure));
    }
  }

  private void become(boolean isHealthy, String reason) {
    if (isHealthy != health.isHealthy()) {
      health = new StoreHealth(isHealthy, reason, Instant.now());
      if (isHealthy) {
        LOG.warn("Cassandra is responding again; accepting publishes");
      } else {
        LOG.warn("{}; rejecting publishes until it recovers", reason);
      }
    }
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }
}
