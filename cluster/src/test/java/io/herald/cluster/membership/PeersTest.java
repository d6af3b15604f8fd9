package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.membership.ClusterView.NodeProfile;
import io.herald.cluster.node.NodeId;
import io.herald.config.Settings;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PeersTest {
  private static final NodeId SELF = new NodeId("akka://herald@127.0.0.1:1", 1);
  private static final NodeId OTHER = new NodeId("akka://herald@127.0.0.1:2", 2);

  private final ActorTestKit kit =
      ActorTestKit.create(ConfigFactory.parseMap(ClusterAgreement.config(Settings.ofFlags())));

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  @Test
  void aBriefLossOfContactDoesNotEndTheWaitForTheRegistry(@TempDir Path directory) {
    var registry = new UnchangingRegistry();
    var gossip = new LookupGossip(kit.system().classicSystem(), Duration.ZERO, registry, null);
    gossip.close();
    var setup =
        new Peers.Setup(
            SELF,
            Settings.ofFlags("--cluster-seed=127.0.0.1:2", "--data-path=" + directory),
            registry,
            gossip,
            () -> NodeProfile.UNKNOWN,
            Optional::empty,
            new CompletableFuture<>(),
            new CompletableFuture<>(),
            members -> {},
            () -> true,
            new AtomicBoolean(),
            Set::of);
    var left = kit.<Done>createTestProbe();
    ActorRef<Peers.Command> peers = kit.spawn(Peers.create(setup));

    peers.tell(greeting(List.of(SELF.address())));
    peers.tell(greeting(List.of()));
    peers.tell(new Peers.Leave(left.ref()));
    left.receiveMessage(Duration.ofMillis(Await.limitMillis()));

    assertThat(setup.agreed()).isCompleted();
    assertThat(setup.synced()).isNotDone();
  }

  private Peers.Greeting greeting(List<String> hears) {
    return new Peers.Greeting(
        OTHER,
        "1.0.0",
        ClusterAgreement.values(kit.system().settings().config()),
        NodeProfile.UNKNOWN,
        hears,
        SELF.incarnation(),
        GossipRules.Status.STOPPED,
        false,
        List.of(),
        List.of(),
        false);
  }

  private static final class UnchangingRegistry implements ReplicatedRegistry {
    @Override
    public void attach(ActorSystem<?> gossip) {}

    @Override
    public void detach() {}

    @Override
    public List<Long> checksums() {
      return List.of(0L);
    }

    @Override
    public void members(Set<NodeId> present, Set<NodeId> serving) {}
  }
}
