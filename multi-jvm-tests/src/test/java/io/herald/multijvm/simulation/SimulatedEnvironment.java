package io.herald.multijvm.simulation;

import static io.herald.multijvm.simulation.Records.with;

import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.BrokerStore;
import io.herald.broker.loop.EventLoops;
import io.herald.config.Settings;
import io.herald.multijvm.simulation.SimulatedNode.Tuning;
import io.herald.node.NodeConfig;
import io.herald.node.NodeEnvironment;
import io.herald.node.store.NodeStore;
import io.herald.node.store.StoreEnvironment;
import io.herald.persistence.archive.ArchiveOwner;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.archive.SimulatedArchive;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

/** The host of a simulated node: its disk, event loops, Akka's threads, Raft and the archive. */
record SimulatedEnvironment(SimulatedNode node, Settings settings, Tuning tuning, EventLoops loops)
    implements NodeEnvironment, StoreEnvironment {
  /**
   * How long a node that has restarted gets no leaders. Scripts are too short for the real 30 s.
   */
  private static final Duration COOLDOWN = Duration.ofSeconds(2);

  /** The real store, with an observer of its leaders and pauses in its backups. */
  @Override
  public NodeStore store(DataDirectory directory) throws Exception {
    NodeStore real = NodeStore.of(settings, directory, this);
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          if (method.getName().equals("backups")) {
            return real.backups().map(source -> SlowBackups.of(source, node.world));
          }
          try {
            Object result = method.invoke(real, arguments);
            return result instanceof BrokerStore opened && opened.replication().isPresent()
                ? with(opened, "leadership", node.world.leaders.watch(node, opened.leadership()))
                : result;
          } catch (InvocationTargetException failure) {
            throw failure.getCause();
          }
        };
    return (NodeStore)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {NodeStore.class}, handler);
  }

  @Override
  public ActorSystem<Void> actorSystem(EventLoops on, NodeStore store) {
    Config config =
        ConfigFactory.parseMap(tuning.akka())
            .withFallback(NodeConfig.forCore(settings, store.config()));
    return ActorSystem.create(
        Behaviors.empty(),
        "herald",
        store.addTo(ActorSystemSetup.create(SimulatedAkka.setup(config))));
  }

  @Override
  public Optional<RaftTls> raftTls() {
    return Optional.empty();
  }

  @Override
  public ReplicationService replication(ReplicaSettings real) {
    ReplicaSettings tuned =
        with(with(real, "cooldown", COOLDOWN), "keptLogBytes", tuning.keptLogBytes());
    return new ReplicationService(tuned, node.world.raft.orElseThrow().node(node.host, tuned));
  }

  @Override
  public Optional<SegmentArchive> archive(ActorSystem<?> system, Supplier<ArchiveOwner> owner) {
    return Optional.of(SimulatedArchive.open(system, node.world.bucket, owner.get()));
  }
}
