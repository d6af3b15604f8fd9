package io.herald.cluster.membership;

import akka.actor.ActorSystem;
import akka.actor.Address;
import akka.actor.typed.javadsl.Adapter;
import akka.cluster.Cluster;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeId;
import io.herald.cluster.runtime.TicklessScheduler;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs Akka Cluster, which gossips the lookup registry, and carries out the {@link GossipRules}. An
 * actor system can join only one cluster in its life, so Akka Cluster has a dedicated one: the
 * gossip system. It restarts without affecting clients or the local copy of the registry.
 *
 * <p>Each gossip round of Akka Distributed Data sends 45 bytes per part of the registry, even if
 * nothing has changed. The rounds therefore slow down while the heartbeats show that all nodes have
 * the same registry.
 */
final class LookupGossip {
  private static final Logger LOG = LoggerFactory.getLogger(LookupGossip.class);

  /** The longest wait for the old actor system to stop, and the delay after a failed start. */
  private static final Duration RESTART_DELAY_MAX = Duration.ofSeconds(10);

  /** The time between two rounds of Distributed Data while the nodes are in sync. */
  private static final Duration IDLE_ROUND = Duration.ofMinutes(1);

  private final ActorSystem node;
  private final Duration failureAfter;
  private final ReplicatedRegistry registry;
  private final Function<Config, ActorSystem> systems;
  private final Executor blocking;

  // The following fields are guarded by this object's lock.
  private CompletableFuture<Cluster> started; // null until the first step
  private GossipRules rules; // null while no system is running
  private GossipRules.Plan previous;
  private boolean isClosed;

  /** {@code systems} starts the gossip actor system, and is first called by {@link #step}. */
  LookupGossip(
      ActorSystem node,
      Duration failureAfter,
      ReplicatedRegistry registry,
      Function<Config, ActorSystem> systems) {
    this.node = node;
    this.failureAfter = failureAfter;
    this.registry = registry;
    this.systems = systems;
    this.blocking = node.dispatchers().lookup("akka.actor.default-blocking-io-dispatcher");
  }

  synchronized GossipRules.Status status() {
    return rules == null ? GossipRules.Status.STOPPED : rules.status();
  }

  /**
   * Runs the gossip rules once, without blocking, and carries out their decision.
   *
   * @param contacts the nodes with which this node has two-way contact, by {@code host:port}
   * @param isInSync whether all contacts have the same registry and members as this node
   * @param now monotonic nanoseconds
   */
  synchronized void step(Map<String, GossipRules.Status> contacts, boolean isInSync, long now) {
    if (isClosed) {
      return;
    }
    if (started == null) {
      startAfter(CompletableFuture.completedFuture(null));
    } else if (started.isCompletedExceptionally()) {
      startAfter(new CompletableFuture<>());
    } else if (started.isDone()) {
      Cluster cluster = started.join();
      if (rules == null) {
        rules = new GossipRules(id(cluster.selfMember()), failureAfter, now);
      }
      if (cluster.system().scheduler() instanceof TicklessScheduler timers) {
        timers.slowDown(isInSync ? IDLE_ROUND : Duration.ZERO);
      }
      execute(rules.plan(members(cluster), contacts, now), cluster);
    }
  }

  private void execute(GossipRules.Plan plan, Cluster cluster) {
    if (plan instanceof GossipRules.Join join) {
      if (!join.equals(previous)) { // join only once; Akka retries by itself
        cluster.join(address(cluster, join.address()));
      }
    } else if (plan instanceof GossipRules.Stay stay) {
      // Report live members to Akka's failure detector. While it considers any member
      // unreachable, Akka does not readmit restarted nodes.
      stay.alive()
          .forEach(it -> cluster.failureDetector().heartbeat(address(cluster, it.address())));
      stay.lost().forEach(it -> cluster.down(address(cluster, it.address())));
    } else if (plan instanceof GossipRules.Restart restart) {
      LOG.info(
          "Lookup registry: rejoining the gossip because {}; clients are not affected",
          restart.reason());
      rules = null;
      startAfter(stop(cluster));
    } else {
      throw new AssertionError("unhandled " + plan);
    }
    previous = plan;
  }

  /** Stops the gossip system permanently, without waiting. The other members then down it. */
  synchronized void close() {
    isClosed = true;
    if (started != null) {
      var unused = started.thenCompose(this::stop);
    }
  }

  private void startAfter(CompletableFuture<?> stopped) {
    started =
        stopped
            .completeOnTimeout(null, RESTART_DELAY_MAX.toMillis(), TimeUnit.MILLISECONDS)
            .thenApplyAsync(any -> start(), blocking);
  }

  private Cluster start() {
    try {
      ActorSystem system = systems.apply(config());
      registry.attach(Adapter.toTyped(system));
      return Cluster.get(system);
    } catch (RuntimeException failure) {
      LOG.error(
          "Lookup registry: cannot start the gossip; retrying."
              + " Until then, /lookup misses changes on other nodes",
          failure);
      throw failure;
    }
  }

  private CompletableFuture<?> stop(Cluster cluster) {
    registry.detach();
    cluster.system().terminate();
    return cluster
        .system()
        .getWhenTerminated()
        .thenRunAsync(() -> {}, Runnable::run)
        .toCompletableFuture();
  }

  /** The gossip system's configuration: the main system's, overridden by {@code herald.gossip}. */
  private Config config() {
    int port = Adapter.toTyped(node).address().getPort().orElseThrow();
    return ConfigFactory.parseMap(Map.of("akka.remote.artery.canonical.port", port))
        .withFallback(node.settings().config().getConfig("herald.gossip"))
        .withFallback(node.settings().config());
  }

  private static Set<NodeId> members(Cluster cluster) {
    Set<NodeId> members = new HashSet<>();
    for (Member member : cluster.state().getMembers()) {
      if (!member.status().equals(MemberStatus.down())) {
        members.add(id(member));
      }
    }
    return cluster.isTerminated() ? Set.of() : members;
  }

  private static NodeId id(Member member) {
    return new NodeId(NodeActors.endpoint(member.address()), member.uniqueAddress().longUid());
  }

  private static Address address(Cluster cluster, String endpoint) {
    return NodeActors.address(cluster.selfAddress(), Endpoint.parse(endpoint));
  }
}
