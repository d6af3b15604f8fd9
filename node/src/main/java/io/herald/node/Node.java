package io.herald.node;

import akka.Done;
import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import akka.remote.RemoteTransportException;
import com.typesafe.config.Config;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.DefaultAccess;
import io.herald.broker.connection.CallerFileReloader;
import io.herald.broker.connection.TcpListener;
import io.herald.broker.imports.ImportService;
import io.herald.broker.loop.EventLoops;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.request.BrokerException;
import io.herald.broker.shard.MetricsBroadcaster;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.statsd.StatsdPush;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.youzan.YouzanCommands;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.membership.AkkaStartupLog;
import io.herald.cluster.membership.ClusterConfig;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.node.FormatInUse;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.text.GoDuration;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Host;
import io.herald.config.LoadedSettings;
import io.herald.config.OpenFileLimit;
import io.herald.config.Settings;
import io.herald.http.NodeInfo;
import io.herald.http.route.AuditLog;
import io.herald.lookup.announce.Listing;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.PartitionMap.Partitions;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.lookup.registry.RegistryChange;
import io.herald.lookup.registry.TopicLayout;
import io.herald.lookup.tcp.LookupListener;
import io.herald.node.nsqd.StartupImport;
import io.herald.node.site.FormatAgreement;
import io.herald.node.site.NodeAgreement;
import io.herald.node.site.NodeBackups;
import io.herald.node.site.SiteAgreement;
import io.herald.node.store.HeapSize;
import io.herald.node.store.NodeStore;
import io.herald.node.store.ReplicatedNodeStore;
import io.herald.node.tls.ClusterKeys;
import io.herald.node.tls.ClusterTls;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All components of a node, in startup order; they stop in reverse order. The data directory lock
 * and the event loops are acquired before the ActorSystem and released after it.
 */
public final class Node {
  private static final Logger LOG = LoggerFactory.getLogger(Node.class);

  /** How long startup waits for the first stored topic to appear in the lookup registry. */
  private static final Duration LISTED_WITHIN = Duration.ofSeconds(20);

  /**
   * How long startup waits for each further topic to appear in the lookup registry. The wait is
   * short because a topic that was deleted only from the registry never appears.
   */
  private static final Duration NEXT_LISTED_WITHIN = Duration.ofSeconds(4);

  /**
   * Extends the startup wait for the lookup registry by this much per topic that is still missing.
   * A leader registers all topics of a shard at once, so a large shard takes longer to appear.
   */
  private static final Duration LISTING_PER_TOPIC = Duration.ofMillis(4);

  /**
   * While startup polls the lookup registry, the interval grows by {@code POLL_INTERVAL} for every
   * 500 stored topics, because each poll copies all topic names.
   */
  private static final int TOPICS_PER_POLL = 500;

  /** The time that a new leader gets to register its topics with external nsqlookupds. */
  private static final Duration REGISTERED_WITHIN = Duration.ofSeconds(1);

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

  /** Startup warns if the node's limits allow fewer client connections than this. */
  private static final int CONNECTIONS_EXPECTED = 1000;

  private static final String IMPORTING = "is importing nsqd's files";

  private final Settings settings;
  private final CertificateWatch certificates = new CertificateWatch();
  private final Supplier<ClientTls> outgoingTls;
  private final Authenticator authenticator;
  private final Optional<ClusterKeys> keys;
  private final Optional<ServerTls> tls;
  private final DataDirectory directory;
  private final StartupImport nsqd;
  private final NodeStore store;
  private final EventLoops loops;
  private final ActorSystem<Void> system;
  private final NodeShutdown shutdown;

  // The following components are each created once, during startUp().
  private HttpEndpoints http;
  private LookupRegistry lookup;
  private Optional<NodeAgreement> agreement; // present only with a shared store
  private Optional<SiteAgreement> site; // absent with Cassandra
  private FormatAgreement formats;
  private ClusterView cluster;
  private Nsqlookupds lookupds;
  private LocalBroker broker;
  private TopicSettingsSync settingsSync;
  private Backlog backlog;
  private LocalNodeStatus status;
  private TcpListener tcp;
  private Optional<LookupListener.Bound> lookupTcp;
  private Optional<StatsdPush> statsd;
  private volatile boolean isReady;

