package io.herald.multijvm.faults.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.BrokerProcess;
import io.herald.multijvm.ChildProcess;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.LaunchOptions;
import io.herald.testkit.FreePort;
import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A node of a {@link ChangingCluster}. Unlike a {@link ClusterNode}, it can be stopped before it is
 * ready, and the other nodes reach it through proxies, so that replication can be throttled.
 */
public final class ReplicaNode {
  private static final Duration EXIT_LIMIT = Duration.ofMinutes(1);

  private final String name;
  private final NodeAddresses addresses = NodeAddresses.onLoopback();
  private final InetSocketAddress bound = FreePort.pairOnLoopback();
  private final List<FaultProxy> proxies = new ArrayList<>();
  private final List<ChildProcess> processes = new ArrayList<>();
  private final LaunchOptions standalone;
  private LaunchOptions options;
  private boolean isSignalled;

  ReplicaNode(String name, LaunchOptions common) {
    this.name = name;
    this.standalone = addresses.in(common);
  }

  /** Sets the command line for all later starts. */
  public void configure(List<ReplicaNode> seeds) {
    options =
        standalone
            .withHerald("--store", "replicated")
            .withHerald("--cluster-bind-address", NodeAddresses.text(bound));
    for (ReplicaNode seed : seeds) {
      options = options.withHerald("--cluster-seed", seed.clusterAddress());
    }
  }

  /** The command line of the same node with the embedded store. */
  public LaunchOptions standalone() {
    return standalone;
  }

  /**
   * Returns immediately. The proxies exist only while the node runs, so connections to a stopped
   * node are refused.
   */
  void start(ProxyRules rules) throws Exception {
    closeProxies();
    for (int port = 0; port < 2; port++) { // Akka Cluster and Raft
      proxies.add(new FaultProxy(plus(addresses.cluster(), port), plus(bound, port)));
    }
    throttle(rules);
    isSignalled = false;
    processes.add(BrokerProcess.spawn(options));
  }

  private static InetSocketAddress plus(InetSocketAddress address, int ports) {
    return new InetSocketAddress(address.getAddress(), address.getPort() + ports);
  }

  void throttle(ProxyRules rules) {
    proxies.forEach(proxy -> proxy.rules(rules));
  }

  private void closeProxies() throws IOException {
    for (FaultProxy proxy : proxies) {
      proxy.close();
    }
    proxies.clear();
  }

  private ChildProcess process() {
    return processes.get(processes.size() - 1);
  }

  /** Whether it has a process, ready or not. */
  public boolean isAlive() {
    return !processes.isEmpty() && process().isAlive();
  }

  /** Sends SIGKILL or SIGTERM and returns immediately. */
  public void signal(boolean isKill) {
    isSignalled = true;
    if (isAlive()) {
      ProcessHandle.of(process().pid())
          .ifPresent(isKill ? ProcessHandle::destroyForcibly : ProcessHandle::destroy);
    }
  }

  /** Whether it has been signaled since its last start. */
  public boolean isSignalled() {
    return isSignalled;
  }

  /** Waits until the process has exited, and returns its exit code. */
  public int awaitExit() throws IOException {
    int code = processes.isEmpty() ? 0 : process().awaitEnd(EXIT_LIMIT);
    closeProxies();
    return code;
  }

  /** The address used as a seed by other nodes and as an argument in operator commands. */
  public String clusterAddress() {
    return NodeAddresses.text(addresses.cluster());
  }

  public InetSocketAddress tcp() {
    return addresses.tcp();
  }

  /** The option that makes a {@code herald} command use this node's HTTP API. */
  public String httpOption() {
    return "--server=" + NodeAddresses.text(addresses.http());
  }

  public HttpProbe http() {
    return new HttpProbe(addresses.http());
  }

  public HttpProbe lookup() {
    return new HttpProbe(addresses.lookupHttp());
  }

  /** Whether {@code /ready} returns 200. */
  public boolean isReady() throws InterruptedException {
    try {
      return http().get("/ready").status() == 200;
    } catch (IOException closed) {
      return false;
    }
  }

  /**
   * Empty if it is a ready member of exactly these nodes with all replicas in sync; otherwise, the
   * reason.
   */
  Optional<String> problem(List<ReplicaNode> members) throws InterruptedException {
    try {
      HttpProbe.Response ready = http().get("/ready");
      if (ready.status() != 200) {
        return Optional.of(name + " is not ready: " + ready.text());
      }
      JsonNode listed = lookup().get("/cluster").json().path("members");
      List<String> up = new ArrayList<>();
      for (JsonNode member : listed) {
        if (member.path("status").asText().equals("up") && member.path("reachable").asBoolean()) {
          up.add(member.path("address").asText());
        }
      }
      boolean isComplete =
          listed.size() == members.size()
              && members.stream().map(ReplicaNode::clusterAddress).allMatch(up::contains)
              && http().get("/metrics").text().contains("\nherald_in_sync_replicas 3");
      return isComplete ? Optional.empty() : Optional.of(name + " lists " + listed);
    } catch (IOException closed) {
      return Optional.of(name + " does not answer: " + closed);
    }
  }

  public Path dataPath() {
    return standalone.dataPath();
  }

  /** The size of its messages and cursors, without the Raft logs. */
  public long storedBytes() {
    return bytes(dataPath().resolve("journal").toFile());
  }

  /** The size of its largest Raft log. */
  public long largestRaftLogBytes() {
    return groups().stream().mapToLong(ReplicaNode::bytes).max().orElse(0);
  }

  /** The number of Raft groups of which it has a replica, complete or not. */
  public int replicas() {
    return groups().size();
  }

  private List<File> groups() {
    return list(dataPath().resolve("raft").toFile()).filter(File::isDirectory).toList();
  }

  /** The names of the message logs on its disk. */
  List<String> segments() {
    return list(dataPath().resolve("journal").toFile())
        .map(File::getName)
        .filter(log -> log.startsWith("segment"))
        .toList();
  }

  /**
   * The size of a file or directory. Uses {@link File}, which tolerates concurrent deletions by a
   * running node.
   */
  public static long bytes(File file) {
    return file.isDirectory() ? list(file).mapToLong(ReplicaNode::bytes).sum() : file.length();
  }

  private static Stream<File> list(File directory) {
    return Stream.ofNullable(directory.listFiles()).flatMap(Stream::of);
  }

  /** The tail of its latest log and the paths of the earlier ones. */
  String logs() {
    List<Path> files = processes.stream().map(ChildProcess::log).toList();
    String tail = processes.isEmpty() ? "" : process().logTail();
    return "%s (%s) logged to %s%n%s".formatted(name, clusterAddress(), files, tail);
  }

  @Override
  public String toString() {
    return name;
  }
}
