package io.herald.node;

import static io.herald.node.Steps.await;
import static io.herald.node.Steps.bound;

import akka.Done;
import akka.actor.typed.ActorSystem;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.DefaultAccess;
import io.herald.broker.connection.CallerFileReloader;
import io.herald.broker.connection.TcpListener;
import io.herald.broker.imports.ImportService;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.shard.MetricsBroadcaster;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.statsd.StatsdPush;
import io.herald.broker.tls.CertificateWatch;
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.youzan.YouzanCommands;
import io.herald.cluster.membership.AkkaStartupLog;
import io.herald.cluster.membership.ClusterConfig;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.membership.SharedState;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Host;
import io.herald.config.LoadedSettings;
import io.herald.config.OpenFileLimit;
import io.herald.config.Settings;
import io.herald.http.NodeInfo;
import io.herald.http.route.AuditLog;
import io.herald.http.route.RecentAudit;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.tcp.LookupListener;
import io.herald.node.nsqd.StartupImport;
import io.herald.node.store.HeapSize;
import io.herald.node.tls.ClusterKeys;
import io.herald.node.tls.ClusterTls;
import io.herald.persistence.journal.DataDirectory;
import io.herald.protocol.name.TopicName;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** A node as a process runs it: ports, HTTP servers, gossip and TLS around a {@link NodeCore}. */
public final class Node implements NodePorts {
  /** Startup warns if the node's limits allow fewer client connections than this. */
  private static final int CONNECTIONS_EXPECTED = 1000;

  private static final String IMPORTING = "is importing nsqd's files";

  private final LoadedSettings loaded;
  private final Settings settings;
  private final PortCheck reserved;
  private final StartupImport nsqd;
  private final RunningNode.Serving serving;
  private final CertificateWatch certificates = new CertificateWatch();
  private final Supplier<ClientTls> outgoingTls;
  private final Authenticator authenticator;
  private final Optional<ClusterKeys> keys;
  private final Optional<ServerTls> tls;
  private final NodeCore core;

  // The following components are each created once, while the core starts.
  private ActorSystem<Void> system;
  private HttpEndpoints http;
  private ClusterView cluster;
  private NodeLookups lookups;
  private LocalBroker broker;
  private TcpListener tcp;
  private Optional<LookupListener.Bound> lookupTcp;
  private Optional<AuditKeeper> audit = Optional.empty();
  private Optional<StatsdPush> statsd = Optional.empty();

  private Node(
      LoadedSettings loaded, PortCheck reserved, StartupImport nsqd, RunningNode.Serving serving)
      throws Exception {
    this.loaded = loaded;
    this.settings = loaded.settings();
    this.reserved = reserved;
    this.nsqd = nsqd;
    this.serving = serving;
    outgoingTls = ClientTls.watched(settings.tls(), certificates);
    authenticator = Authenticator.of(settings, outgoingTls);
    keys = // may throw, so do this before taking locks or opening ports
        ClusterConfig.isAlone(settings)
            ? Optional.empty()
            : Optional.of(ClusterKeys.of(settings.cluster(), certificates));
    tls =
        settings.tls().isEnabled()
            ? Optional.of(ServerTls.start(settings.tls(), certificates))
            : Optional.empty();
    core =
        new NodeCore(
            loaded, new ProcessEnvironment(settings, keys, reserved::releaseClusterPorts), this);
  }

