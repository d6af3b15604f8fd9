package io.herald.multijvm.faults.harness;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.cql.Row;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.lease.ShardMap;
import io.herald.multijvm.faults.history.Fencing;
import io.herald.multijvm.faults.history.History;
import io.herald.persistence.partition.PartitionId;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Reads writers and leaders directly from Cassandra: it polls the shard map during a round and
 * reads the events afterward. Does nothing without Cassandra.
 */
public final class FencingWatch implements AutoCloseable {
  private static final Duration LOOK = Duration.ofMillis(250);
  private static final String SEGMENT = "segment|";

  private final Optional<CqlSession> session;
  private final String keyspace;
  private final History history;
  private final Fencing fencing;
  private final FutureTask<Void> looking = new FutureTask<>(this::look, null);
  private volatile boolean isOver;

  /** Starts polling. */
  public FencingWatch(TestCluster cluster, History history) {
    this.session =
        cluster.shape().hasCassandra()
            ? Optional.of(cluster.cassandra().session())
            : Optional.empty();
    this.keyspace = cluster.keyspace();
    this.history = history;
    this.fencing = new Fencing(history);
    Thread thread = new Thread(looking, "fencing-watch");
    thread.setDaemon(true);
    thread.start();
  }

  private void look() {
    while (session.isPresent() && !isOver) {
      readLeaders();
      LockSupport.parkNanos(LOOK.toNanos());
    }
  }

  private void readLeaders() {
    long lookedAt = System.currentTimeMillis();
    read(
        "SELECT epoch, owner FROM " + keyspace + ".ownerships WHERE key = 'shards'",
        row ->
            recordEpochs(ShardMap.parse(row.getLong("epoch"), row.getString("owner")), lookedAt));
  }

  /** Records the epoch of each stored partition's shard. */
  private void recordEpochs(ShardMap map, long lookedAt) {
    read(
        "SELECT persistence_id FROM " + keyspace + ".all_persistence_ids",
        row -> {
          String id = row.getString("persistence_id");
          if (PartitionId.isManifest(id)) {
            TopicOrPartition key = TopicOrPartition.of(id);
            long epoch = map.epoch(Math.floorMod(key.shardHash(), ShardMap.SHARDS));
            fencing.leaderEpoch(
                "partition|" + key.topic() + "/" + key.partition(), epoch, lookedAt);
          }
        });
  }

  private void stored(Row event) {
    String id = event.getString("persistence_id");
    if (id.startsWith(SEGMENT)) {
      fencing.stored(id, event.getLong("sequence_nr"), event.getString("writer_uuid"));
    }
  }

  /** A read can fail because of a fault, a timeout, or a failed round that closed the session. */
  private Optional<RuntimeException> read(String query, Consumer<Row> reader) {
    try {
      session.orElseThrow().execute(query).forEach(reader);
      return Optional.empty();
    } catch (DriverException | IllegalStateException isAway) {
      return Optional.of(isAway);
    }
  }

  /** Checks all stored events. */
  public void end() throws InterruptedException, ExecutionException {
    isOver = true;
    looking.get();
    if (session.isEmpty()) {
      return;
    }
    readLeaders();
    String events =
        "SELECT persistence_id, sequence_nr, writer_uuid FROM " + keyspace + ".messages";
    Await.until("all events are read", () -> read(events, this::stored), Optional::isEmpty);
    history.note("fencing: " + fencing);
  }

  @Override
  public void close() {
    isOver = true;
    session.ifPresent(CqlSession::close);
  }
}
