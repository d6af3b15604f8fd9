package io.herald.http.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toMap;
import static java.util.stream.Collectors.toSet;

import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpRequest;
import akka.stream.javadsl.Sink;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.http.response.BeforeRetained;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.route.HttpGate;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.http.server.QueryTime;
import io.herald.lookup.registry.Directory;
import io.herald.lookup.registry.ProducerInfo;
import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The nodes that a request can reach: this one, the other nodes of the cluster, and registered
 * nsqds. Sends them nsqd HTTP API requests; requests to this node bypass the network.
 */
public final class Nodes {
  /** The timeout for queries. A node that takes longer is reported as not responding. */
  public static final Duration SHORT_TIMEOUT = Duration.ofSeconds(3);

  /**
   * How long an unresponsive node is skipped, so that it does not delay results from the others.
   */
  private static final Duration SILENT_FOR = Duration.ofSeconds(10);

  /** The error code for a node that is not responding. */
  public static final String SILENT = "NODE_UNAVAILABLE";

  /** The code for a node that has responded, but knows that topics may be missing. */
  static final String INCOMPLETE = "INCOMPLETE";

  private static final int FORBIDDEN = 403;

  /**
   * The maximum length of another server's text in an error, because errors are retained without
   * being charged to a memory budget.
   */
  private static final int ERROR_LENGTH_MAX = 500;

  /**
   * The memory charged for the buffers of a request to another node. This also limits the number of
   * sockets.
   */
  private static final int EXCHANGE_BYTES = 64 << 10;

  /** The number of entries at which cached node state is cleared, because nodes come and go. */
  private static final int REMEMBERED_MAX = 2_000;

  private final HttpRuntime runtime;
  private final HttpGate gate;
  private final Place place;
  private final boolean isAlone;
  private final Supplier<WebClient> client;

  /**
   * The combined limit for responses from all registered nsqds, because anyone can register as one.
   */
  private final HeapBudget nsqdShare;

  private final Map<String, Integer> httpsPorts = new ConcurrentHashMap<>();
  private final Map<String, Silence> silent = new ConcurrentHashMap<>();

  /** When a node stopped responding, on the monotonic clock, and why. */
  private record Silence(long sinceNanos, HttpError reason) {
    boolean isYoungerThan(Duration age) {
      return NodeClock.monotonicNanos() - sinceNanos < age.toNanos();
    }
  }

  /**
   * A node.
   *
   * @param name {@code broadcast_address:http_port}, as nsqadmin names it
   * @param isHerald whether it belongs to the cluster; otherwise it is an nsqd
   * @param version the NSQ version that it implements
   */
  public record Node(
      String name, String host, int httpPort, String version, boolean isSelf, boolean isHerald) {

    /** Sets the {@code node} field of an object from this node's response to the node's name. */
    public JsonNode mark(JsonNode answered) {
      return answered instanceof ObjectNode fields ? fields.put("node", name) : answered;
    }
  }

  /** A node's response. Its body is charged to the request's memory, or rejected with an error. */
  public record Reply(int status, byte[] body, ResponseMemory memory) {
    public Reply {
      memory.take(body.length);
    }

    /** Wraps an in-memory error response from this node. */
    public static Reply of(akka.http.javadsl.model.HttpResponse error, ResponseMemory memory) {
      HttpEntity.Strict body = (HttpEntity.Strict) error.entity();
      return new Reply(error.status().intValue(), body.getData().toArray(), memory);
    }

    public boolean isOk() {
      return status >= 200 && status < 300;
    }

    /** The body as JSON, or as a string if it is not JSON. */
    public JsonNode json() {
      memory.take(ResponseMemory.treeBytes(body));
      try {
        return HeraldJson.MAPPER.readTree(body);
      } catch (IOException text) {
        return HeraldJson.MAPPER.getNodeFactory().textNode(new String(body, UTF_8));
      }
    }