  private Node(LoadedSettings loaded, PortCheck ports, StartupImport nsqd) throws Exception {
    settings = loaded.settings();
    outgoingTls = ClientTls.watched(settings.tls(), certificates);
    authenticator = Authenticator.of(settings, outgoingTls);
    keys = clusterKeys(); // may throw, so do this before taking locks or opening ports
    tls =
        settings.tls().isEnabled()
            ? Optional.of(ServerTls.start(settings.tls(), certificates))
            : Optional.empty();
    this.nsqd = nsqd;
    directory = DataDirectory.open(settings.node().dataPath());
    NodeClock.resume(settings.node().clockFile(), LOG::warn);
    store = NodeStore.of(settings, directory, keys);
    loops = EventLoops.of(settings.broker());
    ActorSystemSetup tlsBetweenNodes = keys.map(ClusterTls::setup).orElse(ActorSystemSetup.empty());
    ports.releaseClusterPorts();
    try {
      system = actorSystem(settings, loops, store.addTo(tlsBetweenNodes), store.config());
    } catch (RuntimeException taken) {
      release();
      throw taken;
    }
    shutdown = new NodeShutdown(system);
  }

  private void startUp(LoadedSettings loaded, RunningNode.Serving serving, PortCheck ports)
      throws Exception {
    try {
      certificates.start(system, CertificateWatch.INTERVAL);
      store.beforeJoining(system);
      CallerFileReloader.start(system, authenticator);
      http = new HttpEndpoints(system, settings, tls, outgoingTls, authenticator);
      joinCluster(loaded);
      startBroker();
      if (isShared()) {
        awaitRegistry();
        openPorts(loaded, ports);
        recoverStore(); // may wait indefinitely for a quorum
      } else { // recover first, so that an open TCP port means that the node is ready
        recoverStore();
        runTopics();
        awaitRegistry();
        importFromNsqd(ports);
        formats.decideAlone(); // late, so that a failed upgrade can be rolled back
        openPorts(loaded, ports);
      }
      serve(serving);
    } catch (Exception failure) {
      Optional<Throwable> cause = shutdown.cause(); // if shut down, report the root cause
      stop();
      throw cause.isPresent()
          ? new IllegalStateException(cause.get().getMessage(), cause.get())
          : failure;
    }
  }

  private void joinCluster(LoadedSettings loaded) throws Exception {
    formats =
        new FormatAgreement(
            store,
            directory.path(),
            FormatInUse.of(system),
            system.dispatchers().lookup(DispatcherSelector.blocking()));
    lookup = LookupRegistry.start(system, settings);
    site =
        isShared() && store.replication().isEmpty()
            ? Optional.empty()
            : Optional.of(new SiteAgreement(system, settings.node().dataPath(), store));
    agreement = isShared() ? Optional.of(newAgreement(loaded)) : Optional.empty();
    SharedState shared = agreement.isPresent() ? agreement.get() : SharedState.NONE;
    cluster = ClusterView.join(system, settings, lookup, shared, ClusterTls.gossipSystems(system));
    shareAdminTokens();
    ClusterTls.reconnectUnless(system, cluster::reachable);
    if (isShared()) { // a node whose settings differ must neither join Raft nor lead a shard
      awaitOthers("contacting the other nodes", cluster.checkSettings(), Timeouts.START_STEP);
      store.replication().ifPresent(ReplicationService::allowJoining);
    }
  }

  /** Begins before the ports open, so that the others accept the first forwarded request. */
  private void shareAdminTokens() {
    DefaultAccess access = authenticator.defaults();
    cluster.announce(() -> ClusterView.NodeProfile.starting(Optional.of(access.tokenHash())));
    access.trust(
        new DefaultAccess.Members(cluster::adminTokenHashes, cluster::hostsWithoutAdminToken));
  }

