package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.load.Workload;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;

/** Grows three nodes to five, with crashes during a split and a move, and shrinks them again. */
record Growth(ClusterShape shape) implements Fault {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern MOVE =
      Pattern.compile("Moving a replica of Raft group [1-9]\\d* from (\\S+:\\d+) to (\\S+:\\d+)");
  private static final int MOVE_MILLIS = 1000;

  @Override
  public String name() {
    return "35 growing and shrinking";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    Random random = stage.random();
    stage.during(
        "a fourth node joins",
        () -> {
          int group = 1 + random.nextInt(3);
          addAndCrash(cluster, 1, () -> awaitSplit(cluster, group, random));
          cluster.any(random).admin().awaitDataGroups(6);
          cluster.awaitSettled();
        });
    stage.during(
        "a fifth node joins",
        () -> {
          addAndCrash(cluster, 1, () -> awaitMove(cluster, random));
          cluster.awaitSettled();
        });
    stage.go(1500, 3500);
    stage.during(
        "a running node and a dead one are removed",
        () -> {
          cluster.remove(cluster.any(random));
          ClusterNode dead = cluster.any(random);
          dead.kill9();
          cluster.remove(dead);
          cluster.awaitSettled();
          cluster.awaitUp();
        });
    stage.go(1500, 3500);
  }

  /** Starts new nodes. Meanwhile, kills and restarts the node that {@code victim} waits for. */
  static void addAndCrash(TestCluster cluster, int count, Callable<ClusterNode> victim)
      throws Exception {
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<?>> starts = new ArrayList<>();
    try {
      for (int i = 0; i < count; i++) {
        ClusterNode added = cluster.add(cluster.nodes().get(i));
        starts.add(
            threads.submit(
                () -> {
                  added.start();
                  return null;
                }));
      }
      ClusterNode crashed = victim.call();
      crashed.kill9();
      crashed.start();
      for (Future<?> start : starts) {
        start.get();
      }
    } finally {
      threads.shutdown();
    }
    cluster.awaitUp();
  }

  /** Waits for a node that is about to commit a group's split, or has just applied it. */
  static ClusterNode awaitSplit(TestCluster cluster, int group, Random random) {
    String line =
        random.nextBoolean()
            ? "Splitting Raft group " + group
            : "Raft group " + group + " has split off";
    return Await.until(
            "a node logs: " + line,
            LIMIT,
            () ->
                cluster.running().stream()
                    .filter(node -> node.process().log().contains(line))
                    .findFirst(),
            Optional::isPresent)
        .orElseThrow();
  }

  /** Waits for a move to the newest node, and returns its source or its target. */
  static ClusterNode awaitMove(TestCluster cluster, Random random) {
    String target = cluster.nodes().get(cluster.nodes().size() - 1).clusterAddress();
    List<ClusterNode> involved =
        Await.until(
            "a replica moves to " + target,
            LIMIT,
            () ->
                cluster.running().stream()
                    .flatMap(node -> MOVE.matcher(node.process().log()).results())
                    .filter(move -> move.group(2).equals(target))
                    .flatMap(
                        move ->
                            cluster.running().stream()
                                .filter(
                                    node ->
                                        List.of(move.group(1), target)
                                            .contains(node.clusterAddress())))
                    .toList(),
            nodes -> !nodes.isEmpty());
    Await.pass(Duration.ofMillis(random.nextInt(MOVE_MILLIS)));
    return involved.get(random.nextInt(involved.size()));
  }

  @Override
  public Workload.Plan plan() {
    return Workload.Plan.EVERY_GROUP;
  }
}
