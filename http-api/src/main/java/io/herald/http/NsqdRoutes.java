package io.herald.http;

import akka.Done;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import io.herald.broker.Broker;
import io.herald.broker.auth.Caller;
import io.herald.broker.imports.ImportService;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Change;
import io.herald.broker.request.Change.DropHeld;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.stats.MetricsHistory;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.BrokerSettings;
import io.herald.config.HeraldVersion;
import io.herald.config.LoadedSettings;
import io.herald.config.StoreSettings;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.metrics.NodeMetrics;
import io.herald.http.operation.BackupOperations;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.operation.NodeOperations;
import io.herald.http.operation.PublishOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.ApiDescription;
import io.herald.http.route.CallerBroker;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RecentAudit;
import io.herald.http.route.RouteTable;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.http.server.Lazy;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.InputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;

/** The nsqd HTTP endpoints (port 4151). */
public final class NsqdRoutes implements HttpSite {
  static final int PARTITIONS_MAX = 1024;
  private static final int HISTORY_TOPICS_MAX = 200;

  /**
   * The maximum number of concurrent backups. Each uses about 4 MiB and keeps deleted files on
   * disk.
   */
  private static final int BACKUPS_MAX = 4;

  /** A follower's positions may be this fraction of the client memory, and double when parsed. */
  private static final int POSITIONS_EXPANSION = 4;

  /**
   * Heap for a request to one partition or to one channel in it, for the reply, and for the retries
   * that a busy broker adds.
   */
  private static final long ASK_BYTES = 4096;

  /**
   * The number of partitions and channels that a request can involve without reserving memory. Up
   * to this number, the connection limit bounds memory use.
   */
  private static final long ASKED_UNCHARGED_MAX = 32;

  /** Heap for one topic or channel in /stats, while the response is built. */
  private static final long STATS_LINE_BYTES = 2048;

  private static final String INVALID_TOPIC = "INVALID_TOPIC";
  private static final String TOPIC_IS_SHARED =
      "all nodes share this topic, so it cannot be removed from just the tombstoned node;"
          + " to delete it everywhere, delete it on the lookup port first";

  /** The routes that clients call once for every few messages. */
  private static final Set<String> FREQUENT =
      Set.of(
          "/pub",
          "/pub_ext",
          "/mpub",
          "/message/cancel",
          "/channel/receive",
          "/channel/finish",
          "/channel/requeue",
          "/channel/touch");

  private final HttpRuntime runtime;
  private final Broker broker;
  private final LookupRegistry lookup;
  private final BrokerSettings settings;
  private final Supplier<NodeInfo> node;
  private final Lazy<RouteTable> routes;
  private final Optional<FastPath> fastPath;
  private final Set<Exchange> backups = new HashSet<>(); // being sent; guarded by itself

  /**
   * Creates the routes. {@code node} supplies the values of /info, because ports are known only
   * after binding.
   */
  public NsqdRoutes(
      HttpRuntime runtime,
      HttpGate gate,
      Broker broker,
      LookupRegistry lookup,
      Nsqlookupds lookupds,
      LoadedSettings settings,
      Supplier<NodeInfo> node,
      NodeStatus status) {
    this.runtime = runtime;
    this.broker = broker;
    this.lookup = lookup;
    this.settings = settings.settings().broker();
    this.node = node;
    this.fastPath =
        Optional.of(new FastPath(broker, this.settings, runtime.memory(), gate.isOpen(), FREQUENT));
    this.routes = new Lazy<>(() -> routes(gate, settings, lookupds, status));
  }