  private void startBroker() throws Exception {
    var timing = Nsqlookupds.Timing.of(settings.auth().httpClientRequestTimeout());
    lookupds = new Nsqlookupds(system, settings.lookup().lookupdTcpAddress(), timing);
    broker = newBroker();
    site.ifPresent(state -> state.applyTo(broker));
    broker.stats().certificates(certificates::expiries);
    broker.stats().reloads(this::reloads);
    keys.ifPresent(each -> each.countIn(broker.stats().rejections()));
    if (isShared()) {
      RemoteWatch.useHeartbeats(system, () -> cluster.others(system.address()));
    }
    broker.servingPeers(this::servingPeers);
    cluster.exchange(broker.stats().traffic());
    settingsSync = new TopicSettingsSync(system, () -> cluster.others(system.address()));
    settingsSync.serve(broker);
    backlog = new Backlog(system, broker, cluster::hasSuccessor, shutdown::request);
    status = newStatus();
  }

  private void awaitRegistry() throws Exception {
    awaitOthers(
        "reading the lookup registry of the other nodes",
        cluster.syncRegistry(),
        Timeouts.START_STEP);
  }

  private void openPorts(LoadedSettings loaded, PortCheck reserved) throws Exception {
    reserved.close();
    authenticator.defaults().reload(); // now that the members are known
    tcp = listenTcp();
    http.bind(broker, lookup, lookupds, loaded, this::info, this::self, status);
    lookupTcp = listenLookupTcp();
    AkkaStartupLog.restorePorts();
    cluster.announce(this::profile); // lets other nodes see the catch-up progress
  }

  private void serve(RunningNode.Serving serving) throws Exception {
    ProducerInfo self = self();
    statsd = statsd(self);
    shutdown.drainWith(this::drain);
    serving.begins(shutdown::request, stopLimit());
    List<TopicName> stored = List.of();
    if (isShared()) {
      runTopics();
      stored = await("reading the stored topics", shutdown.unlessEnded(broker.topicsAtStart()));
      awaitListed(stored);
      nsqd.migrateInCluster(
          new ImportService(broker, store, settings.broker().maxMsgSize()),
          shutdown.unlessEnded(new CompletableFuture<Done>()));
    }
    announce(self, stored.size());
  }

  private boolean isShared() {
    return settings.store().store().isShared();
  }

  private Optional<ClusterKeys> clusterKeys() {
    return ClusterConfig.isAlone(settings)
        ? Optional.empty()
        : Optional.of(ClusterKeys.of(settings.cluster(), certificates));
  }

  private NodeAgreement newAgreement(LoadedSettings loaded) throws IOException {
    return new NodeAgreement(
        loaded,
        store,
        site,
        formats,
        Endpoint.parse(NodeActors.endpoint(system.address())),
        system.dispatchers().lookup(DispatcherSelector.blocking()));
  }

  /** The other nodes that are reachable, and that the lookup registry offers to clients. */
  private Set<Endpoint> servingPeers() {
    Set<String> listed =
        lookup.producers().stream()
            .map(node -> new Endpoint(node.broadcastAddress(), node.httpPort()).toString())
            .collect(Collectors.toSet());
    String self = cluster.self().endpoint();
    return cluster.members().stream()
        .filter(member -> member.isReachable() && listed.contains(member.profile().http()))
        .map(ClusterView.Member::endpoint)
        .filter(endpoint -> !endpoint.equals(self))
        .map(Endpoint::parse)
        .collect(Collectors.toSet());
  }

  private Settings settingsInEffect() {
    return agreement.isPresent() ? agreement.get().inEffect() : settings;
  }

  private LocalBroker newBroker() throws Exception {
    BrokerStore opened = store.open(system);
    if (isShared()) {
      lookup.follow(opened.leadership(), () -> opened.trouble().get().isEmpty());
      lookupds.follow(lookup.ledTopics());
    }
    var announcer =
        new TopicAnnouncer(lookup, isShared() ? Optional.empty() : Optional.of(lookupds));
    LocalBroker started =
        new LocalBroker(
            system,
            loops,
            settings,
            this::settingsInEffect,
            opened,
            announcer,
            new ChannelsElsewhere());
    lookup.describeWith(topic -> partitions(started, topic));
    return started;
  }