    /** Returns this reply, or throws the node's error. */
    public Reply orThrow() {
      if (isOk()) {
        return this;
      }
      JsonNode error = json();
      String message = error.path("message").asText(error.asText());
      throw new HttpError(status, cut(error.path("code").asText(message)), cut(message))
          .with(BeforeRetained.of(error));
    }
  }

  /** The error of one node, in Herald's error format. */
  public record Problem(String node, String code, String message, @JsonIgnore int status) {
    public Problem(String node, String code, String message) {
      this(node, code, message, 502);
    }

    public Problem(String node, HttpError error) {
      this(node, error.bareCode(), error.sentence(), error.status());
    }

    public boolean isNotFound() {
      return status == 404;
    }

    /** Whether the user must correct the request, whatever the other nodes say. */
    private boolean isAboutInput() {
      return status == 400 || status == 409 || status == 413;
    }

    /** A node that is not responding. */
    public Problem(String node, String message) {
      this(node, SILENT, message);
    }

    /** Whether the node has responded, so that the problem is about what it could not report. */
    public boolean hasResponded() {
      return code.equals(INCOMPLETE);
    }
  }

  /**
   * The responses from several nodes.
   *
   * @param problems the nodes that did not respond
   */
  public record Gathered<A>(Map<Node, A> answers, List<Problem> problems) {
    /** The responses by node name. */
    public Map<String, A> byName() {
      Map<String, A> byName = new TreeMap<>();
      answers.forEach((node, answer) -> byName.put(node.name(), answer));
      return byName;
    }

    /** Adds a problem for each response that knows why it is incomplete; "" means no reason. */
    public Gathered<A> withIncomplete(Function<A, String> reasonOf) {
      List<Problem> all = new ArrayList<>(problems);
      answers.forEach(
          (node, answer) -> {
            String reason = reasonOf.apply(answer);
            if (!reason.isEmpty()) {
              all.add(new Problem(node.name(), INCOMPLETE, reason));
            }
          });
      return new Gathered<>(answers, all);
    }

    /**
     * Returns these responses, or throws an error if there are none. It is a 404 only if no node
     * can have the subject.
     */
    public Gathered<A> orThrow() {
      if (!answers.isEmpty() || problems.isEmpty()) {
        return this;
      }
      Problem cause =
          problems.stream()
              .filter(Problem::isAboutInput)
              .findFirst()
              .or(() -> problems.stream().filter(each -> !each.isNotFound()).findFirst())
              .orElse(problems.get(0));
      throw cause.isAboutInput() || cause.isNotFound()
          ? new HttpError(cause.status(), cause.code(), cause.message())
          : new HttpError(502, "NODE_ERROR", cause.message());
    }
  }

  /** The elements of a list in all responses, each with the node that sent it. */
  public static List<JsonNode> elements(Gathered<JsonNode> gathered, String pointer) {
    List<JsonNode> all = new ArrayList<>();
    gathered
        .answers()
        .forEach((node, answer) -> answer.at(pointer).forEach(each -> all.add(node.mark(each))));
    return all;
  }

  /**
   * This node, and the services that it queries.
   *
   * @param self this node, whose ports are known only after binding; empty for a standalone console
   * @param own that node's nsqd endpoints
   * @param lookups the endpoints that accept directory changes
   * @param forwarding authorizes requests to other nodes
   * @param cluster the Herald nodes
   * @param isStoreShared whether every Herald node can serve all topics
   */
  public record Place(
      Optional<Supplier<ProducerInfo>> self,
      HttpSite own,
      HttpSite lookups,
      Forwarding forwarding,
      Directory directory,
      Supplier<ClusterResponse> cluster,
      BooleanSupplier isStoreShared) {}

  /**
   * Creates the list.
   *
   * @param isAlone whether only this node can be queried, because users authenticate with client
   *     certificates, which a node cannot forward
   */
  Nodes(
      HttpRuntime runtime,
      HttpGate gate,
      Place place,
      boolean isAlone,
      Supplier<WebClient> client) {
    this.gate = gate;
    this.runtime = runtime;
    this.place = place;
    this.isAlone = isAlone;
    this.client = client;
    // A standalone console has no publishers to leave memory for.
    this.nsqdShare =
        new HeapBudget("nsqds", runtime.memory().bytesMax() / (place.self().isPresent() ? 4 : 1));
  }

