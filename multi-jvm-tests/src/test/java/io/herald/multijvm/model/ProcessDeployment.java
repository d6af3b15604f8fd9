package io.herald.multijvm.model;

import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.LoggedDisruptions;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Limits;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SmallDisk;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/** The node processes under test, with their disks and their archive. */
final class ProcessDeployment extends Deployment<ProcessDeployment.NodeProcess> {
  private static final Duration START_LIMIT = Duration.ofMinutes(2);

  /** A node reserves 16 MiB of such a disk. */
  private static final int DISK_MEBIBYTES = 256;

  /** The commit log or the Raft logs grow to this size on such a disk, and then keep it. */
  private static final long WRITE_AHEAD_BYTES_MAX = 26 << 20;

  /** One node, which keeps its addresses across restarts. */
  final class NodeProcess implements Node {
    final NodeAddresses addresses = NodeAddresses.onLoopback();
    private final Path mount = WorkDirectory.create();
    private final Optional<SmallDisk> disk =
        store.isOnDisk() ? SmallDisk.mount(mount, DISK_MEBIBYTES) : Optional.empty();
    private final Path root = disk.map(SmallDisk::root).orElse(mount);
    private final List<String> wrapper = disk.map(SmallDisk::wrapper).orElse(List.of());
    private volatile ChildProcess process; // null while it is down

    private NodeProcess() throws IOException {}

    HttpProbe http() {
      return new HttpProbe(addresses.http());
    }

    @Override
    public Response send(String method, String path, Map<String, String> headers, byte[] body)
        throws IOException, InterruptedException {
      HttpProbe.Response got =
          method.equals("GET") ? http().get(path) : http().postWith(headers, path, body);
      return new Response(got.status(), got.response().body(), got.header(MESSAGE_ID).orElse(""));
    }

    @Override
    public NsqConnection connect() throws IOException {
      return NsqConnection.open(addresses.tcp());
    }

    @Override
    public boolean isRunning() {
      return process != null;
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
      for (NodeProcess seed : store == Store.EMBEDDED ? List.<NodeProcess>of() : nodes) {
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

    @Override
    public void stop(boolean isKill) {
      ChildProcess running = process;
      process = null;
      if (running != null && isKill) {
        running.kill9();
      } else if (running != null) {
        running.signalTerminate();
        running.awaitEnd(START_LIMIT);
      }
    }

    @Override
    public void suspend(Duration span) throws Exception {
      ChildProcess running = process;
      running.pause();
      Await.pass(span);
      running.resume();
    }
  }

  /** How long an idle node may take for what has no response, such as storing a FIN. */
  private static final Duration LATE = Duration.ofSeconds(3);

  private final LaunchOptions common;
  private volatile Duration late = LATE;

  /** All processes that have run during the current script. */
  private final List<ChildProcess> lives = new CopyOnWriteArrayList<>();

  private volatile boolean isSmall;
  private volatile boolean hasGrown;

  /**
   * Starts the nodes.
   *
   * @param base the options that select the Cassandra store, or else the defaults
   */
  ProcessDeployment(Store store, LaunchOptions base) throws Exception {
    super(store, 1);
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
              .withHerald("--archive-endpoint", bucket.serve());
    } else {
      options =
          options.withHerald("--lease-duration", "5s").withHerald("--rebalance-interval", "1h");
    }
    if (store == Store.ELASTIC) { // repeated failovers would postpone splits and moves
      options = options.with("--replace-after=10s").with("--cluster-failure-after=8s");
    }
    common = options;
    for (int i = 0; i < store.nodes; i++) {
      nodes.add(new NodeProcess());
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
    nodes.add(new NodeProcess());
    hasGrown = true;
  }

  void discard(NodeProcess node) throws IOException {
    nodes.remove(node);
    node.stop(true);
    node.disk.ifPresent(SmallDisk::close);
    WorkDirectory.delete(node.mount);
  }

  /** Groups split only when the first node is added. */
  @Override
  boolean isReusable() {
    return !hasGrown;
  }

  @Override
  long millis() {
    return System.currentTimeMillis();
  }

  @Override
  Limits limits() {
    Limits usual = Limits.DEFAULT;
    return new Limits(
        usual.settle(),
        late,
        usual.recovery(),
        usual.duplicateShare(),
        usual.residentBytes(),
        Duration.ofMillis(TopicHistory.CLOCK_ERROR_MILLIS));
  }

  /** Waits until all replicas are on the running nodes, and none is moving. */
  void awaitSettled() throws Exception {
    for (NodeProcess node : running()) {
      node.admin().awaitSettled(running().stream().map(NodeProcess::clusterAddress).toList());
    }
  }

  List<NodeProcess> others(NodeProcess except) {
    return nodes.stream().filter(each -> each != except).toList();
  }

  @Override
  void startAll() throws Exception {
    for (NodeProcess node : nodes) {
      if (node.process == null) {
        node.start();
      }
    }
    for (NodeProcess node : nodes) {
      if (!Await.isMetWithin(START_LIMIT, node::isServing)) {
        throw new Finding(
            Invariant.I9_RECOVERED, "a node does not become ready: " + node.process.logTail());
      }
    }
  }

  /** Writes a file to each disk; does nothing without user namespaces. */
  @Override
  void shrinkDisks(int freeMebibytes) throws IOException {
    for (NodeProcess node : nodes) {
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

  private static long writeAheadBytes(NodeProcess node) {
    File[] entries = node.root.resolve("data").toFile().listFiles();
    return Stream.of(entries)
        .filter(each -> each.getName().matches("commit.*|raft"))
        .mapToLong(ProcessDeployment::bytes)
        .sum();
  }

  /** Uses {@link File}, which tolerates concurrent deletions by a running node. */
  private static long bytes(File file) {
    File[] children = file.listFiles();
    return children == null
        ? file.length()
        : Stream.of(children).mapToLong(ProcessDeployment::bytes).sum();
  }

  @Override
  void growDisks() throws IOException {
    for (NodeProcess node : nodes) {
      Files.deleteIfExists(node.root.resolve("ballast"));
    }
    isSmall = false;
  }

  @Override
  void restore(byte[] backup) throws Exception {
    for (NodeProcess node : nodes) {
      node.wipe();
    }
    growDisks();
    NodeProcess first = nodes.get(0);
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

  @Override
  void tellDisruptions(History history, long sinceMillis) {
    if (store != Store.EMBEDDED) { // the logs have whole seconds
      LoggedDisruptions.tell(
          lives.stream().map(ChildProcess::output).toList(), history, sinceMillis - 1000);
    }
  }

  @Override
  void checkAlive() {
    late = Collections.max(List.of(late, Await.scaled(LATE)));
    nodes.forEach(NodeProcess::checkAlive);
  }

  @Override
  void checkLogs() {
    for (ChildProcess life : lives) {
      if (!life.traced().isEmpty()) {
        throw new Finding(
            Invariant.I10_ORDERLY, life.log() + " has stack traces: " + life.traced());
      }
    }
    lives.removeIf(life -> !life.isAlive());
  }

  @Override
  List<Path> logs() {
    return lives.stream().map(ChildProcess::log).toList();
  }

  @Override
  public void close() throws IOException {
    bucket.close();
    for (NodeProcess node : nodes) {
      discard(node);
    }
  }
}
