package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.Cluster;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.remote.RemoteActorRefProvider;
import akka.remote.testkit.Blackhole$;
import akka.remote.testkit.Direction;
import akka.remote.testkit.SetThrottle;
import akka.remote.testkit.ThrottleMode;
import akka.remote.testkit.Unthrottled$;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.membership.ClusterConfig;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.RemovalResult;
import io.herald.config.Settings;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The membership and lookup of nodes that are configured for a shared store, without the store. */
@Tag("long")
class SharedMembershipTest {
  private final List<String> addresses =
      List.of(FreePort.address(), FreePort.address(), FreePort.address());
  private final List<TestedNode> started = new ArrayList<>();

  @TempDir private Path directory;

  @AfterEach
  void stop() {
    started.forEach(node -> node.system.terminate());
    started.forEach(TestedNode::stop);
  }

  /** The Akka cluster cannot admit the restarted node while the third one is unreachable. */
  @Test
  void twoOfThreeCrashAndOneReturns() throws IOException {
    TestedNode survivor = new TestedNode(0);
    TestedNode second = new TestedNode(1);
    TestedNode third = new TestedNode(2);
    awaitOneAkkaCluster(survivor, second, third);
    second.register("orders");
    awaitListed("orders", second, survivor, second, third);

    second.crash();
    third.crash();
    awaitListed("orders", survivor, survivor); // as a standby
    TestedNode restarted = new TestedNode(1);
    restarted.register("orders");
    survivor.register("invoices");
    awaitListed("orders", restarted, survivor, restarted);
    awaitListed("invoices", survivor, survivor, restarted);
    assertThat(restarted.akkaMembers()).isZero();

    Await.until(
        "the third node is forgotten",
        () -> survivor.view.forget(third.address).toCompletableFuture().join(),
        RemovalResult.DONE::equals);
    awaitOneAkkaCluster(survivor, restarted);
    restarted.stop();
    awaitOneAkkaCluster(survivor);
    assertThat(survivor.view.members()).hasSize(1);
  }

  @Test
  void aNodeThatIsCutOffReturnsEvenIfAnOperatorRemovedIt() throws IOException {
    TestedNode one = new TestedNode(0);
    TestedNode two = new TestedNode(1);
    awaitOneAkkaCluster(one, two);
    two.link(Blackhole$.MODULE$);
    Await.until("both are alone", () -> !one.view.hasSuccessor() && !two.view.hasSuccessor());
    two.register("orders");
    two.link(Unthrottled$.MODULE$);
    awaitListed("orders", two, one, two);
    awaitOneAkkaCluster(one, two);

    two.link(Blackhole$.MODULE$);
    Await.until(
        "the node is forgotten",
        () -> one.view.forget(two.address).toCompletableFuture().join(),
        RemovalResult.DONE::equals);
    awaitOneAkkaCluster(one);
    two.link(Unthrottled$.MODULE$);
    Await.until("both are in contact", () -> one.view.hasSuccessor() && two.view.hasSuccessor());
    Await.pass(Duration.ofSeconds(6)); // by default, Akka quarantines a removed member after 5 s
    Cluster.get(two.system).down(two.system.address()); // as if gossip had reported its removal
    Await.until("it is outside any Akka cluster", () -> Cluster.get(two.system).isTerminated());
    two.register("invoices");
    awaitListed("invoices", two, one, two);
    assertThat(two.lookup.createTopic(new TopicName("created")).toCompletableFuture().join())
        .isTrue();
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

    TestedNode(int index) throws IOException {
      address = addresses.get(index);
      List<String> flags = new ArrayList<>();
      flags.add("--store=cassandra");
      flags.add("--cluster-address=" + address);
      flags.add("--data-path=" + Files.createDirectories(directory.resolve("node" + index)));
      addresses.forEach(seed -> flags.add("--cluster-seed=" + seed));
      Settings settings = Settings.ofFlags(flags.toArray(String[]::new));
      system =
          ActorSystem.create(
              Behaviors.empty(),
              "herald",
              ConfigFactory.parseString(
                      "akka.remote.artery { transport = tcp, advanced.test-mode = on }")
                  .withFallback(ConfigFactory.parseMap(ClusterConfig.of(settings)))
                  .withFallback(ConfigFactory.parseResources("herald-node.conf"))
                  .withFallback(ConfigFactory.load())
                  .resolve());
      started.add(this);
      lookup = LookupRegistry.start(system, settings);
      view = ClusterView.join(system, settings, lookup);
      view.syncRegistry().toCompletableFuture().join();
      lookup.announce(new ProducerInfo(address, "h", address, 1, 2, "1.3.0", "", ""));
    }

    void register(String topic) {
      lookup.registerOwn(Registration.of(new TopicName(topic)));
    }

    /** The number of members of its Akka cluster; -1 unless all of them are up. */
    int akkaMembers() {
      List<Member> members =
          StreamSupport.stream(Cluster.get(system).state().getMembers().spliterator(), false)
              .toList();
      boolean areUp = members.stream().allMatch(each -> each.status().equals(MemberStatus.up()));
      return areUp ? members.size() : -1;
    }

    void link(ThrottleMode mode) {
      var provider = (RemoteActorRefProvider) Adapter.toClassic(system).provider();
      for (TestedNode other : started) {
        var unused =
            provider
                .transport()
                .managementCommand(
                    new SetThrottle(other.system.address(), Direction.Both$.MODULE$, mode));
      }
    }

    void crash() {
      link(Blackhole$.MODULE$);
      stop();
    }

    void stop() {
      system.terminate();
      Await.until("the node has stopped", () -> system.whenTerminated().isCompleted());
    }
  }
}
