package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import akka.actor.Address;
import akka.actor.BootstrapSetup;
import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.Cluster;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.remote.BoundAddressesExtension;
import akka.remote.RemoteActorRefProvider;
import akka.remote.testkit.Blackhole$;
import akka.remote.testkit.Direction;
import akka.remote.testkit.SetThrottle;
import akka.remote.testkit.ThrottleMode;
import akka.remote.testkit.Unthrottled$;
import akka.serialization.JSerializer;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.tls.CertificateWatch;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.ClusterConfig;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.RemovalResult;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.node.NodeActors;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.node.tls.ClusterKeys;
import io.herald.node.tls.ClusterTls;
import io.herald.node.tls.GossipRelay;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The heartbeats, gossip and lookup of nodes without a broker, over their real transport. */
@Tag("long")
class GossipTest {
  private final List<String> addresses =
      Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort())
          .limit(4)
          .sorted()
          .toList();
  private final List<TestedNode> started = new ArrayList<>();
  private final Set<List<String>> cutLinks = ConcurrentHashMap.newKeySet();
  private volatile CompletableFuture<Void> gossipMayStart = CompletableFuture.completedFuture(null);

  @TempDir private Path directory;

  @AfterEach
  void stop() {
    started.forEach(node -> node.system.terminate());
    started.forEach(TestedNode::stop);
  }

  @Test
  void twoNodesOnTheDefaultStoreFormAnAkkaCluster() throws Exception {
    TestedNode one = new TestedNode(0);
    for (int topic = 0; topic < 3000; topic++) {
      one.register("topic" + topic);
    }
    Await.until("all are registered", () -> one.lookup.topics().size() == 3000);
    assertThat(one.gossipSystems).as("before it knows another node").isEmpty();

    TestedNode two = new TestedNode(1);
    assertThat(two.lookup.topics()).as("at the end of startup").hasSize(3000);
    awaitOneAkkaCluster(one, two);
    two.register("orders");
    awaitListed("orders", two, one, two);
    assertThat(one.gossip().settings().JvmShutdownHooks()).as("can delay the exit").isFalse();

    Address bound = BoundAddressesExtension.get(one.gossip()).boundAddresses().head()._2().head();
    expectRejectionWithoutAKey(one, NodeActors.endpoint(bound));
    expectRejectionWithoutAKey(one, one.address);
    expectHeartbeatsToOvertakeData(one, two);
  }

  private static void expectHeartbeatsToOvertakeData(TestedNode from, TestedNode to) {
    var data = new StuckData(new CompletableFuture<>(), new CompletableFuture<>());
    TransferDamper damper = to.view.dampTransfers(() -> false);
    assertThat(damper.mayBalance()).isTrue();
    try {
      Await.until(
          "the data is stuck",
          () -> {
            NodeActors.on(from.system, to.system.address().toString(), "any").tell(data);
            return data.stuck().isDone();
          });
      var unused = from.view.dampTransfers(() -> true);
      Await.until("a heartbeat reports the loading", () -> !damper.mayBalance());
    } finally {
      data.released().complete(null);
    }
  }

  record StuckData(CompletableFuture<Void> stuck, CompletableFuture<Void> released) {}

  /** Blocks the stream that sends {@link StuckData}. */
  public static final class StuckSerializer extends JSerializer {
    @Override
    public int identifier() {
      return 987_654;
    }

    @Override
    public boolean includeManifest() {
      return false;
    }

    @Override
    public byte[] toBinary(Object message) {
      var data = (StuckData) message;
      data.stuck().complete(null);
      data.released().join();
      return new byte[1];
    }

    @Override
    public Object fromBinaryJava(byte[] bytes, Class<?> manifest) {
      return "data";
    }
  }

  private static void expectRejectionWithoutAKey(TestedNode node, String address) throws Exception {
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, new TrustManager[] {node.keys.trustManager()}, null);
    try (SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket()) {
      socket.connect(Endpoint.parse(address).socketAddress());
      SSLParameters parameters = socket.getSSLParameters();
      parameters.setApplicationProtocols(new String[] {GossipRelay.PROTOCOL});
      socket.setSSLParameters(parameters);
      assertThatIOException().isThrownBy(socket::startHandshake);
    }
  }

  /** With a shared store, the ports open before the store is ready; here it never is. */
  @Test
  void theFirstLookupResponseOfAStartingNodeIsComplete() throws Exception {
    List<String> flags = new ArrayList<>(List.of("--store=replicated"));
    addresses.subList(0, 3).forEach(each -> flags.add("--cluster-seed=" + each));
    gossipMayStart = new CompletableFuture<>();
    TestedNode seed = new TestedNode(0, flags.toArray(String[]::new));
    seed.register("orders");
    String lookup = FreePort.address();
    flags.add(0, "start");
    for (String server : List.of("tcp", "http", "lookup-tcp", "console")) {
      flags.add("--" + server + "-address=127.0.0.1:0");
    }
    flags.add("--lookup-http-address=" + lookup);
    flags.add("--cluster-address=" + addresses.get(1));
    flags.add("--data-path=" + dataOfFounder(1));
    try (Fork node = Fork.main(directory, Main.class, flags.toArray(String[]::new))) {
      Await.until("they are in contact", node::errors, any -> !seed.view.reachable().isEmpty());
      var unused = gossipMayStart.completeOnTimeout(null, 5, TimeUnit.SECONDS);
      assertThat(Await.until("it responds", () -> topicsAt(lookup), body -> !body.isEmpty()))
          .contains("orders");
    } finally {
      gossipMayStart.complete(null);
    }
  }

  /** A node gossips only once it knows its cluster. */
  private Path dataOfFounder(int index) throws IOException {
    Path data = directory.resolve("founder");
    DataDirectory.open(data).close();
    List<RaftMember> founders =
        IntStream.range(0, 3)
            .mapToObj(each -> RaftMember.parse(each + "@" + addresses.get(each)))
            .toList();
    DiskIdentity.of(founders.get(index), 0, Optional.empty())
        .in(new DiskIdentity.Cluster("herald/0", 4, founders, 0, Optional.empty()))
        .write(Files.createDirectory(data.resolve("raft")));
    return data;
  }

  private static String topicsAt(String address) {
    try (var body = URI.create("http://" + address + "/topics").toURL().openStream()) {
      return new String(body.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException closed) {
      return "";
    }
  }

  @Test
  void twoOfThreeCrashAndOneReturns() throws IOException {
    String shared = "--store=cassandra"; // only ephemeral topics are registered by node
    TestedNode survivor = new TestedNode(0, shared);
    TestedNode second = new TestedNode(1, shared);
    TestedNode third = new TestedNode(2, shared);
    awaitOneAkkaCluster(survivor, second, third);
    second.register("orders#ephemeral");
    awaitListed("orders#ephemeral", second, survivor, second, third);

    second.crash();
    third.crash();
    awaitListed("orders#ephemeral", survivor, survivor); // as a standby
    TestedNode restarted = new TestedNode(1, shared);
    restarted.register("orders#ephemeral");
    survivor.register("invoices#ephemeral");
    awaitListed("orders#ephemeral", restarted, survivor, restarted);
    awaitListed("invoices#ephemeral", survivor, survivor, restarted);
    awaitOneAkkaCluster(survivor, restarted);

    forget(survivor, third);
    restarted.stop();
    awaitOneAkkaCluster(survivor);
    assertThat(survivor.view.members()).hasSize(1);
  }

  @Test
  void bothSidesOfAPartitionGossipAndThenMerge() throws IOException {
    TestedNode one = new TestedNode(0);
    TestedNode two = new TestedNode(1);
    TestedNode three = new TestedNode(2);
    TestedNode four = new TestedNode(3);
    awaitOneAkkaCluster(one, two, three, four);
    cut(one, three, four);
    cut(two, three, four);
    awaitOneAkkaCluster(one, two);
    awaitOneAkkaCluster(three, four);
    one.register("orders");
    four.register("invoices");
    awaitListed("orders", one, two);
    awaitListed("invoices", four, three);
    forget(one, four); // a node that is alive after all returns

    heal();
    awaitListed("orders", one, three, four);
    awaitListed("invoices", four, one, two, three, four);
    awaitOneAkkaCluster(one, two, three, four);
    assertThat(one.gossipSystems).as("the lower side stays").hasSize(1);
  }

  @Test
  void aCutLinkDownsNeitherEndAndKeepsNoNodeOut() throws IOException {
    TestedNode one = new TestedNode(0);
    TestedNode two = new TestedNode(1);
    TestedNode three = new TestedNode(2);
    TestedNode four = new TestedNode(3);
    awaitOneAkkaCluster(one, two, three, four);
    cut(one, two);
    Await.until("the cut is detected", one.view::reachable, all -> all.size() == 2);
    four.crash();
    Await.until("only the crashed node is removed", one::akkaMembers, count -> count == 3);
    TestedNode restarted = new TestedNode(3);
    Await.until("it is admitted", restarted::akkaMembers, count -> count == 4);
    two.register("orders");
    awaitListed("orders", two, one, three, restarted);
    assertThat(started).allMatch(node -> node.gossipSystems.size() == 1);
  }

  @Test
  void theRoundsOfGossipPauseUntilAChangeIsLost() throws IOException {
    TestedNode one = new TestedNode(0);
    TestedNode two = new TestedNode(1);
    awaitOneAkkaCluster(one, two);
    AtomicInteger rounds = new AtomicInteger();
    BlockingQueue<Integer> samples = new LinkedBlockingQueue<>();
    repeat(one.gossip(), Duration.ofSeconds(1), rounds::incrementAndGet); // pauses like the rounds
    repeat(one.gossip(), Duration.ofMillis(900), () -> samples.add(rounds.get()));
    Await.until("the rounds pause", () -> roundsInFourSamples(samples) == 0);

    two.link(two.gossip(), one.address, Blackhole$.MODULE$);
    two.register("orders");
    Await.until("the rounds resume", () -> roundsInFourSamples(samples) > 1);
    assertThat(one.lookup.topics()).isEmpty();
    heal();
    awaitListed("orders", two, one);
  }

  private static void repeat(akka.actor.ActorSystem system, Duration pause, Runnable task) {
    var unused = system.scheduler().scheduleWithFixedDelay(pause, pause, task, system.dispatcher());
  }

  private static int roundsInFourSamples(BlockingQueue<Integer> samples) {
    samples.clear();
    Await.until("the timer runs", () -> samples.size() >= 4);
    List<Integer> taken = List.copyOf(samples);
    return taken.get(3) - taken.get(0);
  }

  private void cut(TestedNode node, TestedNode... others) {
    for (TestedNode other : others) {
      cutLinks.add(List.of(node.address, other.address));
      cutLinks.add(List.of(other.address, node.address));
    }
    started.forEach(TestedNode::applyCuts);
  }

  private void heal() {
    cutLinks.clear();
    started.forEach(TestedNode::applyCuts);
  }

  private static void forget(TestedNode asked, TestedNode lost) {
    Await.until(
        "the node is forgotten",
        () -> asked.view.forget(lost.address).toCompletableFuture().join(),
        RemovalResult.DONE::equals);
  }

  private static void awaitOneAkkaCluster(TestedNode... nodes) {
    for (TestedNode node : nodes) {
      Await.until("all are members", node::akkaMembers, count -> count == nodes.length);
      Await.until("all are reachable", node.view::reachable, all -> all.size() == nodes.length - 1);
    }
  }

  private static void awaitListed(String topic, TestedNode expected, TestedNode... asked) {
    for (TestedNode node : asked) {
      Await.until(
          "only one node is listed",
          () ->
              node.lookup.whereToConsume(topic, false).toCompletableFuture().join().stream()
                  .flatMap(found -> found.producers().stream())
                  .map(ProducerInfo::broadcastAddress)
                  .toList(),
          List.of(expected.address)::equals);
    }
  }

  private final class TestedNode {
    final String address;
    final ActorSystem<Void> system;
    final LookupRegistry lookup;
    final ClusterView view;
    final ClusterKeys keys;
    final List<akka.actor.ActorSystem> gossipSystems = new CopyOnWriteArrayList<>();

    TestedNode(int index, String... extraFlags) throws IOException {
      address = addresses.get(index);
      List<String> flags = new ArrayList<>(List.of(extraFlags));
      flags.add("--cluster-address=" + address);
      flags.add("--data-path=" + Files.createDirectories(directory.resolve("node" + index)));
      addresses.subList(0, index).forEach(seed -> flags.add("--cluster-seed=" + seed));
      Settings settings = Settings.ofFlags(flags.toArray(String[]::new));
      keys = ClusterKeys.of(settings.cluster(), new CertificateWatch());
      Config config =
          ConfigFactory.parseString(
                  """
                  akka.remote.artery.advanced.test-mode = on
                  akka.actor.serializers.stuck = "io.herald.apps.GossipTest$StuckSerializer"
                  akka.actor.serialization-bindings."io.herald.apps.GossipTest$StuckData" = stuck
                  """)
              .withFallback(ConfigFactory.parseMap(ClusterConfig.of(settings)))
              .withFallback(ConfigFactory.parseResources("herald-node.conf"))
              .withFallback(ConfigFactory.load())
              .resolve();
      system =
          ActorSystem.create(
              Behaviors.empty(),
              "herald",
              ClusterTls.setup(keys).and(BootstrapSetup.create(config)));
      started.add(this);
      lookup = LookupRegistry.start(system, settings);
      view = ClusterView.join(system, settings, lookup, SharedState.NONE, this::startGossip);
      ClusterTls.reconnectUnless(system, view::reachable);
      view.syncRegistry().toCompletableFuture().join();
      lookup.announce(new ProducerInfo(address, "h", address, 1, 2, "1.3.0", "", ""));
    }

    private akka.actor.ActorSystem startGossip(Config config) {
      gossipMayStart.join();
      gossipSystems.add(ClusterTls.gossipSystems(system).apply(config));
      applyCuts();
      return gossip();
    }

    akka.actor.ActorSystem gossip() {
      Await.until("the gossip has started", () -> !gossipSystems.isEmpty());
      return gossipSystems.get(gossipSystems.size() - 1);
    }

    void register(String topic) {
      lookup.registerOwn(Registration.of(new TopicName(topic)));
    }

    /** The number of members of its Akka cluster; -1 unless all of them are up. */
    int akkaMembers() {
      List<Member> members =
          StreamSupport.stream(Cluster.get(gossip()).state().getMembers().spliterator(), false)
              .toList();
      boolean areUp = members.stream().allMatch(each -> each.status().equals(MemberStatus.up()));
      return areUp ? members.size() : -1;
    }

    synchronized void applyCuts() {
      for (String other : addresses) {
        boolean isCut = cutLinks.contains(List.of(address, other));
        link(other, isCut ? Blackhole$.MODULE$ : Unthrottled$.MODULE$);
      }
    }

    private void link(String other, ThrottleMode mode) {
      link(system.classicSystem(), other, mode);
      link(gossip(), other, mode);
    }

    void link(akka.actor.ActorSystem from, String other, ThrottleMode mode) {
      var provider = (RemoteActorRefProvider) ((ExtendedActorSystem) from).provider();
      Address target = NodeActors.address(provider.getDefaultAddress(), Endpoint.parse(other));
      var unused =
          provider
              .transport()
              .managementCommand(new SetThrottle(target, Direction.Both$.MODULE$, mode));
    }

    void crash() {
      addresses.forEach(other -> link(other, Blackhole$.MODULE$));
      stop();
    }

    void stop() {
      system.terminate();
      Await.until("the node has stopped", () -> system.whenTerminated().isCompleted());
      for (var each : gossipSystems) {
        Await.until("its gossip has stopped", () -> each.whenTerminated().isCompleted());
      }
    }
  }
}
