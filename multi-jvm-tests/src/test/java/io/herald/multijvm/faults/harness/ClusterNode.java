package io.herald.multijvm.faults.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.ProcessUsage;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

/**
 * A cluster node that keeps its name, addresses and data across restarts. One thread changes its
 * state; any thread may query it.
 */
public final class ClusterNode implements AutoCloseable {
  private static final Duration END_LIMIT = Duration.ofMinutes(1);

  private final int index;
  private final NodeAddresses addresses;
  private volatile LaunchOptions options;
  private final Optional<FaultProxy> proxy;
  private final Optional<FaultProxy> wayToCassandra;
  private final Optional<PowerDisk> disk;
  private final Optional<OwnClock> clock;
  private volatile BrokerProcess process;
  private volatile boolean isPaused;
  private volatile boolean isLeaving;
  private final List<BrokerProcess> lives = new CopyOnWriteArrayList<>();
  private final Set<BrokerProcess> stoppedByTest = ConcurrentHashMap.newKeySet();

  ClusterNode(
      int index,
      NodeAddresses addresses,
      LaunchOptions options,
      Optional<FaultProxy> proxy,
      Optional<FaultProxy> wayToCassandra,
      Optional<PowerDisk> disk,
      Optional<OwnClock> clock) {
    this.index = index;
    this.addresses = addresses;
    this.options = options;
    this.proxy = proxy;
    this.wayToCassandra = wayToCassandra;
    this.disk = disk;
    this.clock = clock;
  }

  /** The zero-based index. */
  public int index() {
    return index;
  }

  /** Where clients connect: the proxy if there is one. */
  public InetSocketAddress tcp() {
    return proxy.map(FaultProxy::address).orElse(addresses.tcp());
  }

  /** Where the other nodes reach it. */
  public int clusterPort() {
    return addresses.cluster().getPort();
  }

  NodeAddresses addresses() {
    return addresses;
  }

  /** Its name in operator commands. */
  public String clusterAddress() {
    return NodeAddresses.text(addresses.cluster());
  }

  public static List<String> clusterAddresses(List<ClusterNode> nodes) {
    return nodes.stream().map(ClusterNode::clusterAddress).toList();
  }

  /** The flag that directs a command to the first of these nodes that is reachable. */
  public static String serverFlag(List<ClusterNode> nodes) {
    return nodes.stream()
        .map(node -> NodeAddresses.text(node.addresses.http()))
        .collect(Collectors.joining(",", "--server=", ""));
  }

  public ClusterProbe admin() {
    return new ClusterProbe(http(), lookup());
  }

  /** Its current process. */
  public BrokerProcess process() {
    return process;
  }

  public HttpProbe http() {
    return new HttpProbe(addresses.http());
  }

  public HttpProbe lookup() {
    return new HttpProbe(addresses.lookupHttp());
  }

  public HttpProbe console() {
    return new HttpProbe(process.console());
  }

  /** The proxy between clients and this node. */
  public FaultProxy proxy() {
    return proxy.orElseThrow(() -> new IllegalStateException(this + " has no proxy"));
  }

  /** The proxy between this node and Cassandra. */
  public FaultProxy wayToCassandra() {
    return wayToCassandra.orElseThrow(() -> new IllegalStateException(this + " has no Cassandra"));
  }

  /** Its fault-injecting disk. */
  public PowerDisk disk() {
    return disk.orElseThrow(() -> new IllegalStateException(this + " has a disk that works"));
  }

  /** Its adjustable clock. */
  public OwnClock clock() {
    return clock.orElseThrow(() -> new IllegalStateException(this + " has the machine's clock"));
  }

  /** True if it reports that it is ready. */
  public boolean isReady() throws InterruptedException {
    try {
      return http().get("/ready").status() == HttpURLConnection.HTTP_OK
          && http().get("/ping").status() == HttpURLConnection.HTTP_OK;
    } catch (IOException notYet) {
      return false;
    }
  }