  private RouteTable routes(
      HttpGate gate, LoadedSettings settings, Nsqlookupds lookupds, NodeStatus status) {
    RouteTable routes =
        new RouteTable(runtime, gate, this::fanOutBytes).describedBy(ApiDescription.NSQD);
    addMonitoringTo(routes, status, settings);
    addPublishingTo(routes);
    addTopicChangesTo(routes);
    addNodeAdminTo(routes, status, new ConfigRoutes(settings, lookupds, node));
    Function<Exchange, Broker> brokers = CallerBroker.of(broker);
    ChannelRoutes.addTo(routes, brokers);
    DeadLetterRoutes.addTo(routes, brokers);
    ReplayRoute.addTo(routes, brokers);
    long maxMsgSize = this.settings.maxMsgSize();
    new ImportRoutes(runtime, new ImportService(broker, status.store(), maxMsgSize), maxMsgSize)
        .addTo(routes);
    ConnectionRoutes.addTo(routes, broker.stats());
    boolean isShared = settings.settings().store().store().isShared();
    ConsumeRoutes.addTo(
        routes,
        brokers,
        settings.settings().broker().maxReqTimeout(),
        topic -> !isShared && isOnSeveralNodes(topic));
    BooleanSupplier hasIndependentNodes = () -> !isShared && hasPeers(status, lookupds);
    Supplier<StoreSettings> store =
        () -> status.settingsInEffect().orElse(settings.settings()).store();
    ScheduleRoutes schedules = new ScheduleRoutes(brokers, hasIndependentNodes, maxMsgSize);
    schedules.addTo(routes);
    ConfigureRoutes.addTo(routes, brokers, store, hasIndependentNodes, schedules);
    InspectRoutes.addTo(routes, brokers, hasIndependentNodes);
    ClusterRoutes.addProbesTo(routes, status, runtime, broker::unhealthyReason);
    DebugRoutes.addTo(routes, NodeOperations.DIAGNOSTICS, runtime);
    return routes;
  }

  private void addMonitoringTo(RouteTable routes, NodeStatus status, LoadedSettings loaded) {
    NodeMetrics ofNode = new NodeMetrics(broker, status::cluster);
    var metrics = new MetricsRoute(broker, ofNode, loaded.settings().http().metricsDetail());
    routes
        .addNow(NodeOperations.INFO, exchange -> info())
        .add(MonitorOperations.STATS, this::stats)
        .add(MonitorOperations.DIAGNOSIS, this::diagnose)
        .add(MonitorOperations.HISTORY, this::statsHistory)
        .add(MonitorOperations.METRICS, metrics::metrics);
  }

  private void addPublishingTo(RouteTable routes) {
    PublishRoutes publish = new PublishRoutes(runtime, broker, settings);
    routes
        .add(PublishOperations.PUB, publish::pub)
        .add(PublishOperations.PUB_EXT, publish::pub)
        .add(PublishOperations.MPUB, publish::mpub)
        .add(PublishOperations.CANCEL, publish::cancel)
        .add(PublishOperations.LOGS, new OtlpRoute(runtime, broker, settings)::logs);
  }

  private void addTopicChangesTo(RouteTable routes) {
    routes
        .add(TopicOperations.CREATE, this::createTopic)
        .add(TopicOperations.EXPAND, this::expandTopic)
        .add(TopicOperations.DELETE, onTopic(this::deleteTopic))
        .add(TopicOperations.EMPTY, this::emptyTopic)
        .add(TopicOperations.PAUSE, pauseTopic(true))
        .add(TopicOperations.UNPAUSE, pauseTopic(false))
        .add(ChannelOperations.DELETE, this::deleteChannel)
        .add(ChannelOperations.EMPTY, onChannel(EmptyChannel::new))
        .add(ChannelOperations.PAUSE, pauseChannel(true))
        .add(ChannelOperations.UNPAUSE, pauseChannel(false));
  }

  private CompletionStage<Done> emptyTopic(Exchange exchange) {
    TopicName topic = exchange.topic(INVALID_TOPIC);
    if (exchange.query().isTrue("dry_run")) {
      throw HttpError.invalid("dry_run: must be false; see /topic/undo");
    }
    return broker.change(
        topic, exchange.query().isTrue("channels") ? new EmptyTopic() : new DropHeld());
  }

  private void addNodeAdminTo(RouteTable routes, NodeStatus status, ConfigRoutes config) {
    routes
        .addNow(
            MonitorOperations.AUDIT,
            it -> RecentAudit.of(runtime.system()).newest(it.query().number("limit")))
        .add(BackupOperations.DOWNLOAD, exchange -> backup(exchange, status))
        .add(BackupOperations.CONTINUE, exchange -> follow(exchange, status))
        .add(BackupOperations.RECORD, exchange -> backupStored(exchange, status))
        .add(BackupOperations.FORGET, any -> status.forgetBackups())
        .add(NodeOperations.OPTION, config::config)
        .add(NodeOperations.SET_OPTION, config::config)
        .addNow(NodeOperations.SET_YOUZAN_LOG_LEVEL, LogLevels::setYouzan)
        .addNow(NodeOperations.BLOCK_RATE, DebugRoutes::setBlockRate)
        .addNow(NodeOperations.FREE_MEMORY, DebugRoutes::freeMemory);
  }

