package io.herald.multijvm.cluster;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.lease.LeaseLeadership;
import io.herald.cluster.lease.LeaseLeadership.LeaseHolder;
import io.herald.cluster.lease.LeaseThread;
import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraLeaseTable;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests the lightweight transactions for leases on a real Cassandra. The lease rules are tested
 * separately.
 */
@Tag("long")
@HeraldOnly("has no such store")
class CassandraLeasesTest {
  private static final Duration LEASE = Duration.ofSeconds(5);
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final Endpoint FIRST = new Endpoint("first", 4550);
  private static final Endpoint SECOND = new Endpoint("second", 4550);

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  @Test
  void shardsMoveBetweenNodesWithIncreasingEpochs() throws Exception {
    String keyspace = SharedCassandra.newKeyspace();
    SharedCassandra.applySchema(CASSANDRA.process(), keyspace);
    try (Node first = new Node(keyspace, FIRST);
        Node second = new Node(keyspace, SECOND)) {
      first.start();
      LeaderEpoch one = first.awaitShard(0);

      second.start();
      second.awaitShard(1);
      Await.until("the first knows the second", LIMIT, first.leadership::nodes, n -> n.size() == 2);
      first.leadership.transfer(0, SECOND).toCompletableFuture().get(LIMIT.toSeconds(), SECONDS);
      LeaderEpoch two = second.awaitShard(0);
      assertThat(one.isValid()).as("transferred").isFalse();
      assertThat(two.epoch()).isGreaterThan(one.epoch());

      second.crash();
      LeaderEpoch three = first.awaitShard(0);
      assertThat(two.isValid()).as("its lease has expired").isFalse();
      assertThat(three.epoch()).isGreaterThan(two.epoch());

      first.leadership.close().toCompletableFuture().get(LIMIT.toSeconds(), SECONDS);
      assertThat(new CassandraLeaseTable(first.connection).sessions())
          .succeedsWithin(LIMIT)
          .isEqualTo(Map.of());

      var table = new CassandraLeaseTable(first.connection);
      table.store(new DataSettings(2, Map.of("retention-age", "720h"), Map.of()));
      table.store(new DataSettings(1, Map.of("retention-age", "1h"), Map.of()));
      assertThat(table.settings().inEffect()).containsEntry("retention-age", "720h");
    }
  }

  private static final class Node implements Leadership.Listener, AutoCloseable {
    private final CassandraConnection connection;
    private final LeaseThread thread = new LeaseThread();
    private final LeaseLeadership leadership;
    private final Map<Integer, LeaderEpoch> led = new ConcurrentHashMap<>();

    Node(String keyspace, Endpoint self) throws Exception {
      String address = CASSANDRA.process().address();
      connection =
          CassandraConnection.open(
              new CassandraContact(List.of(address), "datacenter1", keyspace, "", ""), LIMIT);
      LeaseHolder holder = new LeaseHolder(self, "node", LEASE);
      leadership =
          new LeaseLeadership(
              new CassandraLeaseTable(connection),
              thread,
              holder,
              () -> holder.session(UUID.randomUUID().toString()));
    }

    void start() {
      leadership.listen(this);
      var unused = leadership.start(() -> Set.of(FIRST, SECOND), TransferDamper.detached());
    }

    LeaderEpoch awaitShard(int shard) throws Exception {
      return Await.until(
          "it leads shard " + shard, LIMIT, () -> led.get(shard), o -> o != null && o.isValid());
    }

    /** Stops without notifying the other nodes. */
    void crash() {
      thread.close();
    }

    @Override
    public void elected(int shard, LeaderEpoch leaderEpoch) {
      led.put(shard, leaderEpoch);
    }

    @Override
    public CompletionStage<Done> resigned(int shard) {
      led.remove(shard);
      return CompletableFuture.completedFuture(Done.getInstance());
    }

    @Override
    public void leaderChanged(int shard) {
      // nothing is routed
    }

    @Override
    public void close() {
      thread.close();
      connection.close();
    }
  }
}
