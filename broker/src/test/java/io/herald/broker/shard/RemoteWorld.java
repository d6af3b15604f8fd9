package io.herald.broker.shard;

import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Adapter;
import akka.remote.RemoteActorRefProvider;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.partition.PartitionWorld;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.config.Settings;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A partition on one node, and a second node that joins it over TCP. Both run in this JVM. */
final class RemoteWorld implements AutoCloseable {
  static final String NODE =
      """
      akka {
        loglevel = WARNING
        remote { warn-about-direct-use = off, warn-unsafe-watch-outside-cluster = off }
        log-dead-letters = off
        log-dead-letters-during-shutdown = off
        actor { provider = remote, allow-java-serialization = off }
        remote.artery {
          transport = tcp
          advanced.inbound-lanes = 1 # as on a node, so that messages arrive in order
          canonical { hostname = "127.0.0.1", port = 0 }
        }
        coordinated-shutdown {
          exit-jvm = off
          run-by-actor-system-terminate = off # a node that is closed here just ends
        }
      }
      """;

  private static final Duration WATCH_TIMEOUT = Duration.ofSeconds(1);

  /** The node with the partition. */
  final PartitionWorld leader;

  /** The other node. */
  final ActorTestKit other;

  volatile boolean isTopicDeleted;

  private RemoteWorld(PartitionWorld leader, ActorTestKit other) {
    this.leader = leader;
    this.other = other;
  }

  static RemoteWorld start(Path directory, String... flags) {
    long frameBytesMax = Settings.ofFlags(flags).broker().appendBytesMax();
    Config node =
        ConfigFactory.parseString(NODE)
            .withValue(
                "akka.remote.artery.advanced.maximum-frame-size",
                ConfigValueFactory.fromAnyRef(frameBytesMax));
    PartitionWorld leader =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE, node, flags);
    ActorTestKit other =
        ActorTestKit.create("partition", node.withFallback(ConfigFactory.load()).resolve());
    RemoteWatch.start(leader.kit.system(), Await.scaled(WATCH_TIMEOUT));
    RemoteWatch.start(other.system(), Await.scaled(WATCH_TIMEOUT));
    return new RemoteWorld(leader, other);
  }

  /** The partition's proxy on the other node. */
  ActorRef<PartitionProtocol.Command> remotePartition() {
    return remotePartition(fromOther(leader.partition()));
  }

  ActorRef<PartitionProtocol.Command> remotePartition(
      ActorRef<PartitionProtocol.Command> partition) {
    return other.spawn(RemotePartition.create(0, partition, () -> isTopicDeleted));
  }

  /** The other node's reference to an actor on the leader's node. */
  <T> ActorRef<T> fromOther(ActorRef<T> actor) {
    String path = ActorRefResolver.get(leader.kit.system()).toSerializationFormat(actor);
    return ActorRefResolver.get(other.system()).resolveActorRef(path);
  }

  /** Silently disconnects the other node. */
  void cutOffOther() {
    shutTransport(other);
    RemoteWatch.useHeartbeats(leader.kit.system(), List::of);
  }

  /** Silently disconnects the leader's node. */
  void cutOffLeader() {
    shutTransport(leader.kit);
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
    leader.close();
  }
}
