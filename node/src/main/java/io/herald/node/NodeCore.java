package io.herald.node;

import static io.herald.node.Steps.await;
import static io.herald.node.Steps.endsWithin;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.text.GoDuration;
import io.herald.config.Endpoint;
import io.herald.config.LoadedSettings;
import io.herald.config.Settings;
import io.herald.http.NodeStatus;
import io.herald.node.site.FormatAgreement;
import io.herald.node.site.NodeAgreement;
import io.herald.node.site.NodeBackups;
import io.herald.node.site.SiteAgreement;
import io.herald.node.store.NodeStore;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The store, replication, broker, site state and backups of a node, and the one order in which they
 * start and drain. The command and the simulation both run it. The data directory lock and the
 * event loops are acquired before the ActorSystem and released after it.
 */
public final class NodeCore {
  private static final Logger LOG = LoggerFactory.getLogger("io.herald.node.Node");

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  /** The fraction of the drain timeout (1/3) allowed for handing off partitions. */
  private static final int HAND_OFF_DIVISOR = 3;

  /**
   * The fraction (1/4) of the remaining drain timeout that is not spent waiting for clients, so
   * that the store has time for its final writes.
   */
  private static final int STORE_DIVISOR = 4;

  /** Extra shutdown time after the drain timeout. Users of nsqd expect a stop within 10 s. */
  private static final Duration AFTER_DRAIN = Duration.ofSeconds(1);

  private final LoadedSettings loaded;
  private final Settings settings;
  private final NodePorts ports;
  private final DataDirectory directory;
  private final NodeStore store;
  private final EventLoops loops;
  private final ActorSystem<Void> system;
  private final NodeShutdown shutdown;

  // The following components are each created once, during start().
  private Optional<NodeAgreement> agreement; // present only with a shared store
  private Optional<SiteAgreement> site; // absent with Cassandra
  private FormatAgreement formats;
  private Membership cluster;
  private LocalBroker broker;
  private LocalNodeStatus status;
  private volatile boolean isReady;

  /** Locks the data directory and starts the actor system, without calling the ports yet. */
  public NodeCore(LoadedSettings loaded, NodeEnvironment environment, NodePorts ports)
      throws Exception {
    this.loaded = loaded;
    this.settings = loaded.settings();
    this.ports = ports;
    directory = DataDirectory.open(settings.node().dataPath());
    NodeClock.resume(settings.node().clockFile(), LOG::warn);
    store = environment.store(directory);
    loops = environment.loops();
    try {
      system = environment.actorSystem(loops, store);
    } catch (RuntimeException taken) {
      release();
      throw taken;
    }
    shutdown = new NodeShutdown(system);
  }

  /** Blocks until the node is ready. After a failure, it has stopped. */
  public void start() throws Exception {
    try {
      store.beforeJoining(system);
      joinCluster();
      startBroker();
      if (isShared()) {
        ports.prepare();
        ports.open();
        recoverStore(); // may wait indefinitely for a quorum
      } else { // recover first, so that an open TCP port means that the node is ready
        recoverStore();
        runTopics();
        ports.prepare();
        formats.decideAlone(); // late, so that a failed upgrade can be rolled back
        ports.open();
      }
      serve();
    } catch (Exception failure) {
      Optional<Throwable> cause = shutdown.cause(); // if shut down, report the root cause
      stop();
      throw cause.isPresent()
          ? new IllegalStateException(cause.get().getMessage(), cause.get())
          : failure;
    }
  }

