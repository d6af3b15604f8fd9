package io.herald.multijvm.faults;

import io.herald.multijvm.faults.FaultCatalog.Entry;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import java.io.IOException;

/** Runs consecutive rounds, reusing the nodes while the cluster shape stays the same. */
final class Rounds implements AutoCloseable {
  private final Summary summary;
  private TestCluster cluster;

  Rounds(Summary summary) {
    this.summary = summary;
  }

  RoundResult play(Entry entry) throws Exception {
    try {
      Round round = new Round(entry.fault(), summary.nextSeed(), cluster(entry.fault().shape()));
      RoundResult result = round.play(entry.strikes(), entry.acknowledged());
      summary.add(result);
      if (!result.report().violations().isEmpty()) {
        end();
      }
      return result;
    } catch (Exception | AssertionError e) {
      end();
      throw e;
    }
  }

  private TestCluster cluster(ClusterShape shape) throws Exception {
    if (cluster == null || cluster.hasChanged() || !cluster.shape().equals(shape)) {
      end();
      cluster = TestCluster.start(shape);
    }
    return cluster;
  }

  /** The next round starts with new nodes and empty directories. */
  private void end() throws IOException {
    if (cluster != null) {
      cluster.close();
      cluster = null;
    }
  }

  @Override
  public void close() throws IOException {
    end();
  }
}