  public Place place() {
    return place;
  }

  /** The HTTP threads, with slow work charged to the user. */
  public QueryTime.Account account(Sender user) {
    return user.account(runtime);
  }

  /**
   * The node that handles requests for a shared store and for unknown names: this node, or the
   * first one that a standalone console has discovered.
   */
  public Node self() {
    if (place.self().isEmpty()) {
      List<Node> others = all();
      if (others.isEmpty()) {
        throw new HttpError(502, SILENT, "no nsqd has registered with the nsqlookupds");
      }
      return others.stream().filter(Node::isHerald).findFirst().orElse(others.get(0));
    }
    ProducerInfo own = place.self().get().get();
    String host = own.broadcastAddress();
    return new Node(
        name(host, own.httpPort()), host, own.httpPort(), HeraldVersion.NSQ_VERSION, true, true);
  }

  /** Whether the console is standalone, so all nodes are separate processes. */
  boolean isStandalone() {
    return place.self().isEmpty();
  }

  /** The name of a registered node. */
  public static String name(ProducerInfo node) {
    return name(node.broadcastAddress(), node.httpPort());
  }

  private static String name(String host, int port) {
    return port > 0 ? new Endpoint(host, port).toString() : host; // no port means a Unix socket
  }

  /** The names of the cluster's nodes, by address. */
  public Map<String, String> names() {
    return names(place.cluster().get().members());
  }

  /** The unique {@code --node-name}s of members, by address. */
  public static Map<String, String> names(List<MemberResponse> members) {
    Map<String, Long> uses =
        members.stream().collect(groupingBy(MemberResponse::name, Collectors.counting()));
    return members.stream()
        .filter(member -> !member.name().isEmpty() && uses.get(member.name()) == 1)
        .collect(toMap(MemberResponse::httpAddress, MemberResponse::name, (one, other) -> one));
  }

  /** The other nodes, if they cannot be queried. */
  public List<Problem> hidden() {
    String self = self().name();
    return !isAlone
        ? List.of()
        : place.directory().producers().stream()
            .map(Nodes::name)
            .filter(name -> !name.equals(self))
            .map(
                name ->
                    new Problem(
                        name, "NODE_HIDDEN", "it requires your certificate; open its own console"))
            .toList();
  }

  /**
   * Adds the members of a shared store's cluster that are down, and so were not asked. Their topics
   * fail over, but their clients and audit logs do not.
   */
  public List<Problem> withAbsent(List<Problem> problems) {
    Set<String> asked = all().stream().map(Node::name).collect(toSet());
    Stream<Problem> absent =
        place.cluster().get().members().stream()
            .filter(each -> !haveOwnTopics() && !each.reachable())
            .filter(each -> !asked.contains(each.httpAddress()))
            .map(
                each ->
                    new Problem(
                        each.httpAddress().isEmpty() ? each.address() : each.httpAddress(),
                        "the node is " + each.status()));
    return Stream.concat(problems.stream(), absent).toList();
  }

  public <A> Gathered<A> withAbsent(Gathered<A> gathered) {
    return new Gathered<>(gathered.answers(), withAbsent(gathered.problems()));
  }

  /** All nodes that can be queried, this one first. */
  public List<Node> all() {
    Map<String, Node> byName = new LinkedHashMap<>();
    if (place.self().isPresent()) {
      Node first = self();
      if (isAlone) {
        return List.of(first);
      }
      byName.put(first.name(), first);
    }
    Set<String> heralds =
        place.cluster().get().members().stream().map(MemberResponse::httpAddress).collect(toSet());
    for (ProducerInfo node : place.directory().producers()) {
      String name = name(node);
      byName.putIfAbsent(
          name,
          new Node(
              name,
              node.broadcastAddress(),
              node.httpPort(),
              node.version(),
              false,
              heralds.contains(name)));
    }
    unregistered().forEach(node -> byName.putIfAbsent(node.name(), node));
    return List.copyOf(byName.values());
  }