  /** Whether publishers may also use other nodes, even if no topic is on them yet. */
  private static boolean hasPeers(NodeStatus status, Nsqlookupds lookupds) {
    return status.cluster().members().size() > 1 || !lookupds.addresses().isEmpty();
  }

  private boolean isOnSeveralNodes(TopicName topic) {
    return lookup.lookup(topic.value()).filter(found -> found.producers().size() > 1).isPresent();
  }

  @Override
  public CompletionStage<HttpResponse> handle(HttpRequest request) {
    return routes.get().handle(request);
  }

  @Override
  public Optional<FastPath> fastPath() {
    return fastPath;
  }

  private long fanOutBytes(Exchange exchange) {
    String name = exchange.queryOrEmpty("topic");
    Map<TopicName, TopicStats> topics = broker.stats().topics();
    if (name.isEmpty() && exchange.path().equals("/stats")) {
      // The first burst of requests has no earlier responses to estimate from.
      long lines = topics.values().stream().mapToLong(each -> 1L + each.channels().size()).sum();
      return lines > ASKED_UNCHARGED_MAX ? lines * STATS_LINE_BYTES : 0;
    }
    TopicStats topic = TopicName.isValid(name) ? topics.get(new TopicName(name)) : null;
    if (topic == null || exchange.path().equals("/metrics")) { // it reserves its own memory
      return 0;
    }
    int partitions = exchange.path().equals("/stats") ? 1 : topic.partitionCount();
    long asked = partitions * (1L + topic.channels().size());
    return asked > ASKED_UNCHARGED_MAX ? asked * ASK_BYTES : 0;
  }

  private CompletionStage<HttpResponse> backup(Exchange exchange, NodeStatus status) {
    Set<String> topics = Set.copyOf(exchange.query().all("topic"));
    return sendPoint(exchange, () -> status.backups().open(topics));
  }

  private CompletionStage<HttpResponse> follow(Exchange exchange, NodeStatus status) {
    NodeStatus.Points points = status.backups();
    Optional<String> after = exchange.query().find("after");
    if (after.filter(id -> !id.matches("[0-9a-f]{16}")).isPresent()) {
      throw HttpError.invalid("after: must be 16 hexadecimal digits");
    }
    OptionalLong previous = after.stream().mapToLong(HexFormat::fromHexDigitsToLong).findAny();
    long bytesMax = runtime.memory().bytesMax() / POSITIONS_EXPANSION;
    var tooLong = new HttpError(413, "BODY_TOO_BIG", "the backup has too many logs for this heap");
    return exchange
        .body(bytesMax, tooLong)
        .thenCompose(
            body ->
                exchange.withMemory(
                    (long) body.length * POSITIONS_EXPANSION / 2,
                    () -> sendPoint(exchange, () -> points.follow(previous, body))));
  }

  private CompletionStage<HttpResponse> sendPoint(Exchange exchange, Supplier<InputStream> point) {
    return CompletableFuture.supplyAsync(
        () -> {
          Runnable ended = beginBackup(exchange);
          try {
            return exchange.whileAuthorized(Responses.stream(point.get(), ended));
          } catch (RuntimeException failure) {
            ended.run();
            throw failure instanceof IllegalStateException
                ? new HttpError(503, "NO_BACKUP", failure.getMessage())
                : failure;
          }
        },
        exchange.account());
  }

  /** Counts a backup, before it opens any files, until the returned action runs. */
  private Runnable beginBackup(Exchange exchange) {
    synchronized (backups) {
      backups.removeIf(Exchange::isDisconnected); // their streams may never start
      if (backups.size() == BACKUPS_MAX) {
        String message = "this node is already sending %d backups; try again later";
        throw new HttpError(503, "NOT_AVAILABLE", message.formatted(BACKUPS_MAX));
      }
      backups.add(exchange);
    }
    return () -> {
      synchronized (backups) {
        backups.remove(exchange);
      }
    };
  }

  private static CompletionStage<Done> backupStored(Exchange exchange, NodeStatus status) {
    QueryParameters query = exchange.query();
    long began = query.number("began", 1, Long.MAX_VALUE, 0);
    if (began == 0) {
      throw HttpError.invalid("began: missing; add the time in milliseconds since 1970");
    }
    Optional<Duration> interval =
        query.duration("interval", Duration.ofMillis(1), Duration.ofDays(365));
    return status.backupStored(
        began, interval.orElse(Duration.ZERO), exchange.idHeader("Herald-Destination"));
  }

