package io.herald.multijvm.faults.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.CassandraProcess;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;

/** A set of nodes, each of which keeps its name, addresses and data across restarts. */
public final class TestCluster implements AutoCloseable {
  private static final Duration UP_LIMIT = Duration.ofMinutes(10);
  private static final Duration COMPARISON_LIMIT = Duration.ofMinutes(2);
  private static final int HEAP_MEBIBYTES = 256;

  /** Raises the node timeouts that a busy machine could hit; the harness enforces separate ones. */
  private static final List<String> LONG_TIMEOUTS =
      List.of("--cluster-join-timeout=10m", "--drain-timeout=30s");

  /** A transient startup failure that is caused by a stalled machine. */
  private static final Pattern PASSING = Pattern.compile("cannot enqueue after timer shutdown");

  private final ClusterShape shape;
  private final Path directory;
  private final List<ClusterNode> nodes = new CopyOnWriteArrayList<>();
  private final List<ClusterNode> created = new CopyOnWriteArrayList<>();
  private final Optional<CassandraProcess> cassandra;
  private final boolean ownsCassandra;
  private final String keyspace = SharedCassandra.newKeyspace();
  private final Optional<Namespaces> network;

  private TestCluster(ClusterShape shape, Optional<CassandraProcess> shared) throws Exception {
    this.shape = shape;
    this.directory = WorkDirectory.create();
    this.ownsCassandra = shape.hasCassandra() && shared.isEmpty();
    this.cassandra = ownsCassandra ? Optional.of(CassandraProcess.start()) : shared;
    this.network =
        shape.isInNamespaces()
            ? Optional.of(Namespaces.create(shape.nodeCount()))
            : Optional.empty();
  }

  /** Starts the nodes, with a dedicated Cassandra if needed, and waits until all are ready. */
  public static TestCluster start(ClusterShape shape) throws Exception {
    return start(shape, List.of());
  }

  /** Starts the nodes with another build; see {@link ClusterNode#install}. */
  public static TestCluster start(ClusterShape shape, List<String> herald) throws Exception {
    return start(shape, Optional.empty(), herald);
  }

  /** Starts the nodes in a new keyspace of a shared Cassandra, which must not be disrupted. */
  public static TestCluster start(ClusterShape shape, SharedCassandra shared) throws Exception {
    return start(shape, Optional.of(shared.process()), List.of());
  }

  /** Creates the nodes, so that their data directories can be filled before {@link #recover}. */
  public static TestCluster stopped(ClusterShape shape) throws Exception {
    TestCluster cluster = new TestCluster(shape, Optional.empty());
    cluster.addSeeds(List.of());
    return cluster;
  }

  private static TestCluster start(
      ClusterShape shape, Optional<CassandraProcess> shared, List<String> herald) throws Exception {
    TestCluster cluster = new TestCluster(shape, shared);
    try {
      cluster.addSeeds(herald);
      cluster.applySchema();
      cluster.recover();
      return cluster;
    } catch (Exception | AssertionError failure) {
      cluster.close();
      throw failure;
    }
  }

  private void addSeeds(List<String> herald) throws Exception {
    List<NodeAddresses> addresses = new ArrayList<>();
    for (int i = 0; i < shape.nodeCount(); i++) {
      addresses.add(addresses(i));
    }
    for (NodeAddresses each : addresses) {
      add(each, addresses).install(herald);
    }
  }

  private NodeAddresses addresses(int index) throws IOException {
    return network.isPresent() ? network.get().addresses(index) : NodeAddresses.onLoopback();
  }

  /** Adds a node that has one other node as its only seed, and does not start it. */
  public ClusterNode add(ClusterNode seed) throws Exception {
    return add(addresses(created.size()), List.of(seed.addresses()));
  }

  private ClusterNode add(NodeAddresses addresses, List<NodeAddresses> seeds) throws Exception {
    ClusterNode node = node(created.size(), addresses, seeds);
    created.add(node);
    nodes.add(node);
    return node;
  }

  /** Kills a node, which {@link #recover} then no longer restarts. Its data remains. */
  public void discard(ClusterNode node) {
    node.kill9();
    nodes.remove(node);
  }

  /** Removes a node as an operator would, and then shuts it down if it is running. */
  public void remove(ClusterNode node) throws Exception {
    others(node).get(0).admin().remove(node.clusterAddress());
    if (node.isRunning()) {
      node.stop();
    }
    discard(node);
  }

  /** Waits until all replicas are on the running nodes, and none is moving. */
  public void awaitSettled() throws Exception {
    for (ClusterNode node : running()) {
      node.admin().awaitSettled(ClusterNode.clusterAddresses(running()));
    }
  }

  /** All nodes, including discarded ones. */
  public List<ClusterNode> created() {
    return List.copyOf(created);
  }

