package io.herald.multijvm.faults.harness;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;

/**
 * A network namespace for each node, connected by a bridge in a separate namespace. Blackhole
 * routes and nftables rules isolate nodes from each other, while clients in the test's own
 * namespace still reach all of them.
 *
 * <pre>
 *   node0 ── veth ──┐
 *   node1 ── veth ──┼── bridge ── veth ── tests (10.213.N.1)
 *   node2 ── veth ──┘
 * </pre>
 */
public final class Namespaces implements AutoCloseable {
  private static final int NETWORKS = 250;
  private static final int FIRST_NODE = 10;
  private static final int TCP_PORT = 4150;
  private static final int CLUSTER_PORT = 25_520;

  private static final int SMALL_PACKET_BYTES = 1400;
  private static final Duration PROCESS_LIMIT = Duration.ofMinutes(1);
  private static final String ACCEPT_ASYMMETRIC_ROUTES =
      "echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter";
  private static final String FILTER =
      "add table ip faults; add chain ip faults in { type filter hook input priority 0; }";
  private static final AtomicInteger CREATED = new AtomicInteger();

  private final int number = CREATED.incrementAndGet(); // clusters may be tested in parallel
  private final String run = "hf" + ProcessHandle.current().pid() + "-" + number;
  private final String bridge = run + "b";
  private final String network =
      "10.213." + (ProcessHandle.current().pid() + number) % NETWORKS + ".";
  private final int nodeCount;
  private final List<ChildProcess> delayLines = new ArrayList<>();

  private Namespaces(int nodeCount) {
    this.nodeCount = nodeCount;
  }

  /** True if this process may create namespaces with firewalls, which requires root and nft. */
  public static boolean arePossible() {
    String probe = "hfprobe" + ProcessHandle.current().pid();
    boolean hasFirewall = ip("netns", "add", probe) == 0 && ip(nft(probe, FILTER)) == 0;
    return ip("netns", "del", probe) == 0 && hasFirewall;
  }

  /** Creates the namespaces for this many nodes. */
  public static Namespaces create(int nodeCount) throws IOException {
    Namespaces namespaces = new Namespaces(nodeCount);
    try {
      namespaces.make();
      return namespaces;
    } catch (IOException | AssertionError e) {
      namespaces.close();
      throw e;
    }
  }

  private void make() throws IOException {
    must("netns", "add", bridge);
    must("-n", bridge, "link", "add", "br0", "type", "bridge");
    must("-n", bridge, "link", "set", "br0", "up");
    must("link", "add", run + "r", "type", "veth", "peer", "name", "root", "netns", bridge);
    plug("root");
    must("addr", "add", network + "1/24", "dev", run + "r");
    must("link", "set", run + "r", "up");
    for (int i = 0; i < nodeCount; i++) {
      String name = name(i);
      must("netns", "add", name);
      must(
          "-n", name, "link", "add", "eth0", "type", "veth", "peer", "name", "n" + i, "netns",
          bridge);
      plug("n" + i);
      must("-n", name, "link", "set", "lo", "up");
      must("-n", name, "addr", "add", host(i) + "/24", "dev", "eth0");
      must("-n", name, "link", "set", "eth0", "up");
      must(nft(name, FILTER));
    }
  }

  private void plug(String port) throws IOException {
    must("-n", bridge, "link", "set", port, "master", "br0");
    must("-n", bridge, "link", "set", port, "up");
  }

  private String name(int node) {
    return run + "n" + node;
  }

  /** The IP address of a node. */
  public String host(int node) {
    return network + (FIRST_NODE + node);
  }

  /** The address of the tests as nodes see it, with any port. */
  InetSocketAddress outside() {
    return new InetSocketAddress(network + "1", 0);
  }

  NodeAddresses addresses(int node) {
    String host = host(node);
    return new NodeAddresses(
        new InetSocketAddress(host, TCP_PORT),
        new InetSocketAddress(host, TCP_PORT + 1),
        new InetSocketAddress(host, TCP_PORT + 10),
        new InetSocketAddress(host, TCP_PORT + 11),
        new InetSocketAddress(host, CLUSTER_PORT));
  }