  private void joinCluster() throws Exception {
    Executor blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
    formats = new FormatAgreement(store, directory.path(), FormatInUse.of(system), blocking);
    site =
        isShared() && store.replication().isEmpty()
            ? Optional.empty()
            : Optional.of(new SiteAgreement(system, settings.node().dataPath(), store));
    agreement = Optional.empty();
    if (isShared()) {
      Endpoint self = Endpoint.parse(NodeActors.endpoint(system.address()));
      agreement = Optional.of(new NodeAgreement(loaded, store, site, formats, self, blocking));
    }
    cluster = ports.join(system, agreement.isPresent() ? agreement.get() : SharedState.NONE);
    if (isShared()) { // a node whose settings differ must neither join Raft nor lead a shard
      awaitOthers("contacting the other nodes", cluster.checkSettings(), Timeouts.START_STEP);
    }
    formats.beginWriting();
    store.replication().ifPresent(ReplicationService::allowJoining);
  }

  private void startBroker() throws Exception {
    BrokerStore opened = store.open(system);
    broker =
        new LocalBroker(
            system,
            loops,
            settings,
            this::settingsInEffect,
            opened,
            ports.listener(opened),
            ports.knownChannels());
    site.ifPresent(state -> state.applyTo(broker));
    if (isShared()) {
      RemoteWatch.useHeartbeats(system, () -> cluster.others(system.address()));
    }
    status = newStatus();
    ports.attach(broker);
  }

  private void recoverStore() {
    awaitOthers("recovering the store", store.recover(), store.recoveryLimit());
  }

  /** Starts to lead shards and serve topics. */
  private void runTopics() {
    TransferDamper damper = cluster.dampTransfers(broker::isLoading);
    store.observe(cluster::reachable, damper);
    await("finding the stored topics", shutdown.unlessEnded(broker.findStoredTopics()));
    awaitOthers(
        "joining the cluster",
        store.join(system, broker),
        Timeouts.START_STEP.plus(settings.cluster().clusterJoinTimeout()));
    broker.startBalancing(damper);
  }

  private void serve() throws Exception {
    shutdown.drainWith(this::drain);
    ports.onServing();
    List<TopicName> stored = List.of();
    if (isShared()) {
      site.ifPresent(
          state ->
              awaitOthers(
                  "learning whether the site is frozen", state.whenKnown(), store.recoveryLimit()));
      runTopics();
      stored = await("reading the stored topics", shutdown.unlessEnded(broker.topicsAtStart()));
    }
    ports.announce(stored);
    if (!stored.isEmpty() && stored.size() <= LocalBroker.AWAITED_TOPICS_MAX) {
      awaitLoaded();
    }
    await("announcing this node", shutdown.unlessEnded(ports.announced()));
    isReady = true;
    formats.onStarted();
  }

  /** Waits, with a timeout, until the stats include every stored topic. */
  private void awaitLoaded() {
    long begun = NodeClock.monotonicNanos();
    BrokerStats stats = broker.stats();
    while ((stats.isLoading() || stats.loadedTopics().size() < stats.topics().size())
        && NodeClock.monotonicNanos() - begun < LocalBroker.AWAITED_TOPICS_LIMIT.toNanos()
        && !shutdown.ended().toCompletableFuture().isDone()) {
      NodeRuntime.current().pause(POLL_INTERVAL.toNanos());
    }
  }

  /** Waits for a startup step that needs other nodes. Rethrows a rejection without wrapping it. */
  void awaitOthers(String what, CompletionStage<Done> stage, Duration limit) {
    try {
      await(what, shutdown.unlessEnded(stage), limit);
    } catch (IllegalStateException failure) {
      throw failure.getCause() instanceof IllegalStateException rejection ? rejection : failure;
    }
  }

  private LocalNodeStatus newStatus() {
    ClusterAdmin admin = startAdmin();
    var backlog =
        new Backlog(
            system,
            broker,
            this::hasSuccessor,
            admin::isNeededForQuorum,
            () -> shutdown.drainingBecause().isPresent(),
            shutdown::request);
    Map<String, Supplier<Optional<String>>> readiness =
        Map.of(
            "start",
            this::startingBecause,
            "store",
            broker::unavailableReason,
            "replication",
            () -> isReady ? store.laggingBecause() : Optional.empty(),
            "freeze",
            () -> site.flatMap(SiteAgreement::frozenBecause),
            "drain",
            shutdown::drainingBecause);
    Map<String, Supplier<Optional<String>>> publishing =
        Map.of(
            "store",
            broker::writeFailureReason,
            "drain",
            () -> shutdown.drainingBecause().or(backlog::awaitedBecause));
    return new LocalNodeStatus(
        NodeActors.of(system),
        readiness,
        publishing,
        admin,
        site,
        shutdown::request,
        backlog::await,
        NodeBackups.of(store, broker, site),
        store,
        this::settingsInEffect);
  }