  /** Whether nodes have been added or discarded, so that it no longer matches its shape. */
  public boolean hasChanged() {
    return created.size() != shape.nodeCount() || nodes.size() != shape.nodeCount();
  }

  private ClusterNode node(int index, NodeAddresses addresses, List<NodeAddresses> seeds)
      throws Exception {
    Optional<PowerDisk> disk =
        shape.isOnPowerDisk()
            ? Optional.of(
                PowerDisk.mount(shape.isShared() ? PowerDisk.LARGE_BYTES : PowerDisk.SMALL_BYTES))
            : Optional.empty();
    Optional<OwnClock> clock =
        shape.hasOwnClocks() ? Optional.of(OwnClock.create()) : Optional.empty();
    LaunchOptions options =
        addresses.in(
            LaunchOptions.defaults()
                .withMaxHeapMebibytes(HEAP_MEBIBYTES)
                .withDataPath(dataPath(index, disk)));
    Optional<FaultProxy> proxy = Optional.empty();
    if (shape.isProxied()) {
      proxy = Optional.of(new FaultProxy(addresses.tcp()));
      String port = Integer.toString(proxy.get().address().getPort());
      options = options.with("--broadcast-tcp-port", port);
    }
    for (NodeAddresses seed : shape.isJoined() ? seeds : List.<NodeAddresses>of()) {
      options = options.withHerald("--cluster-seed", NodeAddresses.text(seed.cluster()));
    }
    for (String flag : shape.hasCassandra() ? LONG_TIMEOUTS : List.<String>of()) {
      options = options.with(flag);
    }
    for (String flag : shape.flags()) {
      options = options.with(flag);
    }
    if (network.isPresent()) {
      options = options.withWrapper(network.get().wrapper(index));
    }
    if (clock.isPresent()) {
      options = options.withWrapper(clock.get().wrapper());
    }
    Optional<FaultProxy> wayToCassandra = Optional.empty();
    if (cassandra.isPresent()) {
      InetAddress loopback = InetAddress.getLoopbackAddress();
      InetSocketAddress own =
          network.map(Namespaces::outside).orElse(new InetSocketAddress(loopback, 0));
      InetSocketAddress target = new InetSocketAddress(loopback, cassandra.get().port());
      wayToCassandra = Optional.of(new FaultProxy(own, target));
      options =
          options
              .withHerald("--store", "cassandra")
              .withHerald("--cassandra", NodeAddresses.text(wayToCassandra.get().address()))
              .withHerald("--cassandra-keyspace", keyspace);
    }
    return new ClusterNode(index, addresses, options, proxy, wayToCassandra, disk, clock);
  }

  /** Neither the path nor all of its parents exist yet. */
  private Path dataPath(int index, Optional<PowerDisk> disk) {
    return disk.map(root -> root.path().resolve("srv").resolve("herald"))
        .orElse(directory)
        .resolve("node" + index);
  }

  private void applySchema() throws Exception {
    if (cassandra.isPresent()) {
      SharedCassandra.applySchema(cassandra.get(), keyspace);
    }
  }

  public ClusterShape shape() {
    return shape;
  }

  public List<ClusterNode> nodes() {
    return List.copyOf(nodes);
  }

  /** The nodes that are running and not paused. */
  public List<ClusterNode> running() {
    return nodes.stream().filter(ClusterNode::isRunning).toList();
  }

  /** All nodes except one. */
  public List<ClusterNode> others(ClusterNode except) {
    return nodes.stream().filter(node -> !node.equals(except)).toList();
  }

  /** A random node. */
  public ClusterNode any(Random random) {
    return nodes.get(random.nextInt(nodes.size()));
  }

  /** A random node that leads partitions, or any running node if none does. */
  public ClusterNode anyLeader(Random random) throws InterruptedException {
    List<ClusterNode> leaders = new ArrayList<>();
    for (ClusterNode node : running()) {
      if (node.partitions() > 0) {
        leaders.add(node);
      }
    }
    List<ClusterNode> choice = leaders.isEmpty() ? running() : leaders;
    return choice.get(random.nextInt(choice.size()));
  }

  /** Sends SIGKILL to all live nodes. */
  public void killAll() {
    nodes.stream().filter(ClusterNode::isRunning).forEach(ClusterNode::kill9);
  }

  /**
   * Starts all stopped nodes, as a supervisor would. They start in parallel, because the first seed
   * waits for the others before it forms a cluster.
   */
  public void startMissing() throws Exception {
    startMissing(nodes);
  }

