package io.herald.multijvm.suite;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.testkit.Await;
import io.herald.testkit.Cores;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store.CloseableResource;

/**
 * The node or cluster that all scenarios of a {@link ClientSuite} share. In a cluster, all topics
 * from {@link #topic} have the same leader, and {@link #connect}, {@link #http} and {@link #lookup}
 * go to another node. Tests must not stop nodes.
 */
final class SuiteBroker
    implements BeforeAllCallback, BeforeEachCallback, AfterTestExecutionCallback {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  /**
   * Topics whose hash codes are equal modulo this number share a Raft group (of 3) and a shard (of
   * 128), so their leader is known before they exist.
   */
  private static final int PLACEMENTS = 3 * 128;

  /** Small segments, so that retention has an effect with little data. */
  private static final List<String> FLAGS =
      List.of("--segment-bytes=1MiB", "--retention-check-interval=200ms");

  /** The nodes share the CPU, so heartbeats can wait for seconds behind the largest publishes. */
  private static final List<String> IN_CLUSTER =
      List.of("--busy-poll=false", "--cluster-failure-after=10s");

  private final AtomicInteger names = new AtomicInteger();
  private final Callable<Nodes> start;
  private volatile Nodes nodes;
  private volatile String ledTopic;
  private volatile BrokerProcess leader;
  private volatile BrokerProcess entry;

  private record Nodes(List<BrokerProcess> all, AutoCloseable resource)
      implements CloseableResource {
    static Nodes of(TestCluster cluster) {
      return new Nodes(cluster.nodes().stream().map(ClusterNode::process).toList(), cluster);
    }

    @Override
    public void close() throws Exception {
      resource.close();
    }
  }

  private SuiteBroker(Callable<Nodes> start) {
    this.start = start;
  }

  /**
   * One node with the embedded store, or the nsqd that {@code -Dherald.nsqd} names. The node sees
   * 16 cores, so that connections and topics are spread over eight event loops on any machine.
   */
  static SuiteBroker embedded() {
    return new SuiteBroker(
        () -> {
          LaunchOptions options =
              LaunchOptions.defaults()
                  .withJavaOption("-XX:ActiveProcessorCount=16")
                  .withJavaOption("-XX:ParallelGCThreads=" + Cores.ACTUAL);
          for (String flag : FLAGS) {
            options = options.withHerald(flag.split("=", 2)[0], flag.split("=", 2)[1]);
          }
          BrokerProcess node = BrokerProcess.start(options);
          return new Nodes(List.of(node), node);
        });
  }

  /** Three nodes with the replicated store. */
  static SuiteBroker replicated() {
    return new SuiteBroker(
        () ->
            Nodes.of(
                TestCluster.start(ClusterShape.THREE_REPLICATED.with(FLAGS).with(IN_CLUSTER))));
  }

  /** Two nodes with the Cassandra store. */
  static SuiteBroker on(SharedCassandra cassandra) {
    ClusterShape shape =
        new ClusterShape("two nodes on Cassandra", 2, true, false, true, false, false, false, FLAGS)
            .with(IN_CLUSTER)
            .with(List.of("--rebalance-interval=1h"));
    return new SuiteBroker(() -> Nodes.of(TestCluster.start(shape, cassandra)));
  }

  /** Called for the suite, and then for each of its scenarios. */
  @Override
  public void beforeAll(ExtensionContext context) throws Exception {
    if (nodes == null) {
      nodes = start.call();
      context.getStore(Namespace.create(SuiteBroker.class)).put(Nodes.class, nodes);
      findLeader();
    }
  }

  /**
   * Waits until neighboring placements have different leaders. Before that, a new cluster still
   * spreads its leaders, and in-flight messages would be redelivered.
   */
  private void findLeader() throws Exception {
    List<String> probes = new ArrayList<>();
    for (int placement = 0; placement < nodes().size(); placement++) {
      probes.add(name("", placement));
      new HttpProbe(nodes().get(0).http()).change("/topic/create?topic=" + probes.get(placement));
    }
    List<BrokerProcess> leaders =
        Await.until(
            "each node leads a topic",
            LIMIT,
            () -> {
              List<BrokerProcess> found = new ArrayList<>();
              for (String probe : probes) {
                leaderOf(probe).ifPresent(found::add);
              }
              return found;
            },
            found -> Set.copyOf(found).size() == probes.size());
    ledTopic = probes.get(0);
    leader = leaders.get(0);
    entry = leaders.get(leaders.size() - 1);
  }

  /** The node that runs a topic with one partition, according to lookup. */
  Optional<BrokerProcess> leaderOf(String topic) throws Exception {
    HttpProbe lookup = new HttpProbe(nodes().get(0).lookupHttp());
    List<Integer> ports = HttpProbe.producersOf(topic, lookup.get("/nodes").json());
    return nodes().stream().filter(node -> ports.equals(List.of(node.tcp().getPort()))).findAny();
  }

  @Override
  public void beforeEach(ExtensionContext context) throws Exception {
    if (nodes().size() > 1) {
      leaderOf(ledTopic).ifPresent(this::follow);
    }
    ((ClientScenario) context.getRequiredTestInstance()).use(this);
  }

  /** If a stall has caused a failover, the balancer need not move the same shard back. */
  private synchronized void follow(BrokerProcess current) {
    if (current.equals(entry)) {
      entry = leader;
    }
    leader = current;
  }

  @Override
  public void afterTestExecution(ExtensionContext context) {
    if (context.getExecutionException().isPresent()) {
      nodes().forEach(node -> System.err.println(context.getDisplayName() + ": " + node.logTail()));
    }
  }

  List<BrokerProcess> nodes() {
    return nodes.all();
  }

  /** The node that leads the first partition of every {@link #topic}. */
  BrokerProcess leader() {
    return leader;
  }

  /** The node that clients use: in a cluster, not the {@link #leader}. */
  BrokerProcess process() {
    return entry;
  }

  /** A new connection that has sent the magic. */
  NsqConnection connect() throws IOException {
    return NsqConnection.open(entry.tcp());
  }

  /** The nsqd endpoints. */
  HttpProbe http() {
    return new HttpProbe(entry.http());
  }

  /** The nsqlookupd endpoints. */
  HttpProbe lookup() {
    return new HttpProbe(entry.lookupHttp());
  }

  /** A topic name that no other test uses. */
  String topic() {
    return name("", 0);
  }

  /** An existing topic without messages, for tests that only subscribe. */
  String idleTopic() {
    return ledTopic;
  }

  /** A unique name for an ephemeral topic. */
  String ephemeralTopic() {
    return name("#ephemeral", 0);
  }

  private String name(String suffix, int placement) {
    while (true) {
      String name = "topic" + names.incrementAndGet() + suffix;
      if (Math.floorMod(name.hashCode(), PLACEMENTS) == placement) {
        return name;
      }
    }
  }
}
