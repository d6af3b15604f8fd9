package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.config.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Settings on which nodes must agree, and the message for a node that differs. */
class ClusterAgreementTest {
  private static final String CASSANDRA = "--store=cassandra";

  private final List<String> told = new ArrayList<>();

  @ParameterizedTest
  @CsvSource({
    "cluster-name, blue, herald",
    "default-partitions, 8, 1",
    "cassandra-keyspace, other, herald",
    "lease-duration, 4s, 8s",
    "max-msg-size, 2097152, 1048576",
    "max-body-size, 1048576, 5242880"
  })
  void nodesWithOneCassandraMustAgree(String point, String own, String there) {
    Config node = node("one", CASSANDRA, "--" + point + "=" + own);
    assertThat(joins(node, node("one", CASSANDRA))).isFalse();
    assertThat(told).containsExactly(point + " is " + own + " here and " + there + " there");
  }

  @Test
  void replicasMayReachTheirArchiveUnderDifferentNames() {
    assertThat(joins(replica("/mnt/a"), replica("/mnt/b"))).isTrue();
    assertThat(joins(replica("/mnt/a"), replica(""))).isTrue();
  }

  private Config replica(String archive) {
    return node(
        "one",
        "--store=replicated",
        "--cluster-address=127.0.0.1:4000",
        "--cluster-seed=127.0.0.1:4000",
        "--cluster-seed=127.0.0.1:4010",
        "--cluster-seed=127.0.0.1:4020",
        "--archive=" + archive);
  }

  /** This allows rolling upgrades. */
  @ParameterizedTest
  @CsvSource({
    "1.4, 1.4, true",
    "1.4, 1.5, true",
    "1.10, 1.9, true",
    "1.4, 1.6, false",
    "1.4, 2.4, false",
    "1.4, 1.x, false",
    "1.4, 1.4.2, false"
  })
  void nodesOfAdjacentVersionsAgree(String own, String there, boolean isFine) {
    assertThat(joins(ofVersion(own), ofVersion(there))).isEqualTo(isFine);
    assertThat(told).hasSize(isFine ? 0 : 1);
  }

  /** A later version may compare more. */
  @Test
  void whatOnlyOneVersionKnowsIsNotCompared() {
    Config newer = ofVersion("1.5");
    Config older = ofVersion("1.4").withoutPath("herald.cluster-agreement.default-partitions");
    assertThat(joins(newer, older)).isTrue();
    assertThat(joins(older, newer)).isTrue();
    Config same = ofVersion("1.5").withoutPath("herald.cluster-agreement.default-partitions");
    assertThat(joins(newer, same)).as("of one version").isFalse();
  }

  private static Config ofVersion(String series) {
    return ConfigFactory.parseMap(Map.of("herald.cluster-agreement.version", series))
        .withFallback(node(""));
  }

  @ParameterizedTest
  @CsvSource({"lease-duration, 4s", "max-msg-size, 2097152", "durability, process"})
  void independentNodesNeedNotAgree(String point, String own) {
    Config node = node("", "--" + point + "=" + own);
    assertThat(joins(node, node(""))).isTrue();
    assertThat(told).isEmpty();
  }

  @Test
  void aDifferentStoreIsTheOnlyMismatchReported() {
    assertThat(joins(node(""), node("one", CASSANDRA))).isFalse();
    assertThat(joins(node("one", CASSANDRA), node(""))).isFalse();
    assertThat(told)
        .containsExactly(
            "store is embedded here and cassandra there",
            "store is cassandra here and embedded there");
  }

  @Test
  void tablesOfOneNameInTwoCassandrasAreNotTheSame() {
    assertThat(joins(node("one", CASSANDRA), node("one", CASSANDRA))).isTrue();
    assertThat(joins(node("one", CASSANDRA), node("two", CASSANDRA))).isFalse();
    assertThat(told).containsExactly("cassandra-schema-id is one here and two there");
  }

  private boolean joins(Config node, Config cluster) {
    String differences =
        ClusterAgreement.differences(
            ClusterAgreement.values(cluster), ClusterAgreement.values(node));
    if (!differences.isEmpty()) {
      told.add(differences);
    }
    return differences.isEmpty();
  }

  private static Config node(String schemaId, String... flags) {
    Config own =
        ConfigFactory.parseMap(ClusterAgreement.config(Settings.ofFlags(flags)), "settings");
    return schemaId.isEmpty() ? own : own.withFallback(ClusterAgreement.ofCassandra(schemaId));
  }
}
