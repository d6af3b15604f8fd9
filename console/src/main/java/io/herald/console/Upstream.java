package io.herald.console;

import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.common.http.WebClient;
import io.herald.config.Endpoint;
import io.herald.config.UpstreamSettings;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.server.HttpSite;
import io.herald.lookup.registry.Directory;
import io.herald.lookup.registry.Directory.NodeResponse;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.protocol.name.ServerAddress;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The directory of a standalone console, built from what nsqlookupds or the nsqds themselves
 * report. Directory changes are sent to all nsqlookupds.
 */
final class Upstream implements Directory, HttpSite {
  private static final long FRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * Timeout for the probe that detects Herald. Herald nodes respond immediately, and other servers
   * must not delay a page.
   */
  private static final Duration GREETING = Duration.ofSeconds(1);

  private final UpstreamSettings settings;
  private final Supplier<WebClient> client;
  private final Executor executor;
  private final Map<String, Boolean> heralds = new ConcurrentHashMap<>(); // by node name
  private volatile List<Endpoint> lookupds;
  private volatile Known newest = new Known(new TreeMap<>(), new TreeSet<>(), List.of(), List.of());
  private CompletionStage<Known> asked = CompletableFuture.completedFuture(newest);
  private long askedNanos = System.nanoTime() - FRESH_NANOS;

  /**
   * A snapshot of the directory.
   *
   * @param nodes the nodes by name
   * @param silent the servers that did not respond, listed as nodes so that views report them.
   *     Their earlier responses remain in the snapshot
   * @param clusters the clusters of the nsqlookupds that are Herald nodes
   */
  private record Known(
      NavigableMap<String, NodeResponse> nodes,
      NavigableSet<String> topics,
      List<ProducerInfo> silent,
      List<ClusterResponse> clusters) {}

  Upstream(UpstreamSettings settings, Supplier<WebClient> client, Executor executor) {
    this.settings = settings;
    this.client = client;
    this.executor = executor;
    this.lookupds = settings.upstreamLookupds();
  }

  /** Queries the servers again if the last responses are a second old; the stage never fails. */
  synchronized CompletionStage<?> refresh() {
    if (System.nanoTime() - askedNanos >= FRESH_NANOS) {
      askedNanos = System.nanoTime();
      asked = ask().thenApply(known -> newest = known);
    }
    return asked;
  }

  /** Forces the next {@link #refresh} to query the servers, so that it sees recent changes. */
  synchronized void expire() {
    askedNanos = System.nanoTime() - FRESH_NANOS;
  }

  /** The servers that did not respond. */
  List<Problem> problems() {
    return newest.silent.stream()
        .map(each -> new Problem(Nodes.name(each), "it is not responding"))
        .toList();
  }

  List<String> lookupds() {
    return lookupds.stream().map(Endpoint::toString).toList();
  }

  /** Replaces the nsqlookupds. */
  void moveTo(List<Endpoint> others) {
    lookupds = List.copyOf(others);
    expire();
  }

  private CompletionStage<Known> ask() {
    Known known = new Known(new TreeMap<>(), new TreeSet<>(), new ArrayList<>(), new ArrayList<>());
    List<CompletionStage<?>> requests = new ArrayList<>();
    lookupds.forEach(lookupd -> requests.add(askLookupd(lookupd, known)));
    settings.upstreamNsqds().forEach(nsqd -> requests.add(askNsqd(nsqd, known)));
    return Nodes.all(requests)
        .thenCompose(done -> Nodes.all(known.nodes.keySet().stream().map(this::greet).toList()))
        .thenApply(done -> known.silent.isEmpty() ? known : withFormer(known));
  }

  private CompletionStage<?> askLookupd(Endpoint lookupd, Known known) {
    CompletionStage<JsonNode> cluster =
        get(lookupd, "/cluster", Nodes.SHORT_TIMEOUT)
            .exceptionally(silence -> MissingNode.getInstance());
    return get(lookupd, "/nodes", Nodes.SHORT_TIMEOUT)
        .thenCombine(get(lookupd, "/topics", Nodes.SHORT_TIMEOUT), List::of)
        .thenCombine(cluster, (both, members) -> add(known, both.get(0), both.get(1), members))
        .exceptionally(silence -> addSilent(known, lookupd));
  }