  /** The command prefix that runs a program in this node's namespace. */
  public List<String> wrapper(int node) {
    return List.of("ip", "netns", "exec", name(node));
  }

  /** Drops all traffic from one node to another, but not in the opposite direction. */
  public void block(int from, int to) throws IOException {
    must("-n", name(from), "route", "add", "blackhole", host(to) + "/32");
  }

  /** Silently drops a percentage of the packets from one node to another. */
  public void drop(int from, int to, int percent) throws IOException {
    filter(to, sample(from, percent) + " drop");
  }

  /** Responds to a percentage of the packets from one node to another with a TCP reset. */
  public void reset(int from, int to, int percent) throws IOException {
    filter(to, sample(from, percent) + " reject with tcp reset");
  }

  /** Silently drops the large packets from one node to another, like a link with a smaller MTU. */
  public void dropLarge(int from, int to) throws IOException {
    filter(to, sample(from, 100) + " meta length > " + SMALL_PACKET_BYTES + " drop");
  }

  /** Delays the packets from one node to the others; see {@code delayline.cc}. Once per node. */
  public void delay(int from, Duration delay) throws Exception {
    List<String> command = new ArrayList<>(wrapper(from));
    command.addAll(List.of(CppProgram.of("delayline", "").toString(), "" + delay.toMillis()));
    ChildProcess line = ChildProcess.start(command, WorkDirectory.newLog("delayline"));
    delayLines.add(line);
    var unused = line.awaitLine(Pattern.compile("ready"), PROCESS_LIMIT);
    String name = name(from);
    must("netns", "exec", name, "sh", "-c", ACCEPT_ASYMMETRIC_ROUTES);
    must("-n", name, "link", "set", "delayed", "txqueuelen", "10000", "up");
    for (int to = 0; to < nodeCount; to++) {
      if (to != from) {
        must("-n", name, "route", "add", host(to), "dev", "delayed", "src", host(from));
      }
    }
  }

  private void endDelays() {
    delayLines.forEach(ChildProcess::kill9);
    delayLines.clear();
  }

  private String sample(int from, int percent) {
    String all = "ip saddr " + host(from) + " ip protocol tcp";
    return percent == 100 ? all : all + " numgen random mod 100 < " + percent;
  }

  /**
   * Silently drops all packets to a node's port.
   *
   * @param isOutgoingToo whether the node also cannot use this port of other nodes
   */
  public void blockPort(int node, int port, boolean isOutgoingToo) throws IOException {
    filter(node, "tcp dport " + port + " drop");
    if (isOutgoingToo) {
      filter(node, "tcp sport " + port + " drop");
    }
  }

  private void filter(int node, String rule) throws IOException {
    must(nft(name(node), "add rule ip faults in " + rule));
  }

  private static String[] nft(String namespace, String commands) {
    return new String[] {"netns", "exec", namespace, "nft", commands};
  }

  /** Restores full connectivity. */
  public void heal() throws IOException {
    endDelays();
    for (int i = 0; i < nodeCount; i++) {
      ip("-n", name(i), "route", "flush", "type", "blackhole");
      must(nft(name(i), "flush chain ip faults in"));
    }
  }

  @Override
  public void close() {
    endDelays();
    for (int i = 0; i < nodeCount; i++) {
      ip("netns", "del", name(i));
    }
    ip("netns", "del", bridge);
  }

  private static void must(String... arguments) throws IOException {
    int status = ip(arguments);
    if (status != 0) {
      throw new IOException("ip " + Arrays.toString(arguments) + " ended with " + status);
    }
  }

  private static int ip(String... arguments) {
    List<String> command = new ArrayList<>(List.of("ip"));
    command.addAll(List.of(arguments));
    try {
      return new ProcessBuilder(command)
          .redirectErrorStream(true)
          .redirectOutput(ProcessBuilder.Redirect.DISCARD)
          .start()
          .waitFor();
    } catch (IOException absent) {
      return -1;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }
}