  /**
   * The independent nodes of the cluster that the registry does not list, because they are down,
   * starting or stopping. Any topic may be on them, so no result is complete without them.
   */
  private List<Node> unregistered() {
    if (!haveOwnTopics() || isAlone) {
      return List.of();
    }
    ClusterResponse cluster = place.cluster().get();
    Set<String> listed = place.directory().producers().stream().map(Nodes::name).collect(toSet());
    return cluster.members().stream()
        .filter(member -> !member.address().equals(cluster.self()))
        .map(MemberResponse::httpAddress)
        .filter(name -> name.matches(".+:[1-9][0-9]*") && !listed.contains(name))
        .filter(name -> isStandalone() || !name.equals(self().name()))
        .map(Endpoint::parse)
        .map(
            at ->
                new Node(
                    at.toString(), at.host(), at.port(), HeraldVersion.NSQ_VERSION, false, true))
        .toList();
  }

  /** The node with this name, or 404. */
  public Node named(String name) {
    return all().stream()
        .filter(node -> node.name().equals(name))
        .findFirst()
        .orElseThrow(
            () ->
                isAlone
                    ? new HttpError(403, "NODE_HIDDEN", "only that node's own console can show it")
                    : new HttpError(404, "NODE_NOT_FOUND", "there is no node " + name));
  }

  /**
   * The nodes to query or change for a topic: the ones that have or may have it, or only this node
   * if the store is shared.
   */
  public List<Node> of(String topic) {
    Set<String> names = namesWith(topic);
    List<Node> nodes =
        all().stream()
            .filter(node -> names.contains(node.name()) || !hasOwnTopics(node))
            .filter(node -> hasOwnTopics(node) || node.equals(self()))
            .toList();
    // This node gives the best error for an invalid name.
    Stream<Node> known = nodes.isEmpty() ? Stream.of(self()) : nodes.stream();
    return Stream.concat(known, unregistered().stream()).distinct().toList();
  }

  /** All Herald nodes that can be queried. */
  public List<Node> heralds() {
    return all().stream().filter(Node::isHerald).toList();
  }

  /** The Herald nodes that can serve a topic; nsqds cannot show their messages. */
  public List<Node> heralds(String topic) {
    return of(topic).stream().filter(Node::isHerald).toList();
  }

  /** The Herald nodes that can receive publishes for a topic. */
  public List<Node> receivers(String topic) {
    return haveOwnTopics() ? heralds(topic) : heralds();
  }

  /**
   * The names of all known topics, including topics on nodes that are unresponsive or have left.
   */
  public List<String> topics() {
    return place.directory().topics();
  }

  /** The names of the nodes that have a topic, or a part of it. */
  public Set<String> namesWith(String topic) {
    return place
        .directory()
        .lookup(topic)
        .map(found -> found.producers().stream().map(Nodes::name).collect(toSet()))
        .orElse(Set.of());
  }

  /** Whether each node stores its own topics, instead of sharing a store. */
  public boolean haveOwnTopics() {
    return !place.isStoreShared().getAsBoolean();
  }

  /** Whether changing a topic on this node leaves the other nodes unaffected. */
  public boolean hasOwnTopics(Node node) {
    return haveOwnTopics() || !node.isHerald();
  }

  /**
   * Whether a node has recently failed to respond. It is retried periodically while a page is open.
   */
  boolean isUnresponsive(Node node) {
    Silence silence = silent.get(node.name());
    return silence != null && silence.isYoungerThan(SILENT_FOR.multipliedBy(2));
  }

