package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;

/**
 * Runs consecutive rounds, reusing the nodes while the cluster shape stays the same. {@code
 * -Dfaults.only=REGEX} selects rounds by name and shape, such as {@code disks, three replicas}.
 */
final class Rounds implements AutoCloseable {
  private static final Pattern ONLY = Pattern.compile(System.getProperty("faults.only", ""));
  private static final long ACKNOWLEDGED_MIN = 1000;

  /** Starts the nodes of a shape. */
  interface Starter {
    TestCluster start(ClusterShape shape) throws Exception;
  }

  private final Starter starter;
  private TestCluster cluster;

  Rounds(Starter starter) {
    this.starter = starter;
  }

  /** One test for each selected round, with a fixed default seed. */
  Stream<DynamicTest> tests(List<Fault> faults) {
    return tests(faults, Long.getLong("faults.seed", 1), 1);
  }

  /** One test for each selected round, which repeats its faults {@code strikes} times. */
  Stream<DynamicTest> tests(List<Fault> faults, long seed, int strikes) {
    return faults.stream()
        .filter(fault -> ONLY.matcher(title(fault)).find())
        .map(fault -> dynamicTest(title(fault), () -> play(fault, seed, strikes)));
  }

  private static String title(Fault fault) {
    return fault.name() + ", " + fault.shape();
  }

  private void play(Fault fault, long seed, int strikes) throws Exception {
    Optional<String> obstacle = fault.shape().obstacle();
    assumeTrue(obstacle.isEmpty(), () -> "skipped: " + obstacle.get());
    if (cluster == null
        || cluster.hasChanged()
        || !cluster.shape().equals(fault.shape())
        || !cluster.running().equals(cluster.nodes())) {
      close();
      cluster = starter.start(fault.shape());
    }
    try {
      RoundResult result = new Round(fault, seed, cluster).play(strikes, ACKNOWLEDGED_MIN);
      System.out.println(RoundResult.TITLE + "\n" + result.row());
      assertKept(result);
    } catch (Exception | AssertionError failure) {
      close();
      throw failure;
    }
  }

  static void assertKept(RoundResult result) {
    assertThat(result.report().violations())
        .as("%s, -Dfaults.seed=%d, %s", result.fault(), result.seed(), result.history())
        .isEmpty();
  }

  /** The next round starts with new nodes and empty directories. */
  @Override
  public void close() throws IOException {
    if (cluster != null) {
      cluster.close();
      cluster = null;
    }
  }
}
