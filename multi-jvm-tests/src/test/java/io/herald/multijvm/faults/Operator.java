package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.OperationLoad.TOPICS;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.BrokerProcess;
import io.herald.multijvm.HeraldTool;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.faults.InterruptedOperationsTest.Cell;
import io.herald.multijvm.faults.harness.ChangingCluster;
import io.herald.multijvm.faults.harness.ProxyRules;
import io.herald.multijvm.faults.harness.ReplicaNode;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Predicate;

/**
 * Carries out operations as docs/guide/replication.md describes them, and interrupts each one once.
 * After the interruption it only restarts nodes with the same command lines and repeats commands.
 * An operation uses the cluster that the previous one left behind, if that has the right size.
 */
final class Operator implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final long MEBIBYTE = 1 << 20;
  private static final long STORE_BYTES = TOPICS.size() * MEBIBYTE;

  /** The most that a stopped node can miss while its peers still have all of it in the Raft log. */
  private static final long MISSED_BYTES_MAX = 48 * MEBIBYTE;

  /** Raft logs are purged every few seconds, so faster publishing would only add data. */
  private static final Duration PAUSE_PER_MEBIBYTE = Duration.ofMillis(500);

  /** The time that one connection would need for a whole transfer. */
  private static final int TRANSFER_SECONDS = 10;

  /** The latest point for an interruption, as a fraction of the data transferred. */
  private static final double TRANSFERRED_MAX = 0.7;

  /** Keeps a transfer from finishing while nodes shut down gracefully. */
  private static final ProxyRules CRAWLING = ProxyRules.slow(128 << 10);

  /** Four nodes have the metadata group and four data groups, each with three replicas. */
  private static final int REPLICAS_OF_FOUR_NODES = (1 + 4) * 3;

  private static final int DELAY_MILLIS_MAX = 2000;

  /** Part of a test. */
  interface Steps {
    void run() throws Exception;
  }

  private ChangingCluster cluster = new ChangingCluster();
  private OperationLoad load = new OperationLoad();
  private int founders; // their number decides how many Raft groups there are
  private Cell cell;
  private Random random;
  private long begun;

  Operator() throws IOException {}

  /** Runs and verifies one combination; equal seeds make equal choices. */
  void run(Cell next, long seed) throws Exception {
    cell = next;
    random = new Random(seed);
    begun = System.nanoTime();
    try {
      Steps operation =
          switch (cell.operation()) {
            case FORM -> this::form;
            case REMOVE -> this::remove;
            case REPLACE -> this::replace;
            case ADD -> this::add;
            case ONE_NODE_TO_THREE -> this::oneNodeToThree;
            case ROLLING_RESTART -> this::rollingRestart;
            case RESTORE -> this::restore;
            case CATCH_UP -> this::catchUp;
          };
      operation.run();
      say("the cluster is healthy");
      load.verify(cluster.nodes());
      verifyReplicas();
      say("%d acknowledged messages are delivered, and the replicas agree", load.acknowledged());
    } catch (Exception | AssertionError failure) {
      say("failed: %s", failure);
      String logs = cluster.logs();
      reset();
      throw new AssertionError(cell + ": " + failure + "\n\n" + logs, failure);
    }
  }

  private void form() throws Exception {
    List<ReplicaNode> nodes = createCluster(4);
    int replicas = 1 + random.nextInt(REPLICAS_OF_FOUR_NODES);
    Duration delay = Duration.ofMillis(random.nextBoolean() ? random.nextInt(DELAY_MILLIS_MAX) : 0);
    cluster.startStopped();
    underLoad(
        () -> {
          Await.until(() -> "replicas are created", LIMIT, () -> replicas() >= replicas);
          passUnlessReady(delay, nodes);
          interrupt(
              "%d of %d replicas exist".formatted(replicas(), REPLICAS_OF_FOUR_NODES), any(nodes));
        });
    load.rewind(nodes.get(0).http());
  }

  private int replicas() {
    return cluster.nodes().stream().mapToInt(ReplicaNode::replicas).sum();
  }

  private void remove() throws Exception {
    prepare(4);
    ReplicaNode leaving = any(cluster.nodes());
    ReplicaNode asked = any(without(leaving));
    String command = "/cluster/remove?node=" + leaving.clusterAddress();
    underLoad(
        () -> {
          interruptTransfer(
              leaving.storedBytes(),
              () -> repeat(asked, command, answer -> answer.status() == 200));
          repeat(asked, command, Operator::isRemoved);
          leaving.signal(false);
          leaving.awaitExit();
          cluster.discard(leaving);
        });
  }

  private static boolean isRemoved(HttpProbe.Response answer) {
    return answer.text().contains("\"remaining_replicas\":0");
  }

  private void replace() throws Exception {
    prepare(3);
    ReplicaNode lost = any(cluster.nodes());
    ReplicaNode asked = any(without(lost));
    long bytes = lost.storedBytes();
    if (random.nextBoolean()) {
      say("%s is replaced at the same address", lost);
      cluster.wipe(lost);
      underLoad(() -> interruptTransfer(bytes, cluster::startStopped));
      return;
    }
    say("%s is replaced at another address", lost);
    cluster.discard(lost);
    cluster.create(1);
    String command = "/cluster/remove?node=" + lost.clusterAddress();
    underLoad(
        () -> {
          interruptTransfer(
              bytes,
              () -> {
                cluster.startStopped();
                repeat(
                    asked,
                    command,
                    answer -> answer.status() == 200); // once the new node has joined
              });
          repeat(asked, command, Operator::isRemoved);
        });
  }

  private void add() throws Exception {
    prepare(3);
    cluster.create(1);
    underLoad(() -> interruptTransfer(STORE_BYTES * 2 / 3, cluster::startStopped));
  }

  private void oneNodeToThree() throws Exception {
    ReplicaNode first = any(createCluster(3));
    try (BrokerProcess alone = BrokerProcess.start(first.standalone())) {
      fill(first);
      load.rewind(first.http());
      alone.signalTerminate();
      assertThat(alone.awaitEnd(LIMIT)).isZero();
    }
    underLoad(() -> interruptTransfer(2 * first.storedBytes(), cluster::startStopped));
  }

  private void rollingRestart() throws Exception {
    prepare(3);
    ReplicaNode interrupted = any(cluster.nodes());
    boolean isStopping = random.nextBoolean();
    underLoad(
        () -> {
          for (ReplicaNode node : cluster.nodes()) {
            node.signal(false);
            if (node == interrupted && isStopping) {
              Await.until(node + " begins to stop", () -> !node.isReady());
              Await.pass(Duration.ofMillis(random.nextInt(DELAY_MILLIS_MAX / 4)));
              interrupt(node + (node.isAlive() ? " stops" : " is down"), any(without(node)));
            } else {
              node.awaitExit();
              cluster.startStopped();
            }
            if (node == interrupted && !isStopping) {
              Duration delay = Duration.ofMillis(random.nextInt(2 * DELAY_MILLIS_MAX));
              passUnlessReady(delay, List.of(node));
              interrupt(node + " starts", any(cluster.nodes()));
            }
            cluster.awaitHealthy();
          }
        });
  }

  private void restore() throws Exception {
    prepare(3);
    String backup = cluster.file("backup").toString();
    herald("backup", backup, any(cluster.nodes()).httpOption());
    for (ReplicaNode node : cluster.nodes()) {
      cluster.wipe(node);
    }
    ReplicaNode first = any(cluster.nodes());
    herald("restore", backup, "--data-path=" + first.dataPath());
    cluster.nodes().forEach(node -> node.configure(cluster.nodes()));
    underLoad(() -> interruptTransfer(2 * first.storedBytes(), cluster::startStopped));
  }

  private void catchUp() throws Exception {
    prepare(3);
    ReplicaNode lagging = any(cluster.nodes());
    List<ReplicaNode> others = without(lagging);
    String topic = any(TOPICS);
    lagging.signal(random.nextBoolean());
    lagging.awaitExit();
    long missed = 0;
    boolean isInLog = true;
    while (isInLog && missed < MISSED_BYTES_MAX) {
      load.fill(others.get(0).http(), topic, MEBIBYTE);
      Await.pass(PAUSE_PER_MEBIBYTE);
      missed = others.get(0).storedBytes() - lagging.storedBytes();
      long log = others.stream().mapToLong(ReplicaNode::largestRaftLogBytes).max().orElseThrow();
      isInLog = log >= missed;
    }
    say(
        "%s has missed %s, which %s",
        lagging,
        size(missed),
        isInLog ? "the Raft log may still have" : "is more than the Raft log has");
    long bytes = missed;
    underLoad(() -> interruptTransfer(bytes, cluster::startStopped));
  }

  /** Provides a healthy cluster of {@code size} nodes, with all of its messages in a backlog. */
  private void prepare(int size) throws Exception {
    if (cluster.nodes().size() != size || founders < size) {
      createCluster(size);
      cluster.startStopped();
      cluster.awaitHealthy();
    }
    ReplicaNode node = cluster.nodes().get(0);
    if (node.storedBytes() < STORE_BYTES / 2) {
      fill(node);
    }
    load.rewind(node.http());
    cluster.awaitHealthy();
    say("%d nodes are prepared", size);
  }

  private List<ReplicaNode> createCluster(int size) throws IOException {
    reset();
    founders = size;
    return cluster.create(size);
  }

  private void fill(ReplicaNode node) throws Exception {
    for (String topic : TOPICS) {
      load.fill(node.http(), topic, STORE_BYTES / TOPICS.size());
    }
  }

  /** Publishes during an operation, until the cluster is healthy again. */
  private void underLoad(Steps operation) throws Exception {
    load.publishDuring(
        cluster::nodes,
        () -> {
          operation.run();
          cluster.awaitHealthy();
        });
  }

  /**
   * Interrupts when a random share of a transfer has reached the disks. A single victim is the node
   * that has received the most, or any other one, with equal probability.
   *
   * @param bytes the minimum total size of the transfer
   * @param begin starts the transfer
   */
  private void interruptTransfer(long bytes, Steps begin) throws Exception {
    long moment =
        MEBIBYTE / 2 + (long) (random.nextDouble() * TRANSFERRED_MAX * (bytes - MEBIBYTE));
    Transfer transfer = new Transfer(cluster.nodes());
    cluster.throttle(ProxyRules.slow(bytes / TRANSFER_SECONDS));
    begin.run();
    Await.until(moment + " bytes arrive", LIMIT, transfer::total, total -> total >= moment);
    cluster.throttle(CRAWLING);
    ReplicaNode receiver = transfer.receiver();
    interrupt(
        "%s of at least %s are transferred, most to %s"
            .formatted(size(transfer.total()), size(bytes), receiver),
        random.nextBoolean() ? receiver : any(without(receiver)));
  }

  /** How much each node's store has grown since it was smallest. */
  private static final class Transfer {
    private final List<ReplicaNode> nodes;
    private final Map<ReplicaNode, Long> smallest = new HashMap<>();

    Transfer(List<ReplicaNode> nodes) {
      this.nodes = nodes;
      nodes.forEach(node -> smallest.put(node, node.storedBytes()));
    }

    private long received(ReplicaNode node) {
      long now = node.storedBytes();
      return now - smallest.merge(node, now, Math::min);
    }

    long total() {
      return nodes.stream().mapToLong(this::received).sum();
    }

    ReplicaNode receiver() {
      return nodes.stream().max(Comparator.comparingLong(this::received)).orElseThrow();
    }
  }

  /** Stops one node or all at the same time, and then starts every node that is stopped. */
  private void interrupt(String phase, ReplicaNode one) throws Exception {
    List<ReplicaNode> victims = cell.interruption().isOfAll() ? cluster.nodes() : List.of(one);
    victims.forEach(victim -> victim.signal(cell.interruption().isKill()));
    say("signalled %s while %s", victims, phase);
    List<Integer> codes = new ArrayList<>();
    for (ReplicaNode node : cluster.nodes()) {
      if (node.isSignalled()) {
        codes.add(node.awaitExit());
      }
    }
    say("restarting after the exit codes %s", codes);
    cluster.throttle(ProxyRules.OPEN);
    cluster.startStopped();
  }

  /** A random delay must not outlast the start that it is meant to interrupt. */
  private static void passUnlessReady(Duration delay, List<ReplicaNode> nodes) throws Exception {
    long end = System.nanoTime() + delay.toNanos();
    Await.until(
        "the delay passes",
        () -> {
          for (ReplicaNode node : nodes) {
            if (System.nanoTime() - end >= 0 || node.isReady()) {
              return true;
            }
          }
          return false;
        });
  }

  /** Retries a request to the lookup port until it gets the expected response. */
  private static void repeat(ReplicaNode node, String command, Predicate<HttpProbe.Response> isDone)
      throws Exception {
    Await.until(
        command + " succeeds on " + node,
        LIMIT,
        () -> {
          try {
            HttpProbe.Response answer = node.lookup().post(command);
            return isDone.test(answer) ? Optional.empty() : Optional.of(answer.text());
          } catch (IOException closed) {
            return Optional.of(closed.toString());
          }
        },
        Optional::isEmpty);
  }

  /** Retries the comparison if a node did not respond, but never after finding a difference. */
  private void verifyReplicas() throws Exception {
    String node = cluster.nodes().get(0).httpOption();
    Await.until(
        "herald verify --replicas succeeds",
        LIMIT,
        () -> HeraldTool.result("verify", "--replicas", node),
        result -> {
          assertThat(result.output()).doesNotContain("difference in");
          return result.exitCode() == 0;
        });
  }

  private static void herald(String... arguments) throws Exception {
    Await.until(
        "herald " + arguments[0] + " succeeds",
        LIMIT,
        () -> HeraldTool.result(arguments),
        result -> result.exitCode() == 0);
  }

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private List<ReplicaNode> without(ReplicaNode node) {
    return cluster.nodes().stream().filter(other -> other != node).toList();
  }

  private static String size(long bytes) {
    return String.format(Locale.ROOT, "%.1f MiB", (double) bytes / MEBIBYTE);
  }

  @SuppressWarnings("AnnotateFormatMethod") // the annotation is not on the class path
  private void say(String format, Object... arguments) {
    long seconds = Duration.ofNanos(System.nanoTime() - begun).toSeconds();
    System.out.printf("%s, %d s: %s%n", cell, seconds, format.formatted(arguments));
  }

  private void reset() throws IOException {
    cluster.close();
    cluster = new ChangingCluster();
    load = new OperationLoad();
  }

  @Override
  public void close() throws IOException {
    cluster.close();
  }
}