  /** Queries several nodes concurrently; the stage never fails. */
  public <A> CompletionStage<Gathered<A>> gather(
      Sender user, Collection<Node> nodes, Function<Node, CompletionStage<A>> call) {
    Map<Node, CompletableFuture<A>> asked = new LinkedHashMap<>();
    nodes.forEach(
        node -> asked.put(node, CompletableFuture.completedFuture(node).thenCompose(call)));
    return all(asked.values())
        .handleAsync(
            (done, failure) -> {
              Map<Node, A> answers = new LinkedHashMap<>();
              List<Problem> problems = new ArrayList<>();
              asked.forEach(
                  (node, answer) -> {
                    if (answer.isCompletedExceptionally()) {
                      Throwable reason = answer.handle((none, thrown) -> thrown).join();
                      problems.add(new Problem(node.name(), HttpError.of(reason)));
                    } else {
                      answers.put(node, answer.join());
                    }
                  });
              return new Gathered<>(answers, problems);
            },
            account(user));
  }

  public static CompletableFuture<Void> all(Collection<? extends CompletionStage<?>> stages) {
    return CompletableFuture.allOf(
        stages.stream()
            .map(CompletionStage::toCompletableFuture)
            .toArray(CompletableFuture<?>[]::new));
  }

  /** The elements of all lists, in order. */
  public static <T> CompletionStage<List<T>> joined(List<CompletionStage<List<T>>> lists) {
    return all(lists).thenApply(done -> lists.stream().flatMap(it -> result(it).stream()).toList());
  }

  /** GETs an nsqd API endpoint; an error response fails the stage. */
  public CompletionStage<JsonNode> get(Node node, Sender user, String target) {
    return ask(node, user, "GET", target, SHORT_TIMEOUT).thenApply(reply -> reply.orThrow().json());
  }

  /** GETs an endpoint from several nodes; the stage never fails. */
  public CompletionStage<Gathered<JsonNode>> get(
      Collection<Node> nodes, Sender user, String target) {
    return gather(user, nodes, node -> get(node, user, target));
  }

  /**
   * The first successful response. If there is none, fails, preferring to report unresponsive
   * nodes.
   */
  public CompletionStage<JsonNode> first(List<Node> of, Sender user, String target) {
    CompletionStage<JsonNode> answer = getNaming(of.get(0), user, target);
    for (Node next : of.subList(1, of.size())) {
      answer =
          answer.exceptionallyCompose(
              error ->
                  getNaming(next, user, target)
                      .exceptionallyCompose(
                          other ->
                              CompletableFuture.failedStage(isSilence(other) ? other : error)));
    }
    return answer;
  }

  /**
   * Like {@link #get}, but the response, or the error if there is none, includes the node's name.
   */
  private CompletionStage<JsonNode> getNaming(Node node, Sender user, String target) {
    return get(node, user, target)
        .thenApply(node::mark)
        .exceptionallyCompose(
            failure ->
                CompletableFuture.failedStage(
                    isSilence(failure)
                        ? silent(new Problem(node.name(), HttpError.of(failure)))
                        : failure));
  }

  /** The error for data that can only be on an unresponsive node. */
  public static HttpError silent(Problem of) {
    return new HttpError(
        502,
        SILENT,
        "node %s may have it, but is not responding: %s".formatted(of.node(), of.message()));
  }

  private static boolean isSilence(Throwable failure) {
    return HttpError.of(failure).code().equals(SILENT);
  }

  public CompletionStage<Reply> ask(
      Node node, Sender user, String method, String target, Duration timeout) {
    return ask(node, user, method, target, new byte[0], timeout);
  }

  /** Sends a request on the user's behalf, if authorized; fails if there is no usable response. */
  public CompletionStage<Reply> ask(
      Node node, Sender user, String method, String target, byte[] body, Duration timeout) {
    if (node.isSelf()) {
      return ask(place.own(), user.ask(method, target, body));
    }
    String sent = ownShare(target);
    return place
        .forwarding()
        .forward(
            node,
            user,
            method,
            sent,
            body,
            () -> askOther(node, user, method, sent, body, timeout));
  }

