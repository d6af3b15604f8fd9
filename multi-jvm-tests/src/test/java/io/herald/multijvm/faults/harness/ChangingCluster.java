package io.herald.multijvm.faults.harness;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;

import io.herald.multijvm.LaunchOptions;
import io.herald.multijvm.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A cluster on the replicated store whose nodes are added and removed. One thread changes it; any
 * thread may read {@link #nodes}.
 */
public final class ChangingCluster implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int HEAP_MEBIBYTES = 256;
  private static final int REPLICAS = 3;

  /** On a busy machine, a start fails if the other nodes declare the node dead in the meantime. */
  private static final int EXITS_MAX = 2;

  private final Path directory = WorkDirectory.create();
  private final List<ReplicaNode> nodes = new CopyOnWriteArrayList<>();

  /** The default on an idle machine, and longer on a busy one. */
  private final Duration failureAfter = Await.shortTimeout().multipliedBy(3);

  private ProxyRules rules = ProxyRules.OPEN;
  private int created;
  private int exits;

  /** A cluster without nodes. */
  public ChangingCluster() throws IOException {}

  /** The nodes that belong to it, running or not. */
  public List<ReplicaNode> nodes() {
    return List.copyOf(nodes);
  }

  /** A path next to the data directories that is deleted with them. */
  public Path file(String name) {
    return directory.resolve(name);
  }

  /**
   * Adds nodes that have all nodes as their seeds, and does not start them. The other nodes keep
   * their command lines, as they would if a supervisor restarted them.
   */
  public List<ReplicaNode> create(int count) {
    for (int i = 0; i < count; i++) {
      String name = "node" + created++;
      LaunchOptions options =
          LaunchOptions.defaults()
              .withMaxHeapMebibytes(HEAP_MEBIBYTES)
              .withHerald("--min-free-space", "0")
              .withHerald("--cluster-failure-after", failureAfter.toMillis() + "ms")
              .withDataPath(file(name));
      nodes.add(new ReplicaNode(name, options));
    }
    List<ReplicaNode> added = nodes().subList(nodes.size() - count, nodes.size());
    added.forEach(node -> node.configure(nodes()));
    return added;
  }

  /** Kills a node and deletes its data directory. It can be started again. */
  public void wipe(ReplicaNode node) throws IOException {
    node.signal(true);
    node.awaitExit();
    if (Files.exists(node.dataPath())) {
      WorkDirectory.delete(node.dataPath());
    }
  }

  /** Like {@link #wipe}, but the node is never restarted. */
  public void discard(ReplicaNode node) throws IOException {
    nodes.remove(node);
    wipe(node);
  }

  /** Starts all stopped nodes without waiting for them. */
  public void startStopped() throws Exception {
    for (ReplicaNode node : nodes) {
      if (!node.isAlive()) {
        node.start(rules);
      }
    }
  }

  /** Sets the speed of each connection between nodes. */
  public void throttle(ProxyRules now) {
    rules = now;
    nodes.forEach(node -> node.throttle(now));
  }

  /**
   * Waits until all nodes are ready and list exactly each other, every replica is in sync, and the
   * messages are spread over all disks.
   */
  public void awaitHealthy() throws Exception {
    Await.until("the cluster is healthy", LIMIT, this::problem, Optional::isEmpty);
  }

  private Optional<String> problem() throws Exception {
    for (ReplicaNode node : nodes) {
      if (!node.isAlive()) {
        if (++exits > EXITS_MAX) {
          throw new AssertionError(node + " keeps exiting");
        }
        System.out.println("Restarting a node that has exited by itself: " + node.logs());
        node.start(rules);
      }
    }
    for (ReplicaNode node : nodes) {
      Optional<String> problem = node.problem(nodes());
      if (problem.isPresent()) {
        return problem;
      }
    }
    return placementProblem();
  }

  /** Inspects the disks, because a node's report could be wrong. Meant for up to four nodes. */
  private Optional<String> placementProblem() {
    Map<String, Long> replicas =
        nodes.stream()
            .flatMap(node -> node.segments().stream())
            .collect(groupingBy(segment -> segment, counting()));
    if (replicas.values().stream().anyMatch(count -> count < REPLICAS)) {
      return Optional.of("some segments are on too few disks: " + replicas);
    }
    return nodes.stream()
        .filter(node -> 3 * node.segments().size() < 2 * replicas.size())
        .findFirst()
        .map(node -> node + " has less than two thirds of the segments: " + node.segments());
  }

  /** The logs of all nodes, for failure messages. */
  public String logs() {
    return nodes.stream().map(ReplicaNode::logs).collect(joining("\n\n"));
  }

  @Override
  public void close() throws IOException {
    for (ReplicaNode node : nodes) {
      discard(node);
    }
    WorkDirectory.delete(directory);
  }
}
