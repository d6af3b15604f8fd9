package io.herald.node;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import akka.remote.RemoteTransportException;
import com.typesafe.config.Config;
import io.herald.broker.loop.EventLoops;
import io.herald.cluster.membership.AkkaStartupLog;
import io.herald.cluster.node.NodeActors;
import io.herald.config.Settings;
import io.herald.node.store.NodeStore;
import io.herald.node.store.StoreEnvironment;
import io.herald.node.tls.ClusterKeys;
import io.herald.node.tls.ClusterTls;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.ObjectArchive;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.ratis.RatisNode;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The real host of a node: Ratis, Netty, Akka's remoting and the configured archive.
 *
 * @param releaseClusterPorts frees the ports that are reserved for Akka and Raft
 */
record ProcessEnvironment(
    Settings settings, Optional<ClusterKeys> keys, Runnable releaseClusterPorts)
    implements NodeEnvironment, StoreEnvironment {
  @Override
  public NodeStore store(DataDirectory directory) throws Exception {
    return NodeStore.of(settings, directory, this);
  }

  @Override
  public Optional<RaftTls> raftTls() {
    ClusterKeys own = keys.orElseThrow();
    return Optional.of(new RaftTls(own.keyManager(), own.trustManager(), own::rejected));
  }

  @Override
  public ReplicationService replication(ReplicaSettings replicas) {
    return new ReplicationService(replicas, new RatisNode(replicas));
  }

  @Override
  public Optional<SegmentArchive> archive(ActorSystem<?> system, Supplier<ArchiveOwner> owner) {
    return ObjectArchive.open(system, settings.archive(), owner);
  }

  @Override
  public EventLoops loops() {
    return EventLoops.of(settings.broker());
  }

  @Override
  public ActorSystem<Void> actorSystem(EventLoops loops, NodeStore store) {
    ActorSystemSetup tls = keys.map(ClusterTls::setup).orElse(ActorSystemSetup.empty());
    releaseClusterPorts.run();
    return actorSystem(settings, loops, store.addTo(tls), store.config());
  }

  /** Starts the ActorSystem of a node, or of a standalone nsqlookupd or nsqadmin. */
  static ActorSystem<Void> actorSystem(
      Settings settings, EventLoops loops, ActorSystemSetup setup, Config store) {
    AkkaStartupLog.silence();
    try {
      ActorSystem<Void> system =
          ActorSystem.create(
              Behaviors.<Void>empty(),
              "herald",
              setup.and(BootstrapSetup.create(NodeConfig.of(settings, loops, store))));
      for (int loop = 0; loop < loops.count(); loop++) { // health checks ping these actors
        Props onLoop = DispatcherSelector.fromConfig(EventLoops.dispatcher(loop));
        NodeActors.start(system, Behaviors.empty(), "herald-loop-" + loop, onLoop);
      }
      return system;
    } catch (RemoteTransportException taken) {
      throw new IllegalStateException(
          PortCheck.clusterFlag(settings)
              + ": cannot listen on "
              + settings.cluster().listenAddress(),
          taken);
    }
  }
}