  /**
   * Restricts a statistics request to the node's own partitions, because the caller sums the
   * results of all nodes.
   */
  private static String ownShare(String target) {
    String stats = LeaderStats.PATH + "?";
    return target.startsWith(stats) && target.contains("topic=")
        ? stats + LeaderStats.LOCAL + "=true&" + target.substring(stats.length())
        : target;
  }

  /** Passes a request to this node's endpoints. */
  public CompletionStage<Reply> ask(HttpSite site, HttpRequest request) {
    return site.handle(request).thenCompose(answer -> read(ResponseMemory.of(request), answer));
  }

  /**
   * Reads a response. Rejects a streamed response, such as a backup, because it has no size limit.
   */
  public CompletionStage<Reply> read(
      ResponseMemory memory, akka.http.javadsl.model.HttpResponse answer) {
    if (!(answer.entity() instanceof HttpEntity.Strict whole)) {
      answer.entity().getDataBytes().runWith(Sink.cancelled(), runtime.materializer());
      return CompletableFuture.failedStage(
          HttpError.invalid("cluster: not supported by this endpoint; query each node separately"));
    }
    return CompletableFuture.supplyAsync(
        () -> new Reply(answer.status().intValue(), whole.getData().toArrayUnsafe(), memory),
        runtime.executor());
  }

  private CompletionStage<Reply> askOther(
      Node node, Sender user, String method, String target, byte[] body, Duration timeout) {
    forgetIfMany();
    Silence silence = silent.get(node.name());
    if (silence != null && silence.isYoungerThan(SILENT_FOR) && timeout.equals(SHORT_TIMEOUT)) {
      return CompletableFuture.failedStage(silence.reason());
    }
    // The others must not wait a minute for an unresponsive node.
    Duration limit = isUnresponsive(node) ? SHORT_TIMEOUT : timeout;
    Map<String, String> credentials = headers(node, user);
    return httpsPort(node, user, limit)
        .thenCompose(
            httpsPort ->
                send(node, user, httpsPort, target, credentials, method, body, limit)
                    .thenCompose(
                        reply -> {
                          int wanted = httpsPort(reply);
                          if (wanted == 0 || httpsPort != 0) {
                            return CompletableFuture.completedFuture(reply);
                          }
                          httpsPorts.put(node.name(), wanted);
                          return send(node, user, wanted, target, credentials, method, body, limit);
                        }));
  }

  /**
   * The user's credentials, sent only to nodes of this cluster. Anyone who can reach port 4160 can
   * register as an nsqd, and nsqds need no tokens.
   */
  public String credentials(Node node, Sender user) {
    return isMember(node) ? user.forwardedCredentials() : "";
  }

  private boolean isMember(Node node) {
    return place.self().isPresent() && node.isHerald();
  }

  /** The headers from which a node learns the user's rights. */
  private Map<String, String> headers(Node node, Sender user) {
    Map<String, String> headers =
        new TreeMap<>(gate.headersToForward(user.caller(), isMember(node)));
    if (!credentials(node, user).isEmpty()) {
      headers.put("Authorization", credentials(node, user));
    }
    return headers;
  }

  /**
   * A node's HTTPS port, or 0 if it accepts plain HTTP. An unknown port is discovered first, so
   * that credentials never cross the network in the clear by mistake. A node is also probed before
   * a slow request, so that a user does not wait a minute for a node that is down.
   */
  private CompletionStage<Integer> httpsPort(Node node, Sender user, Duration limit) {
    Integer known = httpsPorts.get(node.name());
    int port = known == null ? 0 : known;
    if (limit.equals(SHORT_TIMEOUT) && (known != null || !isMember(node))) {
      return CompletableFuture.completedFuture(port);
    }
    return send(node, user, port, "/ping", Map.of(), "GET", new byte[0], SHORT_TIMEOUT)
        .thenApply(
            reply -> {
              int wanted = port == 0 ? httpsPort(reply) : port;
              httpsPorts.put(node.name(), wanted);
              return wanted;
            });
  }

  private static int httpsPort(Reply reply) {
    return reply.status() == FORBIDDEN ? reply.json().path("https_port").asInt() : 0;
  }