  /** The same for some of the nodes. Returns when they are ready. */
  public void startMissing(List<ClusterNode> some) throws Exception {
    List<Callable<Void>> starts = new ArrayList<>();
    for (ClusterNode node : some) {
      if (!node.isRunning()) {
        starts.add(
            () -> {
              node.start();
              return null;
            });
      }
    }
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      for (Future<Void> started : threads.invokeAll(starts)) {
        started.get();
      }
    } finally {
      threads.shutdown();
    }
  }

  /** The cluster's Cassandra. Do not disrupt it if it is shared. */
  public CassandraProcess cassandra() {
    return cassandra.orElseThrow(() -> new IllegalStateException(shape + " has no Cassandra"));
  }

  /** The cluster's keyspace. */
  public String keyspace() {
    return keyspace;
  }

  /** The network, for partitioning the nodes. */
  public Namespaces network() {
    return network.orElseThrow(() -> new IllegalStateException(shape + " has no network"));
  }

  /** Waits until each running node is ready and lists exactly the running nodes. */
  public void awaitUp() throws Exception {
    Await.until(this::state, UP_LIMIT, this::isUp);
  }

  /**
   * The differences between replicas. A log damaged by a disk fault may only be detected now, and
   * is repaired immediately.
   */
  public Set<String> replicaDifferences() throws Exception {
    Set<String> differences = compareCopies();
    return differences.stream().anyMatch(each -> each.contains("is damaged; copying it"))
        ? compareCopies()
        : differences;
  }

  private Set<String> compareCopies() throws Exception {
    Set<String> differences = new LinkedHashSet<>();
    for (ClusterNode node : shape.isReplicated() ? nodes : List.<ClusterNode>of()) {
      JsonNode report =
          Await.until(
              node + " has compared its replicas with those of all other nodes",
              COMPARISON_LIMIT,
              () -> compareCopies(node),
              this::coversAllNodes);
      for (JsonNode each : report.path("differences")) {
        differences.add(each.toString());
      }
    }
    return differences;
  }

  private static JsonNode compareCopies(ClusterNode node) throws Exception {
    node.http().get("/verify/replicas?start=true");
    Await.until(
        node::logTail,
        UP_LIMIT,
        () -> node.http().get("/verify/replicas").json().path("complete").asBoolean());
    return node.http().get("/verify/replicas").json();
  }

  /** A comparison finds no differences on a node that it cannot reach. */
  private boolean coversAllNodes(JsonNode report) {
    String unreachable = report.required("unreachable").toString();
    return nodes.stream().noneMatch(node -> unreachable.contains(node.clusterAddress()));
  }

  /** Restarts exited nodes, as a supervisor would, until all nodes are up and have joined. */
  public void recover() throws Exception {
    Await.until(
        this::state,
        UP_LIMIT,
        () -> {
          try {
            startMissing();
            return isUp() && running().size() == nodes.size();
          } catch (ExecutionException failedStart) {
            if (PASSING.matcher(String.valueOf(failedStart.getMessage())).find()) {
              return false; // a supervisor starts it again
            }
            throw failedStart;
          }
        });
  }

  private boolean isUp() throws InterruptedException {
    List<ClusterNode> running = running();
    if (running.isEmpty()) {
      return false;
    }
    int members = shape.isJoined() ? running.size() : 1;
    for (ClusterNode node : running) {
      if (!node.isReady() || node.membersUp() != members) {
        return false;
      }
    }
    return true;
  }

  private String state() {
    StringBuilder text = new StringBuilder("all that run are ready and know each other");
    nodes.forEach(node -> text.append("\n\n").append(node.logTail()));
    return text.toString();
  }

  /**
   * The addresses that a topic's consumers must connect to, according to lookup. In a cluster, any
   * running node lists all producers. Unclustered nodes are queried one by one, as stock consumers
   * do with several nsqlookupd instances.
   */
  public Set<InetSocketAddress> producers(String topic, Random random) throws InterruptedException {
    List<ClusterNode> known = running();
    List<ClusterNode> asked =
        shape.isJoined() && !known.isEmpty()
            ? List.of(known.get(random.nextInt(known.size())))
            : known;
    Set<InetSocketAddress> producers = new LinkedHashSet<>();
    for (ClusterNode node : asked) {
      try {
        JsonNode answer = node.lookup().get("/lookup?topic=" + topic).json();
        for (JsonNode producer : answer.path("producers")) {
          producers.add(
              new InetSocketAddress(
                  producer.get("broadcast_address").asText(), producer.get("tcp_port").asInt()));
        }
      } catch (IOException e) {
        // The node has just stopped; query another one.
      }
    }
    return producers;
  }

  /** How often nodes were started. */
  public int starts() {
    return nodes.stream().mapToInt(ClusterNode::starts).sum();
  }

  @Override
  public void close() throws IOException {
    for (ClusterNode node : created) {
      node.close();
    }
    if (ownsCassandra) {
      cassandra.get().close();
    }
    network.ifPresent(Namespaces::close);
    WorkDirectory.delete(directory);
  }
}
