package io.herald.multijvm.model;

import io.herald.multijvm.BrokerProcess;
import io.herald.multijvm.ChildProcess;
import io.herald.multijvm.HeraldTool;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.LaunchOptions;
import io.herald.multijvm.SmallDisk;
import io.herald.multijvm.WorkDirectory;
import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.testkit.Await;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The node processes under test, with their disks and their archive. */
final class Deployment implements AutoCloseable {
  private static final Duration START_LIMIT = Duration.ofMinutes(2);

  /** A node reserves 16 MiB of such a disk. */
  private static final int DISK_MEBIBYTES = 256;

  /** The commit log or the Raft logs grow to this size on such a disk, and then keep it. */
  private static final long WRITE_AHEAD_BYTES_MAX = 26 << 20;

  /** One node, which keeps its addresses across restarts. */
  final class Node {
    final NodeAddresses addresses = NodeAddresses.onLoopback();
    private final Path mount = WorkDirectory.create();
    private final Optional<SmallDisk> disk =
        store.isOnDisk() ? SmallDisk.mount(mount, DISK_MEBIBYTES) : Optional.empty();
    private final Path root = disk.map(SmallDisk::root).orElse(mount);
    private final List<String> wrapper = disk.map(SmallDisk::wrapper).orElse(List.of());
    private volatile ChildProcess process; // null while it is down

    private Node() throws IOException {}

    HttpProbe http() {
      return new HttpProbe(addresses.http());
    }

    ClusterProbe admin() {
      return new ClusterProbe(http(), new HttpProbe(addresses.lookupHttp()));
    }

    String clusterAddress() {
      return NodeAddresses.text(addresses.cluster());
    }

    /** Kills the node and deletes its data. */
    void wipe() throws IOException {
      stop(true);
      WorkDirectory.delete(root.resolve("data"));
    }

    private List<String> credentials() {
      return List.of(
          "-Daws.accessKeyId=node" + nodes.indexOf(this),
          "-Daws.secretAccessKey=secret",
          "-Daws.region=us-east-1");
    }

    private void start() throws Exception {
      LaunchOptions options =
          addresses.in(common).withWrapper(wrapper).withDataPath(mount.resolve("data"));
      for (String credential : credentials()) {
        options = options.withJavaOption(credential);
      }
      for (Node seed : store == Store.EMBEDDED ? List.<Node>of() : nodes) {
        options = options.withHerald("--cluster-seed", seed.clusterAddress());
      }
      process = BrokerProcess.spawn(options);
      lives.add(process);
    }

    /**
     * Whether it serves requests. A replica whose disk has failed a write is not ready, but may.
     */
    private boolean isServing() throws InterruptedException {
      checkAlive();
      try {
        HttpProbe.Response ready = http().get("/ready");
        return ready.status() == 200 || (isSmall && ready.text().contains("disk"));
      } catch (IOException closed) {
        return false;
      }
    }

    private void checkAlive() {
      ChildProcess running = process;
      if (running != null && !running.isAlive() && running == process) {
        throw new Finding(Invariant.I10_ORDERLY, "a node exited by itself: " + running.logTail());
      }
    }

    void stop(boolean isKill) {
      ChildProcess running = process;
      process = null;
      if (running != null && isKill) {
        running.kill9();
      } else if (running != null) {
        running.signalTerminate();
        running.awaitEnd(START_LIMIT);
      }
    }

    /** Suspends the process for a while, which can outlast its leadership. */
    void freeze(Duration span) throws Exception {
      ChildProcess running = process;
      running.pause();
      Await.pass(span);
      running.resume();
    }
  }

  final Store store;
  final FaultyBucket bucket = new FaultyBucket();
  final List<Node> nodes = new CopyOnWriteArrayList<>();
  private final LaunchOptions common;

  /** All processes that have run during the current script. */
  private final List<ChildProcess> lives = new CopyOnWriteArrayList<>();

  private volatile boolean isSmall;
  private volatile boolean hasGrown;

  /**
   * Starts the nodes.
   *
   * @param base the options that select the Cassandra store, or else the defaults
   */
  Deployment(Store store, LaunchOptions base) throws Exception {
    this.store = store;
    // A partition caches 1/64 of the heap, and most reads should reach the store. Topics are
    // passivated between steps.
    LaunchOptions options =
        base.withMaxHeapMebibytes(store == Store.EMBEDDED ? 128 : 256)
            .withHerald("--segment-bytes", "1MiB")
            .withHerald("--retention-check-interval", "200ms")
            .withHerald("--drain-timeout", "2s")
            .withJavaOption(
                "-Dherald.topic-idle-timeout=" + (store == Store.EMBEDDED ? "100ms" : "1s"))
            .with("--busy-poll=false");
    if (store.isOnDisk()) {
      options =
          options
              .withHerald("--store", store == Store.EMBEDDED ? "embedded" : "replicated")
              .withHerald("--archive", "s3://" + FaultyBucket.NAME + "/herald")
              .withHerald("--archive-endpoint", bucket.endpoint());
    } else {
      options =
          options.withHerald("--lease-duration", "5s").withHerald("--rebalance-interval", "1h");
    }
    if (store == Store.ELASTIC) { // repeated failovers would postpone splits and moves
      options = options.with("--replace-after=10s").with("--cluster-failure-after=8s");
    }
    common = options;
    for (int i = 0; i < store.nodes; i++) {
      nodes.add(new Node());
    }
    try {
      startAll();
    } catch (Exception | AssertionError failure) {
      close();
      throw failure;
    }
  }