  private CompletionStage<?> askNsqd(Endpoint nsqd, Known known) {
    return get(nsqd, "/info", Nodes.SHORT_TIMEOUT)
        .thenCombine(
            get(nsqd, "/stats?format=json&include_clients=false", Nodes.SHORT_TIMEOUT),
            (info, stats) -> add(known, producer(info), stats))
        .exceptionally(silence -> addSilent(known, nsqd));
  }

  /**
   * Retains the entries of an unresponsive nsqlookupd, because its nsqds keep running without it.
   */
  private Known withFormer(Known known) {
    newest.nodes.forEach(known.nodes::putIfAbsent);
    known.topics.addAll(newest.topics);
    return known;
  }

  /** Adds an nsqlookupd's response; only a Herald node also reports a cluster. */
  private static Known add(Known known, JsonNode nodes, JsonNode topics, JsonNode cluster) {
    synchronized (known) {
      nodes.path("producers").forEach(node -> add(known, producer(node), node));
      topics.path("topics").forEach(topic -> known.topics.add(topic.asText()));
      if (cluster.path("members").isArray()) {
        known.clusters.add(HeraldJson.MAPPER.convertValue(cluster, ClusterResponse.class));
      }
      return known;
    }
  }

  private static Known addSilent(Known known, Endpoint address) {
    synchronized (known) {
      known.silent.add(
          new ProducerInfo(
              address.toString(), address.host(), address.host(), 0, address.port(), "", "", ""));
      return known;
    }
  }

  private static ProducerInfo producer(JsonNode json) {
    String host = json.path("broadcast_address").asText();
    return new ProducerInfo(
        json.path("remote_address").asText(host),
        json.path("hostname").asText(),
        host,
        json.path("tcp_port").asInt(),
        json.path("http_port").asInt(),
        json.path("version").asText(),
        json.path("topology_zone").asText(),
        json.path("topology_region").asText());
  }

  /** Adds a node and its topics, as listed by an nsqlookupd or by the node itself. */
  private static Known add(Known known, ProducerInfo node, JsonNode listed) {
    if (!ServerAddress.isValid(node.broadcastAddress(), node.httpPort())) {
      return known; // it cannot be reached
    }
    SortedMap<String, Boolean> tombstones = new TreeMap<>(); // by topic
    for (int i = 0; i < listed.path("topics").size(); i++) {
      JsonNode topic = listed.path("topics").get(i);
      tombstones.put(
          topic.path("topic_name").asText(topic.asText()),
          listed.path("tombstones").path(i).asBoolean());
    }
    synchronized (known) {
      known.topics.addAll(tombstones.keySet());
      NodeResponse before = known.nodes.get(Nodes.name(node));
      if (before != null) {
        for (int i = 0; i < before.topics().size(); i++) {
          tombstones.merge(before.topics().get(i), before.tombstones().get(i), Boolean::logicalOr);
        }
      }
      known.nodes.put(
          Nodes.name(node),
          new NodeResponse(
              node, List.copyOf(tombstones.keySet()), List.copyOf(tombstones.values())));
      return known;
    }
  }

  /** Checks once whether a node runs Herald, which provides more data. */
  private CompletionStage<?> greet(String node) {
    if (heralds.containsKey(node)) {
      return CompletableFuture.completedFuture(null);
    }
    return get(Endpoint.parse(node), "/ready", GREETING)
        .handle((answer, none) -> heralds.put(node, none == null && answer.has("ready")));
  }

  /** GETs JSON; any status is accepted, because {@code /ready} is 503 while a node is not ready. */
  private CompletionStage<JsonNode> get(Endpoint address, String target, Duration timeout) {
    return new WebServer(client, address.url("http"), timeout)
        .get(target)
        .thenApply(
            answer -> {
              try {
                return HeraldJson.MAPPER.readTree(answer.body);
              } catch (IOException notJson) {
                throw new HttpError(
                    502, Nodes.SILENT, address + " sent a response that is not JSON");
              }
            });
  }

