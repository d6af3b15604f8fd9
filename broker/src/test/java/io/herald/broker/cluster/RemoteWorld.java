package io.herald.broker.cluster;

import akka.actor.Address;
import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Adapter;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Down;
import akka.cluster.typed.Join;
import akka.remote.RemoteActorRefProvider;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.TopicPartition;
import io.herald.config.Settings;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.StreamSupport;

/** A partition on one node, and a second node that joins it over TCP. Both run in this JVM. */
final class RemoteWorld implements AutoCloseable {
  private static final String NODE =
      """
      akka {
        loglevel = WARNING
        log-dead-letters = off
        log-dead-letters-during-shutdown = off
        actor { provider = cluster, allow-java-serialization = off }
        remote.artery {
          transport = tcp
          canonical { hostname = "127.0.0.1", port = 0 }
        }
        cluster.jmx.enabled = off
        coordinated-shutdown {
          exit-jvm = off
          run-by-actor-system-terminate = off # a node that is closed here just ends
        }
      }
      """;

  /** The node with the partition. */
  final PartitionWorld owner;

  /** The other node. */
  final ActorTestKit other;

  /** The other node's reports on whether the partition's node is responsive. */
  final TestProbe<RemotePartition.Silence> silences;

  private RemoteWorld(PartitionWorld owner, ActorTestKit other) {
    this.owner = owner;
    this.other = other;
    this.silences = other.createTestProbe();
  }

  static RemoteWorld start(Path directory, String... flags) {
    long frameBytesMax = Settings.ofFlags(flags).broker().appendBytesMax();
    Config node =
        ConfigFactory.parseString(NODE)
            .withValue(
                "akka.remote.artery.advanced.maximum-frame-size",
                ConfigValueFactory.fromAnyRef(frameBytesMax));
    PartitionWorld owner =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE, node, flags);
    ActorTestKit other =
        ActorTestKit.create("partition", node.withFallback(ConfigFactory.load()).resolve());
    Cluster first = Cluster.get(owner.kit.system());
    first.manager().tell(Join.create(first.selfMember().address()));
    Await.until("the first node is up", () -> members(first), count -> count == 1);
    Cluster second = Cluster.get(other.system());
    second.manager().tell(Join.create(first.selfMember().address()));
    Await.until(
        "both nodes are up", () -> Math.min(members(first), members(second)), count -> count == 2);
    return new RemoteWorld(owner, other);
  }

  private static long members(Cluster cluster) {
    return StreamSupport.stream(cluster.state().getMembers().spliterator(), false)
        .filter(member -> member.status().toString().equals("Up"))
        .count();
  }

  /** The partition's proxy on the other node. */
  ActorRef<TopicPartition.Command> remotePartition() {
    return remotePartition(fromOther(owner.partition()), Optional.empty());
  }

  ActorRef<TopicPartition.Command> remotePartition(
      ActorRef<TopicPartition.Command> partition, Optional<AppendCalls> calls) {
    return other.spawn(RemotePartition.create(0, partition, calls, silences.ref()));
  }

  /** The other node's reference to an actor on the owner's node. */
  <T> ActorRef<T> fromOther(ActorRef<T> actor) {
    String path = ActorRefResolver.get(owner.kit.system()).toSerializationFormat(actor);
    return ActorRefResolver.get(other.system()).resolveActorRef(path);
  }

  /** Silently disconnects the other node and removes it from the cluster. */
  void cutOffOther() {
    Address address = Cluster.get(other.system()).selfMember().address();
    shutTransport(other);
    Cluster.get(owner.kit.system()).manager().tell(new Down(address));
  }

  /** Silently disconnects the owner's node and removes it from the cluster. */
  void cutOffOwner() {
    Address address = Cluster.get(owner.kit.system()).selfMember().address();
    shutTransport(owner.kit);
    Cluster.get(other.system()).manager().tell(new Down(address));
  }

  /** Silently disconnects the owner's node and lets the cluster detect that. */
  void silenceOwner() {
    shutTransport(owner.kit);
  }

  private static void shutTransport(ActorTestKit kit) {
    ExtendedActorSystem system = (ExtendedActorSystem) Adapter.toClassic(kit.system());
    Await.until(
        "the transport has ended",
        ((RemoteActorRefProvider) system.provider()).transport().shutdown()::isCompleted);
  }

  @Override
  public void close() {
    other.shutdownTestKit();
    owner.close();
  }
}
