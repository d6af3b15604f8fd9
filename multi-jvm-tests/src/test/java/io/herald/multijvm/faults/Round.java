package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I10_ORDERLY;
import static io.herald.multijvm.faults.history.Invariant.I13_COPIED;
import static io.herald.multijvm.faults.history.Invariant.I14_UNINTERRUPTED;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.FencingWatch;
import io.herald.multijvm.faults.harness.LoggedDisruptions;
import io.herald.multijvm.faults.harness.StallWatcher;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Checker;
import io.herald.multijvm.faults.history.FinalCounts;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Report;
import io.herald.multijvm.faults.load.Workload;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;

/** Injects one fault repeatedly under load and checks the result. */
final class Round {
  private static final Duration FIRST_OK_LIMIT = Duration.ofMinutes(1);
  private static final Duration TARGET_LIMIT = Duration.ofMinutes(5);

  private final Fault fault;
  private final long seed;
  private final TestCluster cluster;

  /**
   * @param seed determines all random choices
   */
  Round(Fault fault, long seed, TestCluster cluster) {
    this.fault = fault;
    this.seed = seed;
    this.cluster = cluster;
  }

  /**
   * Injects the fault at least {@code strikes} times, and until {@code acknowledged} messages are
   * acknowledged.
   */
  RoundResult play(int strikes, long acknowledged) throws Exception {
    long begin = System.nanoTime();
    long begunAt = System.currentTimeMillis();
    Random random = new Random(seed);
    String file = fault.name().replace(' ', '-') + "-" + seed + ".log";
    History history = new History(Path.of("target", "faults", file), System::currentTimeMillis);
    Report report;
    int elections;
    try (history;
        Workload workload = new Workload(cluster, history, fault.plan(), random);
        FencingWatch fencing = new FencingWatch(cluster, history);
        StallWatcher standstills = new StallWatcher(history)) {
      workload.start();
      Await.until(
          "the first OK has come", FIRST_OK_LIMIT, history::acknowledgedCount, count -> count > 0);
      Stage stage = new Stage(cluster, workload, history, random);
      for (int strike = 0; strike < strikes; strike++) {
        fault.strike(stage);
        measureMemory(history);
      }
      Await.until(
          acknowledged + " are acknowledged",
          TARGET_LIMIT,
          history::acknowledgedCount,
          count -> count >= acknowledged);
      measureMemory(history);
      FinalCounts counts = workload.drain();
      lookIntoLogs(history);
      fencing.end();
      standstills.end();
      elections = LoggedDisruptions.tell(cluster, history, begunAt);
      cluster.replicaDifferences().forEach(each -> history.found(I13_COPIED, each));
      fault.inspect(stage);
      report = new Checker(fault.limits().slowedBy(standstills.slowness())).check(history, counts);
      workload.deleteTopics();
    } catch (Exception | AssertionError e) {
      throw new AssertionError(fault.name() + ", seed " + seed + ", " + history.path(), e);
    }
    if (report.violations().isEmpty()) {
      history.delete();
    }
    Duration took = Duration.ofNanos(System.nanoTime() - begin);
    return new RoundResult(
        fault.name(), cluster.shape(), seed, took, report, elections, history.path());
  }

  private void measureMemory(History history) {
    cluster.nodes().forEach(node -> history.resident(node.residentBytes()));
  }

  private void lookIntoLogs(History history) {
    for (ClusterNode node : cluster.created()) {
      List<String> failures = node.loggedFailures();
      if (!failures.isEmpty()) {
        history.found(I10_ORDERLY, node + " logged " + failures);
      }
      for (String log : node.ownRestarts()) {
        history.found(I14_UNINTERRUPTED, node + " exited or restarted by itself: " + log);
      }
    }
  }
}