  private static CompletionStage<Partitions> partitions(LocalBroker broker, TopicName topic) {
    return broker
        .spec(topic)
        .thenApply(
            spec ->
                new Partitions(
                    spec.partitions(), spec.keyPartitions(), spec.isOrdered(), List.of()))
        .exceptionallyCompose(
            failure ->
                BrokerException.unwrap(failure) instanceof BrokerException rejection
                        && rejection.reason() == BrokerException.Reason.TOPIC_NOT_FOUND
                    ? CompletableFuture.completedStage(Partitions.NONE)
                    : CompletableFuture.failedStage(failure));
  }

  private TcpListener listenTcp() throws Exception {
    return bound(
        "--tcp-address",
        settings.broker().tcpAddress(),
        address ->
            broker.listen(
                address.listenAddress(),
                HeraldVersion.NSQ_VERSION,
                () -> store.siteId().orElse(""),
                tls,
                authenticator,
                AuditLog.auditing(new YouzanCommands(broker))));
  }

  private Optional<LookupListener.Bound> listenLookupTcp() throws Exception {
    if (settings.lookup().lookupTcpAddress().isEmpty()) {
      return Optional.empty();
    }
    int httpPort = http.lookup().orElseThrow();
    Rejections rejections = broker.stats().rejections();
    return Optional.of(
        listenLookup("--lookup-tcp-address", system, settings, lookup, httpPort, rejections));
  }

  private Optional<Integer> lookupTcpPort() {
    return lookupTcp.map(bound -> bound.address().getPort());
  }

  private void recoverStore() throws Exception {
    awaitOthers("recovering the store", store.recover(), store.recoveryLimit());
  }

  /** Starts to lead shards and serve topics. */
  private void runTopics() throws Exception {
    TransferDamper damper = cluster.dampTransfers(broker::isLoading);
    store.observe(cluster::reachable, damper);
    await("finding the stored topics", shutdown.unlessEnded(broker.findStoredTopics()));
    awaitOthers(
        "joining the cluster",
        store.join(system, broker),
        Timeouts.START_STEP.plus(settings.cluster().clusterJoinTimeout()));
    broker.startBalancing(damper);
  }

  private void importFromNsqd(PortCheck reserved) throws Exception {
    nsqd.run(
        new ImportService(broker, store, settings.broker().maxMsgSize()),
        () -> !await("listing the topics", broker.topics()).isEmpty(),
        shutdown.unlessEnded(new CompletableFuture<Done>()),
        () -> {
          reserved.releaseHttpPorts();
          return http.bindProbes(broker, status, "this node " + IMPORTING);
        });
  }

  /** Announces this node to consumers and other nodes once it can serve. */
  private void announce(ProducerInfo self, int sharedTopics) throws Exception {
    if (self.tcpPort() > 0) { // the port is -1 for a Unix socket
      lookup.announce(self);
      lookupds.announce(self);
    }
    if (sharedTopics > 0 && sharedTopics <= LocalBroker.AWAITED_TOPICS_MAX) {
      awaitLoaded();
    }
    await("announcing this node", shutdown.unlessEnded(lookup.started()));
    isReady = true;
    formats.onStarted();
    MetricsBroadcaster.start(
        system,
        broker.stats().metricsHistory().orElseThrow(),
        () -> cluster.others(system.address()));
  }

  /** Waits, with a timeout, until the stats include every stored topic. */
  private void awaitLoaded() {
    long begun = System.nanoTime();
    BrokerStats stats = broker.stats();
    while ((stats.isLoading() || stats.loadedTopics().size() < stats.topics().size())
        && System.nanoTime() - begun < LocalBroker.AWAITED_TOPICS_LIMIT.toNanos()
        && !shutdown.ended().toCompletableFuture().isDone()) {
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
    }
  }

