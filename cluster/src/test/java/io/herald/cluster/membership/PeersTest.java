package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.membership.ClusterView.NodeProfile;
import io.herald.cluster.node.NodeId;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PeersTest {
  private static final NodeId SELF = new NodeId("akka://herald@127.0.0.1:1", 1);
  private static final NodeId OTHER = new NodeId("akka://herald@127.0.0.1:2", 2);

  private final UnchangingRegistry registry = new UnchangingRegistry();
  private final AtomicReference<List<String>> warnings = new AtomicReference<>(List.of());
  private final AtomicReference<Optional<String>> ownCluster =
      new AtomicReference<>(Optional.empty());
  private Optional<String> otherCluster = Optional.empty();
  private Optional<String> otherVersion = Optional.empty();
  private Optional<FormatState> otherFormats = Optional.of(new FormatState(9, 9, 9));
  private volatile FormatState ownFormats = new FormatState(10, 9, 9);
  private final SharedState shared =
      new SharedState() {
        @Override
        public Optional<String> clusterId() {
          return ownCluster.get();
        }

        @Override
        public Optional<FormatState> formats() {
          return Optional.of(ownFormats);
        }
      };
  private final ActorTestKit kit =
      ActorTestKit.create(ConfigFactory.parseMap(ClusterAgreement.config(Settings.ofFlags())));

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  @Test
  void aBriefLossOfContactDoesNotEndTheWaitForTheRegistry(@TempDir Path directory) {
    var setup = setup(directory, members -> {}, Set::of);
    var left = kit.<Done>createTestProbe();
    ActorRef<Peers.Command> peers = kit.spawn(Peers.create(setup));

    peers.tell(heartbeat(List.of(SELF.address())));
    peers.tell(heartbeat(List.of()));
    peers.tell(new Peers.Leave(left.ref()));
    left.receiveMessage(Duration.ofMillis(Await.limitMillis()));

    assertThat(setup.agreed()).isCompleted();
    assertThat(setup.synced()).isNotDone();
  }

  @Test
  @Tag("long")
  void aNodeThatTheStoreHasRemovedLeavesLookupsWhileItRunsAndIsThenForgotten(
      @TempDir Path directory) throws Exception {
    Endpoint self = Endpoint.parse("127.0.0.1:1");
    var registered = new AtomicReference<>(Set.of(self, Endpoint.parse("127.0.0.1:2")));
    var members = new AtomicReference<List<ClusterView.Member>>(List.of());
    ActorRef<Peers.Command> peers =
        kit.spawn(Peers.create(setup(directory, members::set, registered::get)));

    greetUntil(peers, () -> registry.listed.contains(OTHER));
    registered.set(Set.of(self));
    greetUntil(peers, () -> !registry.listed.contains(OTHER) && members.get().size() == 1);
    Await.until("the silent node is forgotten", () -> members.get().isEmpty());

    var left = kit.<Done>createTestProbe();
    peers.tell(new Peers.Leave(left.ref())); // waits for the last write to the directory
    left.receiveMessage(Duration.ofMillis(Await.limitMillis()));
  }

  @Test
  void aNodeOfAnotherClusterLeavesLookupsAndIsReportedWithoutStoppingThisOne(
      @TempDir Path directory) throws Exception {
    ownCluster.set(Optional.of("herald/1"));
    otherCluster = Optional.of("");
    var setup = setup(directory, members -> {}, Set::of);
    ActorRef<Peers.Command> peers = kit.spawn(Peers.create(setup));
    greetUntil(peers, () -> registry.listed.contains(OTHER));

    otherCluster = Optional.of("herald/2");
    greetUntil(peers, () -> !registry.listed.contains(OTHER) && !warnings.get().isEmpty());
    assertThat(warnings.get().toString())
        .contains("another cluster (herald/2 instead of herald/1)");
    assertThat(setup.agreed()).isCompleted();

    var left = kit.<Done>createTestProbe();
    peers.tell(new Peers.Leave(left.ref()));
    left.receiveMessage(Duration.ofMillis(Await.limitMillis()));
  }

  @Test
  void aNodeThatCannotReadTheStoreIsRejected(@TempDir Path directory) throws Exception {
    ownFormats = new FormatState(10, 10, 10);
    var setup = setup(directory, members -> {}, Set::of);
    ActorRef<Peers.Command> peers = kit.spawn(Peers.create(setup));
    greetUntil(peers, setup.agreed()::isDone);

    assertThatThrownBy(setup.agreed()::join).hasMessageContaining("format 10 here");
    assertThat(registry.listed).doesNotContain(OTHER);
  }

  @Test
  void aNodeOfTheFirstReleaseIsRejected(@TempDir Path directory) throws Exception {
    otherVersion = Optional.of("1.0");
    otherFormats = Optional.empty();
    var setup = setup(directory, members -> {}, Set::of);
    ActorRef<Peers.Command> peers = kit.spawn(Peers.create(setup));
    greetUntil(peers, setup.agreed()::isDone);

    assertThatThrownBy(setup.agreed()::join)
        .hasMessageContainingAll("here and 1.0 there", "or stop all nodes first");
    assertThat(registry.listed).doesNotContain(OTHER);
  }

  private void greetUntil(ActorRef<Peers.Command> peers, BooleanSupplier condition)
      throws Exception {
    Await.until(
        "the registry follows the store",
        () -> {
          peers.tell(heartbeat(List.of(SELF.address())));
          return condition.getAsBoolean();
        });
  }

  private Peers.Setup setup(
      Path directory,
      Consumer<List<ClusterView.Member>> members,
      Supplier<Set<Endpoint>> registered) {
    var gossip = new LookupGossip(kit.system().classicSystem(), Duration.ZERO, registry, null);
    gossip.close();
    return new Peers.Setup(
        SELF,
        Settings.ofFlags(
            "--cluster-seed=127.0.0.1:2", "--cluster-failure-after=1s", "--data-path=" + directory),
        registry,
        gossip,
        () -> NodeProfile.UNKNOWN,
        Optional::empty,
        new CompletableFuture<>(),
        new CompletableFuture<>(),
        members,
        () -> true,
        new AtomicBoolean(),
        registered,
        shared,
        warnings::set);
  }

  private Peers.Heartbeat heartbeat(List<String> hears) {
    return new Peers.Heartbeat(
        OTHER.address(), 1, 0, List.of(), Optional.of(greeting(hears)), Optional.empty());
  }

  private Peers.Greeting greeting(List<String> hears) {
    var values = new HashMap<>(ClusterAgreement.values(kit.system().settings().config()));
    otherVersion.ifPresent(version -> values.put("version", version));
    return new Peers.Greeting(
        OTHER,
        "1.0.0",
        ClusterAgreement.with(values, otherCluster),
        NodeProfile.UNKNOWN,
        hears,
        SELF.incarnation(),
        GossipRules.Status.STOPPED,
        0,
        false,
        List.of(),
        List.of(),
        false,
        Optional.empty(),
        Optional.empty(),
        otherFormats);
  }

  private static final class UnchangingRegistry implements ReplicatedRegistry {
    volatile Set<NodeId> listed = Set.of();

    @Override
    public void attach(ActorSystem<?> gossip) {}

    @Override
    public void detach() {}

    @Override
    public List<Long> checksums() {
      return List.of(0L);
    }

    @Override
    public void members(Set<NodeId> present, Set<NodeId> serving) {
      listed = present;
    }
  }
}