  private CompletionStage<Reply> send(
      Node node,
      Sender user,
      int httpsPort,
      String target,
      Map<String, String> credentials,
      String method,
      byte[] body,
      Duration timeout) {
    WebRequest request =
        begin(node, httpsPort, target, timeout)
            .header("Accept", "application/vnd.nsq; version=1.0")
            .method(method, body);
    credentials.forEach(request::header);
    return receive(node, request, target, user.cancellation(method, target))
        .handleAsync(
            (answer, failure) -> {
              if (failure == null) {
                silent.remove(node.name());
                return new Reply(answer.status, answer.body, accountFor(node, user.memory()));
              }
              Throwable cause = HttpError.rootOf(failure);
              if (cause instanceof HttpError || cause instanceof BrokerException) {
                throw HttpError.of(cause); // not the remote node's fault
              }
              httpsPorts.remove(node.name()); // it may have restarted
              HttpError reason = reason(cause, timeout);
              silent.put(node.name(), new Silence(NodeClock.monotonicNanos(), reason));
              throw reason;
            },
            account(user));
  }

  private ResponseMemory accountFor(Node node, ResponseMemory memory) {
    return node.isHerald() ? memory : memory.within(nsqdShare);
  }

  /**
   * Sends a request and charges the response to the budget as it arrives. Canceling it closes the
   * connection, which cancels the work on the other node.
   */
  private CompletionStage<WebResponse> receive(
      Node node, WebRequest request, String target, Cancellation cancellation) {
    Signal until =
        target.split("\\?", -1)[0].equals("/channel/receive") ? Signal.INPUT_ENDED : Signal.CLOSED;
    if (cancellation.has(until)) {
      return CompletableFuture.failedStage(Cancellation.error());
    }
    HeapBudget budget = runtime.memory().budget();
    ResponseMemory memory = accountFor(node, new ResponseMemory(budget));
    long anyMax = ResponseMemory.bodyBytesMax(budget);
    long bytesMax = node.isHerald() ? anyMax : Math.min(anyMax, nsqdShare.bytesMax() / 3);
    WebRequest.Limit limit =
        (status, bytes) -> {
          WebRequest.require(bytes, bytesMax);
          memory.growTo(
              EXCHANGE_BYTES / 2 + 2 * bytes); // the chunks, plus the array that they are copied to
        };
    return CompletableFuture.completedFuture(request)
        .thenCompose(
            built -> {
              memory.take(EXCHANGE_BYTES);
              return cancellation.failing(client.get().send(built.limit(limit)), until);
            })
        .whenComplete((answer, failure) -> memory.close());
  }

  private void forgetIfMany() {
    if (silent.size() + httpsPorts.size() > REMEMBERED_MAX) {
      silent.clear();
      httpsPorts.clear();
    }
  }

  private static WebRequest begin(Node node, int httpsPort, String target, Duration timeout) {
    try {
      String server =
          httpsPort == 0
              ? new Endpoint(node.host(), node.httpPort()).url("http")
              : new Endpoint(node.host(), httpsPort).url("https");
      return new WebRequest(server + target, timeout);
    } catch (IllegalArgumentException rejected) {
      throw new HttpError(502, SILENT, "it " + rejected.getMessage());
    }
  }

  private static HttpError reason(Throwable failure, Duration timeout) {
    if (failure instanceof HttpTimeoutException || failure instanceof TimeoutException) {
      return new HttpError(502, SILENT, "no response within " + timeout.toSeconds() + " s");
    }
    String text =
        failure instanceof ConnectException
            ? "connection refused"
            : "cannot be reached: " + failure.getMessage();
    return new HttpError(502, SILENT, cut(text));
  }

  private static String cut(String text) {
    return text.length() > ERROR_LENGTH_MAX ? text.substring(0, ERROR_LENGTH_MAX) + "..." : text;
  }

  /** The result of a stage that has completed. */
  public static <T> T result(CompletionStage<T> answer) {
    return answer.toCompletableFuture().join();
  }
}