  public static RunningNode start(LoadedSettings settings, RunningNode.Serving serving)
      throws Exception {
    try (PortCheck ports = PortCheck.reserve(settings.settings())) {
      StartupImport nsqd = StartupImport.find(settings, Path.of("").toAbsolutePath());
      try {
        Node node = new Node(settings, ports, nsqd);
        node.startUp(settings, serving, ports);
        return node.running();
      } catch (Exception failure) {
        nsqd.close();
        throw failure;
      }
    }
  }

  /** Starts a node that does not react to signals. */
  public static RunningNode start(LoadedSettings settings) throws Exception {
    return start(settings, (stop, limit) -> {});
  }

  private RunningNode running() {
    return new RunningNode(
        loops.api(),
        settings.broker().tcpAddress().withPort(tcp.port()),
        settings.http().httpAddress().withPort(http.http()),
        withPort(settings.http().httpsAddress(), http.https()),
        withPort(settings.lookup().lookupTcpAddress(), lookupTcpPort()),
        withPort(settings.lookup().lookupHttpAddress(), http.lookup()),
        withPort(settings.console().consoleAddress(), http.console()),
        clusterPort(),
        warnings(),
        store.repairs(),
        this::stop,
        this::stopLimit,
        shutdown.ended());
  }

  private static Optional<Endpoint> withPort(Optional<Endpoint> address, Optional<Integer> port) {
    return address.flatMap(given -> port.map(given::withPort));
  }

  private Optional<Endpoint> clusterPort() {
    Endpoint listen = settings.cluster().listenAddress();
    return system
        .address()
        .getPort()
        .map(port -> listen.port() == 0 ? listen.withPort(port) : listen);
  }

  private Duration stopLimit() {
    return settings
        .broker()
        .drainTimeout()
        .plus(cluster.isAlone() ? AFTER_DRAIN : Timeouts.LEAVING);
  }

