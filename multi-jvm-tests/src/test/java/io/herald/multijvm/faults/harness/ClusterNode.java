package io.herald.multijvm.faults.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.BrokerProcess;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.LaunchOptions;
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
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

/**
 * One node of a cluster over all its lives: the same name, addresses and data. Calls that change
 * its state come from one thread, the others from any.
 */
public final class ClusterNode implements AutoCloseable {
  private static final Duration END_LIMIT = Duration.ofMinutes(1);

  private final int index;
  private final NodeAddresses addresses;
  private final LaunchOptions options;
  private final Optional<FaultProxy> proxy;
  private final Optional<FaultProxy> wayToCassandra;
  private final Optional<PowerDisk> disk;
  private final Optional<OwnClock> clock;
  private volatile BrokerProcess process;
  private volatile boolean isPaused;
  private volatile boolean isLeaving;
  private final List<BrokerProcess> lives = new CopyOnWriteArrayList<>();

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

  /** From 0. */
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

  /** What is between clients and this node. */
  public FaultProxy proxy() {
    return proxy.orElseThrow(() -> new IllegalStateException(this + " has no proxy"));
  }

  /** What is between this node and Cassandra. */
  public FaultProxy wayToCassandra() {
    return wayToCassandra.orElseThrow(() -> new IllegalStateException(this + " has no Cassandra"));
  }

  /** What can fail under it. */
  public PowerDisk disk() {
    return disk.orElseThrow(() -> new IllegalStateException(this + " has a disk that works"));
  }

  /** What it takes for the time. */
  public OwnClock clock() {
    return clock.orElseThrow(() -> new IllegalStateException(this + " has the machine's clock"));
  }

  /** True if it says that it can serve. */
  public boolean isReady() throws InterruptedException {
    try {
      return http().get("/ready").status() == HttpURLConnection.HTTP_OK;
    } catch (IOException notYet) {
      return false;
    }
  }

  /** How many members it sees that are up and reachable, itself among them. */
  public int membersUp() throws InterruptedException {
    return members("up", true);
  }

  /** How many nodes it misses that are members no more. */
  public int lost() throws InterruptedException {
    return members("lost", false);
  }

  private int members(String status, boolean isReachable) throws InterruptedException {
    try {
      int count = 0;
      for (JsonNode member : lookup().get("/cluster").json().path("members")) {
        boolean isMeant = member.path("status").asText().equalsIgnoreCase(status);
        count += isMeant && member.path("reachable").asBoolean() == isReachable ? 1 : 0;
      }
      return count;
    } catch (IOException notYet) {
      return 0;
    }
  }

  /** How many partitions it owns; none if it does not answer. */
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

  /** Asks it to leave, as an operator would, and waits for the end. */
  public void drain() throws Exception {
    isLeaving = true;
    lookup().post("/cluster/drain");
    awaitPeace();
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

  /** SIGKILL. */
  public void kill9() {
    process.kill9();
    isPaused = false;
  }

  /** True if it ends by itself within the limit. */
  public boolean endsWithin(Duration limit) throws Exception {
    return Await.isMetWithin(limit, () -> !process.isAlive());
  }

  /** SIGTERM, and waits for the end; fails unless it ends by itself and in peace. */
  public void stop() {
    terminate();
    awaitPeace();
  }

  /** SIGTERM, without waiting for the end. */
  public void terminate() {
    isLeaving = true;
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

  /** True if its process is there and not paused. */
  public boolean isRunning() {
    BrokerProcess current = process;
    return current != null && current.isAlive() && !isPaused;
  }

  /** True if it runs and has not been told to stop. */
  public boolean isServing() {
    return isRunning() && !isLeaving;
  }

  /** Resident memory in bytes; 0 if it does not run. */
  public long residentBytes() {
    return isRunning() ? new ProcessUsage(process.pid()).residentBytes() : 0;
  }

  /** What stack traces in the log of its present life begin with, and lack of memory. */
  public List<String> loggedFailures() {
    if (process == null) {
      return List.of();
    }
    List<String> failures = new ArrayList<>(process.logged("OutOfMemoryError"));
    failures.addAll(process.traced());
    return failures;
  }

  String logOfAllLives() {
    return lives.stream().map(BrokerProcess::log).collect(Collectors.joining("\n"));
  }

  /** The end of the log of its present life. */
  public String logTail() {
    return process == null ? this + " was never started" : process.logTail();
  }

  @Override
  public void close() throws IOException {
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