  /** The values of all series of a metric. */
  public List<Double> metric(String name) throws IOException, InterruptedException {
    return http()
        .get("/metrics")
        .text()
        .lines()
        .filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{"))
        .map(line -> Double.valueOf(line.substring(line.lastIndexOf(' ') + 1)))
        .toList();
  }

  /** The number of members that it sees as up and reachable, including itself. */
  public int membersUp() throws InterruptedException {
    try {
      int count = 0;
      for (JsonNode member : lookup().get("/cluster").json().path("members")) {
        boolean isUp = member.path("status").asText().equalsIgnoreCase("up");
        count += isUp && member.path("reachable").asBoolean() ? 1 : 0;
      }
      return count;
    } catch (IOException notYet) {
      return 0;
    }
  }

  /** The number of partitions that it leads; 0 if it does not respond. */
  public int partitions() throws InterruptedException {
    String own = NodeAddresses.text(addresses.tcp());
    try {
      for (JsonNode member : lookup().get("/cluster").json().path("members")) {
        if (member.path("tcp_address").asText().equals(own)) {
          return member.path("partitions").asInt();
        }
      }
    } catch (IOException hasEnded) {
      return 0;
    }
    return 0;
  }

  /** Drains the node as an operator would, and waits for it to exit. */
  public void drain() throws Exception {
    isLeaving = true;
    stoppedByTest.add(process);
    if (lookup().post("/cluster/drain").status() == 409) { // earlier releases reject the parameter
      lookup().post("/cluster/drain?confirm=true");
    }
    awaitPeace();
  }

  /** Sets the command that runs Herald from its next start on; empty for this build. */
  public void install(List<String> herald) {
    options = options.withCommand(herald);
  }

  /** Adds flags, from the next start on. */
  public ClusterNode with(String... flags) {
    for (String flag : flags) {
      options = options.with(flag);
    }
    return this;
  }

  /** Starts it, and returns when it is ready. */
  public void start() throws Exception {
    process = BrokerProcess.start(options);
    isLeaving = false;
    lives.add(process);
  }

  /** How often it was started. */
  public int starts() {
    return lives.size();
  }

  /** The log tails of its processes that exited or started again without being told to. */
  public List<String> ownRestarts() {
    return lives.stream()
        .filter(
            life ->
                (!life.isAlive() && !stoppedByTest.contains(life))
                    || life.log().lines().filter(line -> line.startsWith("READY")).count() > 1)
        .map(BrokerProcess::logTail)
        .toList();
  }

  /** SIGKILL. */
  public void kill9() {
    if (process.isAlive()) {
      stoppedByTest.add(process);
    }
    process.kill9();
    isPaused = false;
  }

  /** SIGKILL for a node that had the right to exit by itself. */
  public void killAfterDiskFault() {
    stoppedByTest.add(process);
    kill9();
  }

  /** True if it exits within the limit. */
  public boolean endsWithin(Duration limit) throws Exception {
    return Await.isMetWithin(limit, () -> !process.isAlive());
  }

  /** Sends SIGTERM and waits; fails unless the node exits cleanly. */
  public void stop() {
    terminate();
    awaitPeace();
  }

  /** Sends SIGTERM without waiting. */
  public void terminate() {
    isLeaving = true;
    stoppedByTest.add(process);
    process.signalTerminate();
  }

  /** Where it keeps its data. */
  public Path dataPath() {
    return options.dataPath();
  }

  private void awaitPeace() {
    int status = process.awaitEnd(END_LIMIT);
    if (status != 0) {
      throw new AssertionError(this + " ended with " + status + ":\n" + process.logTail());
    }
  }

  /** SIGSTOP. */
  public void pause() throws Exception {
    isPaused = true;
    process.pause();
  }

  /** SIGCONT. */
  public void resume() throws Exception {
    process.resume();
    isPaused = false;
  }

  /** True if its process is alive and not paused. */
  public boolean isRunning() {
    BrokerProcess current = process;
    return current != null && current.isAlive() && !isPaused;
  }

  /** True if it is running and not shutting down. */
  public boolean isServing() {
    return isRunning() && !isLeaving;
  }

  /** Resident memory in bytes; 0 if it does not run. */
  public long residentBytes() {
    return isRunning() ? new ProcessUsage(process.pid()).residentBytes() : 0;
  }

  /**
   * The first lines of the stack traces and the out-of-memory errors logged since its last start.
   */
  public List<String> loggedFailures() {
    if (process == null) {
      return List.of();
    }
    List<String> failures = new ArrayList<>(process.logged("OutOfMemoryError"));
    failures.addAll(process.traced());
    return failures;
  }

  public String logOfAllLives() {
    return lives.stream().map(BrokerProcess::log).collect(Collectors.joining("\n"));
  }

  /** The tail of its log since its last start. */
  public String logTail() {
    return process == null ? this + " was never started" : process.logTail();
  }

  @Override
  public void close() throws IOException {
    if (disk.isPresent()) {
      disk.get().order("resume"); // a process cannot exit while one of its operations hangs
    }
    if (process != null) {
      process.close();
    }
    for (Optional<FaultProxy> each : List.of(proxy, wayToCassandra)) {
      if (each.isPresent()) {
        each.get().close();
      }
    }
    if (disk.isPresent()) {
      disk.get().close();
    }
    if (clock.isPresent()) {
      clock.get().close();
    }
  }

  @Override
  public String toString() {
    return "node" + index;
  }
}