  /** Applies a change on all nsqlookupds and returns the best response. */
  @Override
  public CompletionStage<HttpResponse> handle(HttpRequest request) {
    String target = request.getUri().toRelative().toString();
    CompletionStage<HttpResponse> best =
        CompletableFuture.completedFuture(HttpResponse.create().withStatus(404));
    for (Endpoint lookupd : lookupds) {
      CompletionStage<HttpResponse> answer =
          new WebServer(client, lookupd.url("http") + target, Nodes.SHORT_TIMEOUT)
              .post("")
              .handle(
                  (reply, failure) ->
                      HttpResponse.create()
                          .withStatus(failure == null ? reply.status : 502)
                          .withEntity(
                              HttpEntities.create(failure == null ? reply.body : new byte[0])));
      best = best.thenCombine(answer, (one, other) -> one.status().isSuccess() ? one : other);
    }
    return best.thenApplyAsync(Function.identity(), executor);
  }

  @Override
  public Optional<TopicResponse> lookup(String topic) {
    Known known = newest;
    if (!known.topics.contains(topic)) {
      return Optional.empty();
    }
    Stream<NodeResponse> active =
        known.nodes.values().stream().filter(node -> isActive(node, topic));
    return Optional.of(new TopicResponse(List.of(), active.map(NodeResponse::producer).toList()));
  }

  private static boolean isActive(NodeResponse node, String topic) {
    int at = node.topics().indexOf(topic);
    return at >= 0 && !node.tombstones().get(at);
  }

  @Override
  public List<String> topics() {
    return List.copyOf(newest.topics);
  }

  /**
   * The channels of a topic. Called only for topics that no node has, and only from the HTTP
   * threads, which may block.
   */
  @Override
  public List<String> channels(String topic) {
    String target = "/channels?topic=" + Paths.encode(topic);
    return lookupds.stream()
        .map(lookupd -> get(lookupd, target, Nodes.SHORT_TIMEOUT))
        .map(answer -> answer.exceptionally(none -> MissingNode.getInstance()))
        .flatMap(answer -> answer.toCompletableFuture().join().path("channels").valueStream())
        .map(JsonNode::asText)
        .distinct()
        .sorted()
        .toList();
  }

  @Override
  public List<NodeResponse> nodes() {
    return List.copyOf(newest.nodes.values());
  }

  @Override
  public List<ProducerInfo> producers() {
    Known known = newest;
    return Stream.concat(
            known.nodes.values().stream().map(NodeResponse::producer), known.silent.stream())
        .toList();
  }

  /** All Herald nodes, whether or not they belong to the cluster of one of the nsqlookupds. */
  ClusterResponse cluster() {
    Known known = newest;
    List<MemberResponse> members = new ArrayList<>();
    String leader = "";
    for (ClusterResponse each : known.clusters) {
      members.addAll(each.members());
      leader = leader.isEmpty() ? each.leader() : leader;
    }
    Set<String> seen = new TreeSet<>();
    members.removeIf(
        member -> member.reachable() && !known.nodes.containsKey(member.httpAddress()));
    members.removeIf(member -> !seen.add(member.httpAddress()));
    known.nodes.forEach(
        (name, node) -> {
          if (heralds.getOrDefault(name, false) && seen.add(name)) {
            members.add(member(name, node.producer()));
          }
        });
    ClusterResponse store =
        known.clusters.stream()
            .filter(each -> !each.groups().isEmpty())
            .findFirst()
            .orElse(new ClusterResponse("", "", "", List.of()));
    return new ClusterResponse(
        "",
        "",
        leader,
        members,
        store.nodes(),
        store.groups(),
        store.warnings(),
        store.site(),
        store.format());
  }

  private static MemberResponse member(String name, ProducerInfo node) {
    String tcp = new Endpoint(node.broadcastAddress(), node.tcpPort()).toString();
    return new MemberResponse(
        node.hostname(), "", "up", List.of(), true, "", tcp, name, "", "", -1, -1, List.of());
  }
}
