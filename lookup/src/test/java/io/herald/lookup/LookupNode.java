package io.herald.lookup;

import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.JoinSeedNodes;
import akka.cluster.typed.Leave;
import akka.remote.RemoteActorRefProvider;
import akka.remote.testkit.Blackhole$;
import akka.remote.testkit.Direction;
import akka.remote.testkit.SetThrottle;
import akka.remote.testkit.ThrottleMode;
import akka.remote.testkit.Unthrottled$;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.node.NodeId;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryRules;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import scala.jdk.javaapi.FutureConverters;

/**
 * One node of a cluster in this JVM: an actor system on a free port of 127.0.0.1, and its registry.
 */
public final class LookupNode implements AutoCloseable {
  private static final Duration DEADLINE = Duration.ofMinutes(1);

  private final ActorSystem<Void> system;
  private final LookupRegistry lookup;

  private LookupNode(ActorSystem<Void> system, LookupRegistry lookup) {
    this.system = system;
    this.lookup = lookup;
  }

  /** A cluster with a single node. */
  public static LookupNode alone() {
    return alone(RegistryRules.DEFAULT);
  }

  public static LookupNode alone(RegistryRules rules) {
    ActorSystem<Void> system = newSystem();
    return joined(system, Cluster.get(system).selfMember().address(), rules);
  }

  /** Joins another node's cluster. */
  public static LookupNode joining(LookupNode seed) {
    return joining(seed, RegistryRules.DEFAULT);
  }

  public static LookupNode joining(LookupNode seed, RegistryRules rules) {
    return joined(newSystem(), Cluster.get(seed.system).selfMember().address(), rules);
  }

  public ActorSystem<Void> system() {
    return system;
  }

  public LookupRegistry lookup() {
    return lookup;
  }

  /** Disconnects this node from another. */
  public void cutOff(LookupNode other) {
    link(other, Blackhole$.MODULE$);
  }

  /** Connects them again. */
  public void reconnect(LookupNode other) {
    link(other, Unthrottled$.MODULE$);
  }

  private void link(LookupNode other, ThrottleMode mode) {
    RemoteActorRefProvider provider = (RemoteActorRefProvider) Adapter.toClassic(system).provider();
    Object command =
        new SetThrottle(
            Cluster.get(other.system).selfMember().address(), Direction.Both$.MODULE$, mode);
    outcome(FutureConverters.asJava(provider.transport().managementCommand(command)));
  }

  /** Leaves the cluster and stops. */
  public void leave() {
    Cluster cluster = Cluster.get(system);
    cluster.manager().tell(new Leave(cluster.selfMember().address()));
    Await.until("the system has ended", () -> system.whenTerminated().isCompleted());
  }

  @Override
  public void close() {
    system.terminate();
    Await.until("the system has ended", () -> system.whenTerminated().isCompleted());
  }

  /** Waits for a stage and returns its result. */
  public static <T> T outcome(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(DEADLINE.toSeconds(), TimeUnit.SECONDS).join();
  }

  private static LookupNode joined(ActorSystem<Void> system, Address seed, RegistryRules rules) {
    LookupRegistry lookup = LookupRegistry.start(system, rules);
    lookup.attach(system);
    Cluster.get(system).manager().tell(new JoinSeedNodes(List.of(seed)));
    Await.until(
        "the node is up",
        () -> Cluster.get(system).selfMember().status(),
        MemberStatus.up()::equals);
    Duration often = Duration.ofMillis(50);
    system
        .scheduler()
        .scheduleWithFixedDelay(
            Duration.ZERO, often, () -> reportMembers(system, lookup), system.executionContext());
    return new LookupNode(system, lookup);
  }

  /** Stands in for the heartbeats of a real node. */
  private static void reportMembers(ActorSystem<Void> system, LookupRegistry lookup) {
    CurrentClusterState state = Cluster.get(system).state();
    Set<NodeId> present = new HashSet<>();
    Set<NodeId> serving = new HashSet<>();
    for (Member member : state.getMembers()) {
      NodeId node = new NodeId(member.address().toString(), member.uniqueAddress().longUid());
      present.add(node);
      if (!state.getUnreachable().contains(member)) {
        serving.add(node);
      }
    }
    lookup.members(present, serving);
  }

  private static ActorSystem<Void> newSystem() {
    return ActorSystem.create(Behaviors.empty(), "herald", config());
  }

  private static Config config() {
    return ConfigFactory.parseString(
            """
            akka.actor.provider = cluster
            akka.remote.artery.transport = tcp
            akka.remote.artery.advanced.test-mode = on
            akka.remote.artery.canonical { hostname = "127.0.0.1", port = 0 }
            akka.cluster.distributed-data.gossip-interval = 1s
            akka.cluster.distributed-data.notify-subscribers-interval = 100ms
            akka.cluster.jmx.multi-mbeans-in-same-jvm = on
            akka.cluster.shutdown-after-unsuccessful-join-seed-nodes = 20s
            akka.coordinated-shutdown.exit-jvm = off
            akka.loglevel = WARNING
            akka.log-dead-letters = off
            akka.log-dead-letters-during-shutdown = off
            """)
        .withFallback(ConfigFactory.load());
  }
}