  private ClusterAdmin startAdmin() {
    var admin =
        new ClusterAdmin(
            settings,
            cluster,
            store.replication(),
            () -> agreement.map(NodeAgreement::warnings).orElse(List.of()),
            () -> Optional.of(formats.describe()),
            ports::topicsOf);
    admin.start(system);
    return admin;
  }

  private Optional<String> startingBecause() {
    return isReady ? Optional.empty() : Optional.of(ports.preparation().orElse("is starting"));
  }

  private Settings settingsInEffect() {
    return agreement.isPresent() ? agreement.get().inEffect() : settings;
  }

  private boolean isShared() {
    return settings.store().store().isShared();
  }

  /** Whether another node is reachable that could take over partitions. */
  boolean hasSuccessor() {
    return isShared() && !cluster.reachable().isEmpty();
  }

  public LocalBroker broker() {
    return broker;
  }

  public NodeStatus status() {
    return status;
  }

  public NodeStore store() {
    return store;
  }

  EventLoops loops() {
    return loops;
  }

  NodeShutdown shutdown() {
    return shutdown;
  }

  /** How long {@link #stop} may take. */
  Duration stopLimit() {
    return settings
        .broker()
        .drainTimeout()
        .plus(cluster.isAlone() ? AFTER_DRAIN : Timeouts.LEAVING);
  }

  /** Stops accepting clients, hands off partitions, lets clients finish, and stores progress. */
  private void drain() {
    Duration limit = settings.broker().drainTimeout();
    LOG.info("Stopping within {}", GoDuration.format(stopLimit()));
    store.replication().ifPresent(ReplicationService::announceStop);
    if (hasSuccessor()) {
      var unused = endsWithin(limit.dividedBy(2), broker.prepareHandOff());
    }
    long begun = NodeClock.monotonicNanos();
    try {
      ports.closeTcp();
      if (hasSuccessor()) {
        handOff(limit.dividedBy(HAND_OFF_DIVISOR));
      }
      ports.closeHttp();
      Duration left = limit.minusNanos(NodeClock.monotonicNanos() - begun);
      Duration timeout = left.minus(left.dividedBy(STORE_DIVISOR));
      await("draining clients and channels", broker.drain(timeout));
      ports.closeLookups();
    } catch (RuntimeException failure) {
      system.log().error("Shutdown did not complete cleanly; stopping anyway", failure);
    }
  }

  private void handOff(Duration timeout) {
    CompletableFuture<Done> handedOff = broker.handOff().toCompletableFuture();
    if (!endsWithin(timeout, handedOff)) {
      system
          .log()
          .warn(
              "Handing off partitions to other nodes took longer than {}; stopping"
                  + " anyway. Other nodes will take over the rest when this node's lease expires",
              GoDuration.format(Duration.ofMillis(timeout.toMillis())));
    } else if (handedOff.isCompletedExceptionally()) { // the shutdown continues with the drain
      Throwable failure = handedOff.handle((never, cause) -> cause).join();
      system.log().warn("Cannot hand off partitions to other nodes; stopping anyway", failure);
    }
  }

  /** Drains and stops the node; returns when everything is on disk. */
  public void stop() {
    try {
      shutdown.run(loops);
    } catch (Exception failure) {
      system.log().error("Shutdown did not complete cleanly; stopping anyway", failure);
    }
    release();
  }

  private void release() {
    store.close();
    ports.release(directory);
    directory.close();
  }
}