  /** The routes, which also authorize requests that are forwarded to other nodes. */
  public RouteTable routes() {
    return routes.get();
  }

  private String health(Exchange exchange) {
    return broker
        .rejectionReason()
        .map(reason -> "NOK - " + exchange.disclosed(reason))
        .orElse("OK");
  }

  private HttpResponse info() {
    NodeInfo now = node.get();
    return Responses.json(
        HeraldJson.MAPPER
            .createObjectNode()
            .put("version", HeraldVersion.NSQ_VERSION)
            .put("broadcast_address", settings.broadcastAddress())
            .put("hostname", now.hostname())
            .put("http_port", now.httpPort())
            .put("tcp_port", now.tcpPort())
            .put("start_time", now.startedAt().getEpochSecond())
            .put("max_heartbeat_interval", settings.maxHeartbeatInterval().toNanos())
            .put("max_output_buffer_size", settings.maxOutputBufferSize())
            .put("max_output_buffer_timeout", settings.maxOutputBufferTimeout().toNanos())
            .put("max_deflate_level", settings.maxDeflateLevel())
            .put("topology_zone", settings.topologyZone())
            .put("topology_region", settings.topologyRegion()));
  }

  private CompletionStage<HttpResponse> stats(Exchange exchange) {
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    StatsView view = StatsView.of(broker.stats(), exchange.query(), caller);
    boolean isJson = exchange.query().find("format").orElse("").equals("json");
    return broker
        .counted(view.named())
        .thenApplyAsync(
            done -> {
              String health = health(exchange);
              Optional<String> incomplete = broker.incompleteReason(view.named());
              return isJson
                  ? Responses.json(StatsView.StatsJson.write(view, health, incomplete))
                  : Responses.text(
                      StatsView.StatsText.write(view, health, incomplete, NodeClock.instant()));
            },
            exchange.account());
  }

  /** Diagnoses this node's parts of the channels. {@code AllNodes} covers all. */
  private CompletionStage<Diagnosis.Listing> diagnose(Exchange exchange) {
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    StatsView view = StatsView.of(broker.stats(), exchange.query(), caller);
    return broker
        .counted(view.named())
        .thenApplyAsync(
            done -> {
              List<ChannelState> channels = view.states(node.get().hostname());
              return new Diagnosis.Listing(Diagnosis.of(channels, NodeClock.instant()), false);
            },
            exchange.account());
  }

  /**
   * Serves the metrics history. Does not wait for topics that are still loading, so the node's own
   * graph is available immediately.
   */
  private CompletionStage<MetricsHistory.Result> statsHistory(Exchange exchange) {
    QueryParameters query = exchange.query();
    List<String> topics = query.all("topic");
    if (topics.size() > HISTORY_TOPICS_MAX) {
      throw HttpError.invalid("topic: must be given at most " + HISTORY_TOPICS_MAX + " times");
    }
    if (query.find("channel").isPresent() && topics.size() != 1) {
      throw HttpError.invalid("channel: must be given with exactly one topic");
    }
    int points = query.number("points");
    var span = MetricsHistory.Span.valueOf(query.either("span").toUpperCase(Locale.ROOT));
    return CompletableFuture.supplyAsync(
        () -> past(span, topics, points, query), exchange.account());
  }

  /** The metrics history of this node, or one that another node has sent to it. */
  private MetricsHistory.Result past(
      MetricsHistory.Span span, List<String> topics, int points, QueryParameters query) {
    String channel = query.find("channel").orElse("");
    List<MetricsHistory.Name> names =
        topics.isEmpty()
            ? List.of(new MetricsHistory.Name("", ""))
            : topics.stream().map(topic -> new MetricsHistory.Name(topic, channel)).toList();
    MetricsHistory history = broker.stats().metricsHistory().orElseThrow();
    return query.isTrue("others")
        ? history.ofOthers(
            span, Set.copyOf(query.all("without")), names, points, NodeClock.instant())
        : history.ofThisNode(span, names, points, NodeClock.instant());
  }

  private CompletionStage<Done> createTopic(Exchange exchange) {
    return broker.createTopic(
        exchange.topic(INVALID_TOPIC), partitions(exchange), isOrdered(exchange));
  }

  private CompletionStage<Done> deleteTopic(TopicName topic) {
    return lookup
        .refresh(topic.value())
        .thenCompose(
            fresh -> {
              if (lookup.isRemovedFromThisNode(topic)) {
                throw new HttpError(409, "TOPIC_IS_SHARED", TOPIC_IS_SHARED);
              }
              return deleted(broker.deleteTopic(topic), Registration.of(topic), "TOPIC_NOT_FOUND");
            });
  }

