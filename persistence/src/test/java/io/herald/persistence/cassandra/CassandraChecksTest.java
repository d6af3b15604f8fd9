package io.herald.persistence.cassandra;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/** Warnings about a keyspace's replication. Checks against a real server are in multi-jvm-tests. */
class CassandraChecksTest {
  private static final String CLASS = "org.apache.cassandra.locator.NetworkTopologyStrategy";

  @Test
  void aSingleReplicaCausesAWarning() {
    String risk = "replication factor 1: losing one Cassandra node loses messages";
    assertThat(CassandraChecks.replicationWarning(Map.of("class", CLASS, "datacenter1", "1")))
        .contains(risk);
    assertThat(
            CassandraChecks.replicationWarning(
                Map.of("class", "SimpleStrategy", "replication_factor", "1")))
        .contains(risk);
  }

  @Test
  void anEvenReplicationFactorCausesAWarning() {
    assertThat(CassandraChecks.replicationWarning(Map.of("class", CLASS, "datacenter1", "2")))
        .contains(
            "replication factor 2: QUORUM needs 2 replicas, so it tolerates no more failures (0) than factor 1");
    assertThat(CassandraChecks.replicationWarning(Map.of("class", CLASS, "east", "2", "west", "2")))
        .contains(
            "replication factor 4: QUORUM needs 3 replicas, so it tolerates no more failures (1) than factor 3");
  }

  @Test
  void sizesAreParsedInCassandraFormat() {
    assertThat(CassandraChecks.bytes("16384KiB")).contains(16 << 20);
    assertThat(CassandraChecks.bytes("9961472B")).contains(9_961_472);
    assertThat(CassandraChecks.bytes("4GiB")).contains(Integer.MAX_VALUE);
    assertThat(CassandraChecks.bytes("null")).isEmpty();
  }

  @Test
  void threeReplicasCauseNoWarning() {
    assertThat(CassandraChecks.replicationWarning(Map.of("class", CLASS, "datacenter1", "3")))
        .isEmpty();
    assertThat(CassandraChecks.replicationWarning(Map.of("class", CLASS, "datacenter1", "3/1")))
        .as("one of them transient")
        .isEmpty();
  }
}