  public static RunningNode start(LoadedSettings settings, RunningNode.Serving serving)
      throws Exception {
    try (PortCheck ports = PortCheck.reserve(settings.settings())) {
      StartupImport nsqd = StartupImport.find(settings, Path.of("").toAbsolutePath());
      try {
        Node node = new Node(settings, ports, nsqd, serving);
        node.core.start();
        node.broadcastMetrics();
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

  @Override
  public Membership join(ActorSystem<Void> started, SharedState shared) {
    system = started;
    certificates.start(system, CertificateWatch.INTERVAL);
    CallerFileReloader.start(system, authenticator);
    http = new HttpEndpoints(system, settings, tls, outgoingTls, authenticator);
    LookupRegistry lookup = LookupRegistry.start(system, settings);
    cluster = ClusterView.join(system, settings, lookup, shared, ClusterTls.gossipSystems(system));
    shareAdminTokens();
    audit = Optional.of(AuditKeeper.start(system, settings, cluster));
    ClusterTls.reconnectUnless(system, cluster::reachable);
    lookups = new NodeLookups(system, settings, lookup, cluster, nsqd::isRunning);
    return cluster;
  }

  /** Begins before the ports open, so that the others accept the first forwarded request. */
  private void shareAdminTokens() {
    DefaultAccess access = authenticator.defaults();
    cluster.announce(() -> ClusterView.NodeProfile.starting(Optional.of(access.tokenHash())));
    access.trust(cluster::adminTokenHashes);
  }

  @Override
  public TopicListener listener(BrokerStore store) {
    return lookups.listener(store);
  }

  @Override
  public KnownChannels knownChannels() {
    return lookups;
  }

  @Override
  public void attach(LocalBroker started) {
    broker = started;
    broker.stats().certificates(certificates::expiries);
    broker.stats().reloads(this::reloads);
    keys.ifPresent(each -> each.countIn(broker.stats().rejections()));
    cluster.exchange(broker.stats().traffic());
    lookups.serve(broker);
  }

  @Override
  public void prepare() throws Exception {
    core.awaitOthers(
        "reading the lookup registry of the other nodes",
        cluster.syncRegistry(),
        Timeouts.START_STEP);
    if (!settings.store().store().isShared()) {
      nsqd.run(
          importService(),
          () -> !await("listing the topics", broker.topics()).isEmpty(),
          core.shutdown().unlessEnded(new CompletableFuture<Done>()),
          () -> {
            reserved.releaseHttpPorts();
            return http.bindProbes(broker, core.status(), "this node " + IMPORTING);
          });
    }
  }

  private ImportService importService() {
    return new ImportService(broker, core.store(), settings.broker().maxMsgSize());
  }

  @Override
  public Optional<String> preparation() {
    return nsqd.isRunning() ? Optional.of(IMPORTING) : Optional.empty();
  }

  @Override
  public void open() throws Exception {
    reserved.close();
    authenticator.defaults().reload(); // now that the members are known
    tcp = listenTcp();
    http.bind(
        broker,
        lookups.registry(),
        lookups.lookupds(),
        loaded,
        this::info,
        this::self,
        core.status());
    lookupTcp = listenLookupTcp();
    AkkaStartupLog.restorePorts();
    cluster.announce(this::profile); // lets other nodes see the catch-up progress
  }

  private TcpListener listenTcp() {
    return bound(
        "--tcp-address",
        settings.broker().tcpAddress(),
        address ->
            broker.listen(
                address.listenAddress(),
                HeraldVersion.NSQ_VERSION,
                () -> core.store().siteId().orElse(""),
                tls,
                authenticator,
                AuditLog.auditing(new YouzanCommands(broker), RecentAudit.of(system))));
  }

  private Optional<LookupListener.Bound> listenLookupTcp() {
    if (settings.lookup().lookupTcpAddress().isEmpty()) {
      return Optional.empty();
    }
    int httpPort = http.lookup().orElseThrow();
    Rejections rejections = broker.stats().rejections();
    return Optional.of(
        NodeLookups.listen(
            "--lookup-tcp-address", system, settings, lookups.registry(), httpPort, rejections));
  }

  private Optional<Integer> lookupTcpPort() {
    return lookupTcp.map(bound -> bound.address().getPort());
  }

  @Override
  public void onServing() {
    statsd = statsd(self());
    serving.begins(core.shutdown()::request, core.stopLimit());
  }

  @Override
  public void announce(List<TopicName> sharedTopics) throws Exception {
    if (settings.store().store().isShared()) {
      lookups.awaitListed(sharedTopics, core.shutdown().ended().toCompletableFuture());
      nsqd.migrateInCluster(
          importService(), core.shutdown().unlessEnded(new CompletableFuture<Done>()));
    }
    lookups.announce(self());
  }

  @Override
  public CompletionStage<?> announced() {
    return lookups.registry().started();
  }

  private void broadcastMetrics() {
    MetricsBroadcaster.start(
        system,
        broker.stats().metricsHistory().orElseThrow(),
        () -> cluster.others(system.address()));
  }

  @Override
  public List<String> topicsOf(int shard) {
    return lookups.registry().topicsOf(shard);
  }

  @Override
  public void closeTcp() {
    statsd.ifPresent(StatsdPush::close);
    lookups.withdraw(core.hasSuccessor());
    await("closing the TCP port", tcp.unbind());
  }

  @Override
  public void closeHttp() {
    lookups.leaveLookupds(core.hasSuccessor());
    http.stopNsqd();
  }

  @Override
  public void closeLookups() {
    lookupTcp.ifPresent(port -> await("closing the lookup TCP port", port.close()));
    http.stopLookup();
  }

  @Override
  public void release(DataDirectory directory) {
    audit.ifPresent(AuditKeeper::close);
    authenticator.close();
    tls.ifPresent(ServerTls::close);
    nsqd.eraseIfFailed(directory);
  }

  private void stop() {
    core.stop();
    nsqd.close();
  }

  private RunningNode running() {
    return new RunningNode(
        core.loops().api(),
        settings.broker().tcpAddress().withPort(tcp.port()),
        settings.http().httpAddress().withPort(http.http()),
        withPort(settings.http().httpsAddress(), http.https()),
        withPort(settings.lookup().lookupTcpAddress(), lookupTcpPort()),
        withPort(settings.lookup().lookupHttpAddress(), http.lookup()),
        withPort(settings.console().consoleAddress(), http.console()),
        clusterPort(),
        warnings(),
        core.store().repairs(),
        this::stop,
        core::stopLimit,
        core.shutdown().ended());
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

  private List<String> warnings() {
    List<String> warnings = new ArrayList<>(http.consoleWarnings());
    warnings.addAll(core.store().warnings());
    warnings.addAll(nsqd.warnings());
    HeapSize.warning(core.store().replication().isPresent()).ifPresent(warnings::add);
    int possible = OpenFileLimit.ofThisProcess().connectionsMax();
    if (possible < Math.min(CONNECTIONS_EXPECTED, settings.broker().maxConnections())) {
      warnings.add(
          "the open file limit (ulimit -n) allows only about " + possible + " NSQ clients");
    }
    return warnings;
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
        core.store().replicas(),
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
}