  private List<String> warnings() {
    List<String> warnings = new ArrayList<>(http.consoleWarnings());
    warnings.addAll(store.warnings());
    warnings.addAll(nsqd.warnings());
    HeapSize.warning(store instanceof ReplicatedNodeStore).ifPresent(warnings::add);
    int possible = OpenFileLimit.ofThisProcess().connectionsMax();
    if (possible < Math.min(CONNECTIONS_EXPECTED, settings.broker().maxConnections())) {
      warnings.add(
          "the open file limit (ulimit -n) allows only about " + possible + " NSQ clients");
    }
    return warnings;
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

  /**
   * Finds the channels and settings that a topic being created here already has on other nodes of
   * the cluster and in external nsqlookupds.
   */
  private final class ChannelsElsewhere implements KnownChannels {
    @Override
    public CompletionStage<Listing> of(TopicName topic) {
      if (nsqd.isRunning()) { // an imported topic gets its channels from nsqd's files
        return CompletableFuture.completedFuture(Listing.NONE);
      }
      return settingsSync
          .whileCreating(topic, () -> retry(topic))
          .thenApply(listed -> listed.and(Listing.of(lookup.channelsElsewhere(topic))));
    }

    @Override
    public CompletionStage<Listing> retry(TopicName topic) {
      return cluster
          .syncRegistry() // a publish can arrive before startup has synced the registry
          .thenCompose(synced -> lookup.refresh(topic.value()))
          .thenCompose(fresh -> settingsSync.listing(topic, lookup.otherNodesWith(topic)))
          .thenCombine(external(topic), Listing::and);
    }

    private CompletionStage<Listing> external(TopicName topic) {
      return settings
              .broker()
              .tcpAddress()
              .isPath() // a node on a Unix socket does not use nsqlookupds
          ? CompletableFuture.completedFuture(Listing.NONE)
          : lookupds.listing(topic);
    }

    @Override
    public Duration retryTimeout() {
      return settings.lookup().lookupdRetryTimeout();
    }
  }

  /** Opens the port where nsqds register; {@code flag} names its setting in errors. */
  static LookupListener.Bound listenLookup(
      String flag,
      ActorSystem<?> system,
      Settings settings,
      LookupRegistry lookup,
      int httpPort,
      Rejections rejections)
      throws Exception {
    LookupListener.Identity identity =
        new LookupListener.Identity(
            settings.broker().broadcastAddress(), Host.name(), httpPort, HeraldVersion.NSQ_VERSION);
    return bound(
        flag,
        settings.lookup().lookupTcpAddress().orElseThrow(),
        address ->
            LookupListener.bind(
                system,
                address.host(),
                address.port(),
                lookup,
                identity,
                LookupListener.Limits.DEFAULT,
                rejections));
  }

  /** The address advertised to clients; broadcast ports may differ from bound ones. */
  private ProducerInfo self() {
    int tcpPort = orBound(settings.broker().broadcastTcpPort(), tcp.port());
    return new ProducerInfo(
        broadcast(tcpPort),
        Host.name(),
        settings.broker().broadcastAddress(),
        tcpPort,
        orBound(settings.broker().broadcastHttpPort(), http.http()),
        HeraldVersion.NSQ_VERSION,
        settings.broker().topologyZone(),
        settings.broker().topologyRegion());
  }

  private Optional<StatsdPush> statsd(ProducerInfo self) {
    return settings.statsd().isEnabled()
        ? Optional.of(
            StatsdPush.start(
                settings.statsd(), self.broadcastAddress(), self.httpPort(), broker.stats()))
        : Optional.empty();
  }

  private LocalNodeStatus newStatus() {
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
    var admin =
        new ClusterAdmin(
            cluster,
            store.replication(),
            () -> agreement.map(NodeAgreement::warnings).orElse(List.of()),
            () -> Optional.of(formats.describe()),
            lookup::topicsOf);
    admin.start(system);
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

  private Optional<String> startingBecause() {
    return isReady ? Optional.empty() : Optional.of(nsqd.isRunning() ? IMPORTING : "is starting");
  }

  private BrokerStats.Reloads reloads() {
    return new BrokerStats.Reloads(
        authenticator.hasUnusableFile(),
        ClusterAdmin.callersDiffer(cluster.members()),
        certificates.failures());
  }

  private ClusterView.NodeProfile profile() {
    return new ClusterView.NodeProfile(
        settings.node().nodeName(),
        broadcast(orBound(settings.broker().broadcastTcpPort(), tcp.port())),
        broadcast(orBound(settings.broker().broadcastHttpPort(), http.http())),
        lookupTcpPort().map(this::broadcast).orElse(""),
        http.lookup().map(this::broadcast).orElse(""),
        broker.partitions(),
        Math.round(broker.load()),
        store.replicas(),
        authenticator.checksum(),
        authenticator.hasUnusableFile(),
        Optional.of(authenticator.defaults().tokenHash()));
  }

  private String broadcast(int port) {
    return new Endpoint(settings.broker().broadcastAddress(), port).toString();
  }

  private NodeInfo info() {
    return new NodeInfo(Host.name(), tcp.port(), http.http(), broker.stats().startedAt());
  }

  private static int orBound(int announced, int bound) {
    return announced == 0 ? bound : announced;
  }

  /** Opens a port; {@code flag} is the setting that the operator may have to change. */
  static <L> L bound(String flag, Endpoint address, Function<Endpoint, CompletionStage<L>> binding)
      throws Exception {
    return await(flag + ": cannot listen on " + address, binding.apply(address));
  }

  static <T> T await(String what, CompletionStage<T> stage) throws Exception {
    return await(what, stage, Timeouts.START_STEP);
  }

  private static <T> T await(String what, CompletionStage<T> stage, Duration limit)
      throws Exception {
    try {
      return stage.toCompletableFuture().get(limit.toSeconds(), TimeUnit.SECONDS);
    } catch (ExecutionException failure) {
      throw new IllegalStateException(what, failure.getCause());
    } catch (TimeoutException slow) {
      throw new IllegalStateException(what + " took longer than " + GoDuration.format(limit), slow);
    }
  }

  /** Waits for a startup step that needs other nodes. Rethrows a rejection without wrapping it. */
  private void awaitOthers(String what, CompletionStage<Done> stage, Duration limit)
      throws Exception {
    try {
      await(what, shutdown.unlessEnded(stage), limit);
    } catch (IllegalStateException failure) {
      throw failure.getCause() instanceof IllegalStateException rejection ? rejection : failure;
    }
  }

  /**
   * Waits until all stored topics appear in the lookup registry, which takes a while after a full
   * cluster restart. A consumer that does not find its topic would not retry for a minute.
   */
  private void awaitListed(List<TopicName> stored) {
    Set<String> missing = new HashSet<>();
    stored.forEach(topic -> missing.add(topic.value()));
    long begun = System.nanoTime();
    long timeout = LISTED_WITHIN.toNanos();
    while (!missing.isEmpty() && System.nanoTime() - begun < timeout) {
      if (shutdown.ended().toCompletableFuture().isDone()) {
        throw new CancellationException("stopped while waiting for the stored topics");
      }
      if (missing.removeAll(Set.copyOf(lookup.topics()))) {
        long sofar = System.nanoTime() - begun;
        timeout =
            Math.min(LISTED_WITHIN.toNanos(), sofar + NEXT_LISTED_WITHIN.toNanos())
                + LISTING_PER_TOPIC.toNanos() * missing.size();
      } else {
        LockSupport.parkNanos(POLL_INTERVAL.toNanos() * (1 + stored.size() / TOPICS_PER_POLL));
      }
    }
    if (!missing.isEmpty()) {
      system
          .log()
          .warn(
              "{} stored topics are not listed yet, such as {}; starting anyway. /lookup"
                  + " lists each topic as soon as it has a leader",
              missing.size(),
              missing.iterator().next());
    }
  }

  /** Stops accepting clients, hands off partitions, lets clients finish, and stores progress. */
  private void drain() {
    Duration limit = settings.broker().drainTimeout();
    LOG.info("Stopping within {}", GoDuration.format(stopLimit()));
    if (cluster.hasSuccessor()) {
      broker
          .prepareHandOff()
          .toCompletableFuture()
          .completeOnTimeout(Done.getInstance(), limit.toMillis() / 2, TimeUnit.MILLISECONDS)
          .join();
    }
    long begun = System.nanoTime();
    statsd.ifPresent(StatsdPush::close);
    try {
      lookup.withdraw();
      if (!cluster.hasSuccessor()) {
        lookupds.close();
      }
      await("closing the TCP port", tcp.unbind());
      handOff(limit.dividedBy(HAND_OFF_DIVISOR));
      leaveLookupds();
      http.stopNsqd();
      Duration left = limit.minusNanos(System.nanoTime() - begun);
      Duration timeout = left.minus(left.dividedBy(STORE_DIVISOR));
      await("draining clients and channels", broker.drain(timeout));
      if (lookupTcp.isPresent()) {
        await("closing the lookup TCP port", lookupTcp.get().close());
      }
      http.stopLookup();
    } catch (Exception failure) {
      system.log().error("Shutdown did not complete cleanly; stopping anyway", failure);
    }
  }

  /**
   * Disconnects from external nsqlookupds, but first gives the new leaders time to register this
   * node's former topics there. A consumer looks up its topic once as soon as it loses its
   * connection, and that lookup must find a node.
   */
  private void leaveLookupds() throws Exception {
    if (cluster.hasSuccessor() && !lookupds.addresses().isEmpty()) {
      await(
          "waiting for the new leaders",
          new CompletableFuture<Done>()
              .completeOnTimeout(
                  Done.getInstance(), REGISTERED_WITHIN.toMillis(), TimeUnit.MILLISECONDS));
    }
    lookupds.close();
  }

  private void handOff(Duration timeout) throws Exception {
    if (!cluster.hasSuccessor()) {
      return;
    }
    try {
      broker.handOff().toCompletableFuture().get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException slow) {
      system
          .log()
          .warn(
              "Handing off partitions to other nodes took longer than {}; stopping"
                  + " anyway. Other nodes will take over the rest when this node's lease expires",
              GoDuration.format(Duration.ofMillis(timeout.toMillis())));
    } catch (ExecutionException failure) { // the shutdown continues with the drain
      system.log().warn("Cannot hand off partitions to other nodes; stopping anyway", failure);
    }
  }

  private void stop() {
    try {
      shutdown.run(loops);
    } catch (Exception failure) {
      system.log().error("Shutdown did not complete cleanly; stopping anyway", failure);
    }
    release();
  }

  private void release() {
    store.close();
    authenticator.close();
    tls.ifPresent(ServerTls::close);
    nsqd.eraseIfFailed(directory);
    directory.close();
    nsqd.close();
  }

  /**
   * Registers this node's topics and channels in the lookup registry and with nsqlookupds.
   *
   * @param lookupds empty with a shared store, where the nsqlookupds are updated from the registry
   */
  record TopicAnnouncer(LookupRegistry lookup, Optional<Nsqlookupds> lookupds)
      implements TopicListener {
    private void register(Registration registration) {
      lookup.registerOwn(registration);
      lookupds.ifPresent(all -> all.register(registration));
    }

    private void unregister(Registration registration) {
      lookup.unregisterOwn(registration);
      lookupds.ifPresent(all -> all.unregister(registration));
    }

    @Override
    public void topicOpened(TopicName topic) {
      register(Registration.of(topic));
    }

    @Override
    public LongSupplier registryVersion() {
      return lookup.version();
    }

    @Override
    public void published(TopicName topic, Supplier<Set<ChannelName>> channels) {
      lookup.registerPublished(topic, channels);
    }

    @Override
    public void topicDeleted(TopicName topic) {
      unregister(Registration.of(topic));
    }

    @Override
    public void topicLeft(TopicName topic) {
      lookup.unregisterMoved(topic);
    }

    @Override
    public void topicsFound(List<TopicName> topics) {
      lookup.tell(
          topics.stream()
              .<RegistryChange>map(topic -> new RegistryChange.Found(topic.value()))
              .toList());
    }

    @Override
    public void topicDefined(TopicName topic, TopicSpec spec) {
      if (!topic.isEphemeral()) {
        var layout =
            new TopicLayout(
                spec.partitions(), spec.keyPartitions(), spec.isOrdered(), spec.hasOverflow());
        lookup.tell(List.of(new RegistryChange.Store(Registration.of(topic), layout)));
      }
    }

    @Override
    public void topicAbsent(TopicName topic) {
      lookup.tell(List.of(new RegistryChange.Absent(topic.value())));
    }

    @Override
    public void topicRecovered(TopicName topic, Set<ChannelName> channels) {
      lookup.channels(topic.value()).stream()
          .map(ChannelName::new)
          .filter(channel -> !channel.isEphemeral() && !channels.contains(channel))
          .forEach(channel -> channelDeleted(topic, channel));
    }

    @Override
    public Map<TopicName, TopicSpec> announcedTopics() {
      Map<TopicName, TopicSpec> all = new HashMap<>();
      for (String topic : lookup.topics()) {
        lookup.layout(topic).ifPresent(layout -> all.put(new TopicName(topic), specOf(layout)));
      }
      return all;
    }

    @Override
    public Optional<TopicSpec> announcedSpec(TopicName topic) {
      return lookup.layout(topic.value()).map(TopicAnnouncer::specOf);
    }

    private static TopicSpec specOf(TopicLayout layout) {
      int pinned = layout.keyPartitions() < layout.partitions() ? layout.keyPartitions() : 0;
      return new TopicSpec(
          layout.partitions(), layout.isOrdered(), pinned, false, layout.hasOverflow());
    }

    @Override
    public void channelOpened(TopicName topic, ChannelName channel) {
      register(Registration.of(topic, channel));
    }

    @Override
    public void channelDeleted(TopicName topic, ChannelName channel) {
      unregister(Registration.of(topic, channel));
    }
  }
}