  private CompletionStage<Done> deleteChannel(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    return deleted(
        broker.change(topic, new DeleteChannel(channel)),
        Registration.of(topic, channel),
        "CHANNEL_NOT_FOUND");
  }

  /**
   * Treats a deletion as successful if another node has just performed it for the whole cluster.
   */
  private CompletionStage<Done> deleted(
      CompletionStage<Done> deletion, Registration subject, String notFound) {
    return deletion.exceptionallyCompose(
        failure -> {
          if (!HttpError.of(failure).code().equals(notFound)) {
            return deletion;
          }
          CompletionStage<Done> done = CompletableFuture.completedFuture(Done.getInstance());
          return lookup
              .refresh(subject.topic())
              .thenCompose(fresh -> lookup.isJustDeleted(subject) ? done : deletion);
        });
  }

  private CompletionStage<Expanded> expandTopic(Exchange exchange) {
    TopicName topic = exchange.topic(INVALID_TOPIC);
    int partitions = partitions(exchange);
    if (partitions == 0) {
      throw HttpError.invalid("partition_num: must be 1 to " + PARTITIONS_MAX);
    }
    if (!exchange.query().isTrue("remap-keys")) {
      return broker.expandTopic(topic, partitions, false);
    }
    return broker
        .ask(topic, new DescribePartition())
        .thenCompose(
            results -> {
              requireDrained(results.as(PartitionDescription.class).values(), partitions);
              return broker.expandTopic(topic, partitions, true);
            });
  }

  /** Rejects a remapping that would let new messages overtake an ordered channel's backlog. */
  private static void requireDrained(Collection<PartitionDescription> topic, int partitions) {
    for (PartitionDescription partition : topic) {
      boolean movesKeys = partition.order().keyPartitions() < partitions;
      for (ChannelLag lag : partition.contents().channels()) {
        boolean hasBacklog = lag.lagMessages() > 0 || partition.contents().held() > 0;
        if (movesKeys && hasBacklog && !lag.orderBy().isEmpty()) {
          throw HttpError.invalid(
              ("remap-keys: the ordered channel %s has unfinished messages, which new ones could"
                      + " overtake; stop the publishers and let it drain first")
                  .formatted(lag.channel()));
        }
      }
    }
  }

  /** The number of partitions, from Youzan's parameter; 0 if absent. */
  private static int partitions(Exchange exchange) {
    Optional<String> asked = exchange.query().find("partition_num");
    if (asked.isEmpty()) {
      return 0;
    }
    int partitions = asked.get().matches("[0-9]{1,4}") ? Integer.parseInt(asked.get()) : 0;
    if (partitions < 1 || partitions > PARTITIONS_MAX) {
      throw new HttpError(400, "INVALID_PARTITION_NUM");
    }
    return partitions;
  }

  /** Whether the topic should be ordered; {@code orderedmulti} is Youzan's name for it. */
  private static boolean isOrdered(Exchange exchange) {
    QueryParameters query = exchange.query();
    String asked = query.find("ordered").or(() -> query.find("orderedmulti")).orElse("false");
    if (!asked.equals("true") && !asked.equals("false")) {
      throw new HttpError(400, "INVALID_ORDERED");
    }
    return asked.equals("true");
  }

  private Function<Exchange, CompletionStage<?>> pauseTopic(boolean paused) {
    return onTopic(topic -> broker.change(topic, new PauseTopic(paused)));
  }

  private Function<Exchange, CompletionStage<?>> pauseChannel(boolean paused) {
    return onChannel(channel -> new PauseChannel(channel, paused));
  }

  /**
   * Creates the handler for a topic action. As in nsqd, an invalid name results in TOPIC_NOT_FOUND.
   */
  private static Function<Exchange, CompletionStage<?>> onTopic(
      Function<TopicName, CompletionStage<Done>> action) {
    return exchange -> {
      String name = exchange.query().require("topic", "MISSING_ARG_TOPIC");
      if (!TopicName.isValid(name)) {
        throw new BrokerException(BrokerException.Reason.TOPIC_NOT_FOUND, name);
      }
      return action.apply(new TopicName(name));
    };
  }

  private Function<Exchange, CompletionStage<?>> onChannel(Function<ChannelName, Change> change) {
    return exchange -> broker.change(exchange.topic(), change.apply(exchange.channel()));
  }
}