  /** Adds a node, which {@link #startAll} starts. */
  void add() throws IOException {
    nodes.add(new Node());
    hasGrown = true;
  }

  void discard(Node node) throws IOException {
    nodes.remove(node);
    node.stop(true);
    node.disk.ifPresent(SmallDisk::close);
    WorkDirectory.delete(node.mount);
  }

  /** Whether a node has been added. Groups split only the first time. */
  boolean hasGrown() {
    return hasGrown;
  }

  /** Waits until all replicas are on the running nodes, and none is moving. */
  void awaitSettled() throws Exception {
    for (Node node : running()) {
      node.admin().awaitSettled(running().stream().map(Node::clusterAddress).toList());
    }
  }

  List<Node> others(Node except) {
    return nodes.stream().filter(each -> each != except).toList();
  }

  private List<Node> running() {
    return nodes.stream().filter(each -> each.process != null).toList();
  }

  /** A running node, chosen by any number; the first node if all are down. */
  Node node(int number) {
    List<Node> running = running();
    return running.isEmpty() ? nodes.get(0) : running.get(number % running.size());
  }

  /** The number of passivated topics on all nodes, which must be running. */
  int idleTopics() throws IOException, InterruptedException {
    int count = 0;
    for (Node node : nodes) {
      Matcher gauge =
          Pattern.compile("(?m)^herald_idle_topics (\\d+)")
              .matcher(node.http().get("/metrics").text());
      count += gauge.find() ? Integer.parseInt(gauge.group(1)) : 0;
    }
    return count;
  }

  boolean isComplete() {
    return nodes.stream().allMatch(each -> each.process != null);
  }

  /** Starts the nodes that are down, and waits until all nodes serve requests. */
  void startAll() throws Exception {
    for (Node node : nodes) {
      if (node.process == null) {
        node.start();
      }
    }
    for (Node node : nodes) {
      if (!Await.isMetWithin(START_LIMIT, node::isServing)) {
        throw new Finding(
            Invariant.I9_RECOVERED, "a node does not become ready: " + node.process.logTail());
      }
    }
  }

  /**
   * Fills all disks with a file, except for some space for messages; does nothing without user
   * namespaces.
   */
  void shrinkDisks(int freeMebibytes) throws IOException {
    for (Node node : nodes) {
      if (node.disk.isPresent() && !Files.exists(node.root.resolve("ballast"))) {
        isSmall = true;
        try (OutputStream ballast = Files.newOutputStream(node.root.resolve("ballast"))) {
          byte[] block = new byte[1 << 20];
          long growth = Math.max(0, WRITE_AHEAD_BYTES_MAX - writeAheadBytes(node));
          while ((node.root.toFile().getUsableSpace() - growth) >> 20 > freeMebibytes) {
            ballast.write(block);
          }
        }
      }
    }
  }

  private static long writeAheadBytes(Node node) {
    File[] entries = node.root.resolve("data").toFile().listFiles();
    return Stream.of(entries)
        .filter(each -> each.getName().matches("commit.*|raft"))
        .mapToLong(Deployment::bytes)
        .sum();
  }

  /** Uses {@link File}, which tolerates concurrent deletions by a running node. */
  private static long bytes(File file) {
    File[] children = file.listFiles();
    return children == null
        ? file.length()
        : Stream.of(children).mapToLong(Deployment::bytes).sum();
  }

  void growDisks() throws IOException {
    for (Node node : nodes) {
      Files.deleteIfExists(node.root.resolve("ballast"));
    }
    isSmall = false;
  }

  /** Replaces all data with a backup, as docs/guide/backup.md describes. */
  void restore(byte[] backup, Map<String, byte[]> objects) throws Exception {
    for (Node node : nodes) {
      node.wipe();
    }
    growDisks();
    bucket.objects().putAll(objects);
    Node first = nodes.get(0);
    Path file = Files.write(WorkDirectory.newLog("backup"), backup);
    HeraldTool.Result result =
        HeraldTool.result(
            first.wrapper,
            first.credentials(),
            "restore",
            file.toString(),
            "--data-path=" + first.mount.resolve("data"));
    Files.delete(file);
    if (result.exitCode() != 0) {
      throw new Finding(Invariant.I10_ORDERLY, "the restore failed: " + result.output());
    }
    startAll();
  }

  /** The output of all processes that concern the current script. */
  List<String> outputs() {
    return lives.stream().map(ChildProcess::output).toList();
  }

  /** Checks that no node has exited. */
  void checkAlive() {
    nodes.forEach(Node::checkAlive);
  }

  /** Checks the logs of a script that has ended, and forgets them. */
  void checkLogs() {
    for (ChildProcess life : lives) {
      if (!life.traced().isEmpty()) {
        throw new Finding(
            Invariant.I10_ORDERLY, life.log() + " has stack traces: " + life.traced());
      }
    }
    lives.removeIf(life -> !life.isAlive());
  }

  /** The log files that concern the current script. */
  List<Path> logs() {
    return lives.stream().map(ChildProcess::log).toList();
  }

  @Override
  public void close() throws IOException {
    bucket.close();
    for (Node node : nodes) {
      discard(node);
    }
  }
}
