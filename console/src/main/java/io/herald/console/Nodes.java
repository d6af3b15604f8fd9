package io.herald.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toMap;
import static java.util.stream.Collectors.toSet;

import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpRequest;
import akka.stream.javadsl.Sink;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.config.Endpoint;
import io.herald.config.HeapBudget;
import io.herald.config.HeraldVersion;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpError;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.lookup.registry.Directory;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.protocol.http.BoundedBody;
import io.herald.protocol.http.HttpUrl;
import io.herald.protocol.http.WholeAnswer;
import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpClient;
import java.net.http.HttpResponse;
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
import java.util.concurrent.Executor;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The nodes that the console shows: this one, the other nodes of the cluster, and registered nsqds.
 * Sends them requests of nsqd's HTTP API; this node gets them without a socket.
 */
final class Nodes {
  /** For queries; a node that takes longer is reported as not answering. */
  static final Duration SHORT_TIMEOUT = Duration.ofSeconds(3);

  /** For changes and searches: a node gives up after 60 s and says so. */
  static final Duration LONG_TIMEOUT = Duration.ofSeconds(65);

  /** For how long a silent node is not asked again, so that the others need not wait for it. */
  private static final Duration SILENT_FOR = Duration.ofSeconds(10);

  /** The code of errors because a node does not answer. */
  static final String SILENT = "NODE_SILENT";

  private static final int FORBIDDEN = 403;

  /** Characters of another server's text in an error. Errors are retained, and are not charged. */
  private static final int ERROR_LENGTH_MAX = 500;

  /** The buffers of a request to another node. This also limits the number of sockets. */
  private static final int EXCHANGE_BYTES = 64 << 10;

  /** Nodes come and go, so what is remembered of them is forgotten when it is this much. */
  private static final int REMEMBERED_MAX = 2_000;

  private final HttpRuntime runtime;
  private final Place place;
  private final boolean isAlone;
  private final Supplier<HttpClient> client;

  /** What the answers of all registered nsqds may take together, because anybody can be one. */
  private final HeapBudget nsqdShare;

  private final Map<String, Integer> httpsPorts = new ConcurrentHashMap<>();
  private final Map<String, Silence> silent = new ConcurrentHashMap<>();

  /** Since when a node does not answer, on the monotonic clock, and why. */
  private record Silence(long sinceNanos, HttpError reason) {
    boolean isYoungerThan(Duration age) {
      return System.nanoTime() - sinceNanos < age.toNanos();
    }
  }

  /**
   * A node.
   *
   * @param name {@code broadcast_address:http_port}, as nsqadmin names it
   * @param isHerald whether it belongs to the cluster; else it is an nsqd
   * @param version of NSQ that it speaks
   */
  record Node(
      String name, String host, int httpPort, String version, boolean isSelf, boolean isHerald) {

    /** Puts this node's name into the field {@code node} of an object that it has answered. */
    JsonNode mark(JsonNode answered) {
      return answered instanceof ObjectNode fields ? fields.put("node", name) : answered;
    }
  }

  /** A node's answer, whose body is charged to a request's memory or refused with an error. */
  record Reply(int status, byte[] body, AnswerMemory memory) {
    Reply {
      memory.take(body.length);
    }

    /** A refusal of this node, whose body is in memory. */
    static Reply of(akka.http.javadsl.model.HttpResponse refusal, AnswerMemory memory) {
      HttpEntity.Strict body = (HttpEntity.Strict) refusal.entity();
      return new Reply(refusal.status().intValue(), body.getData().toArray(), memory);
    }

    boolean isOk() {
      return status >= 200 && status < 300;
    }

    /** The body as JSON, or as a text if it is none. */
    JsonNode json() {
      memory.take(AnswerMemory.treeBytes(body));
      try {
        return HeraldJson.MAPPER.readTree(body);
      } catch (IOException text) {
        return HeraldJson.MAPPER.getNodeFactory().textNode(new String(body, UTF_8));
      }
    }

    /** This reply, or the node's refusal as a failure. */
    Reply orRefusal() {
      if (isOk()) {
        return this;
      }
      JsonNode refusal = json();
      String message = refusal.path("message").asText(refusal.asText());
      throw new HttpError(status, cut(refusal.path("code").asText(message)), cut(message));
    }
  }

  record Problem(String node, String problem) {}

  /**
   * What several nodes answered.
   *
   * @param problems of those that did not
   */
  record Gathered<A>(Map<Node, A> answers, List<Problem> problems) {
    /** The answers by the nodes' names. */
    Map<String, A> byName() {
      Map<String, A> byName = new TreeMap<>();
      answers.forEach((node, answer) -> byName.put(node.name(), answer));
      return byName;
    }

    /** These answers; if there is none, the first refusal as a failure. */
    Gathered<A> orRefusal() {
      if (answers.isEmpty() && !problems.isEmpty()) {
        throw new HttpError(502, "NODE_REFUSES", problems.get(0).problem());
      }
      return this;
    }
  }

  /** The elements of a list in all answers, each with the node that sent it. */
  static List<JsonNode> elements(Gathered<JsonNode> gathered, String pointer) {
    List<JsonNode> all = new ArrayList<>();
    gathered
        .answers()
        .forEach((node, answer) -> answer.at(pointer).forEach(each -> all.add(node.mark(each))));
    return all;
  }

  /**
   * What a console belongs to, and what it asks.
   *
   * @param self the node that it belongs to, whose ports are known only after binding; empty for a
   *     console on its own
   * @param own that node's nsqd endpoints
   * @param lookups take changes of the directory
   * @param forwarding authorizes requests to other nodes
   * @param cluster Herald's nodes
   * @param isStoreShared whether every Herald node can answer for the topics of all
   */
  record Place(
      Optional<Supplier<ProducerInfo>> self,
      HttpSite own,
      HttpSite lookups,
      Forwarding forwarding,
      Directory directory,
      Supplier<ClusterAnswer> cluster,
      BooleanSupplier isStoreShared) {}

  /**
   * Creates the list.
   *
   * @param isAlone whether only this node can be asked, because visitors authenticate with client
   *     certificates, which the console cannot pass on
   */
  Nodes(HttpRuntime runtime, Place place, boolean isAlone, Supplier<HttpClient> client) {
    this.runtime = runtime;
    this.place = place;
    this.isAlone = isAlone;
    this.client = client;
    // A standalone console has no publishers to leave memory for.
    this.nsqdShare =
        new HeapBudget("nsqds", runtime.memory().bytesMax() / (place.self().isPresent() ? 4 : 1));
  }

  /** The HTTP threads, for work that takes longer. */
  Executor executor() {
    return runtime.executor();
  }

  /**
   * The node that answers for all nodes that share its store, and for unknown names: this one, or
   * the first that a standalone console knows.
   */
  Node self() {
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

  /** Whether the console is on its own, and all nodes are other processes. */
  boolean isSelfElsewhere() {
    return place.self().isEmpty();
  }

  /** The name of a node that has registered. */
  static String name(ProducerInfo node) {
    return name(node.broadcastAddress(), node.httpPort());
  }

  private static String name(String host, int port) {
    return port > 0 ? new Endpoint(host, port).toString() : host; // without a port: a unix socket
  }

  /** The names of the cluster's nodes, by address. */
  Map<String, String> names() {
    return names(place.cluster().get().members());
  }

  /** The unique {@code --node-name}s of members, by address. */
  static Map<String, String> names(List<MemberAnswer> members) {
    Map<String, Long> uses =
        members.stream().collect(groupingBy(MemberAnswer::name, Collectors.counting()));
    return members.stream()
        .filter(member -> !member.name().isEmpty() && uses.get(member.name()) == 1)
        .collect(toMap(MemberAnswer::httpAddress, MemberAnswer::name, (one, other) -> one));
  }

  /** The other nodes that cannot be asked. */
  List<Problem> hidden() {
    String self = self().name();
    return !isAlone
        ? List.of()
        : place.directory().producers().stream()
            .map(Nodes::name)
            .filter(name -> !name.equals(self))
            .map(name -> new Problem(name, "it requires your certificate; open its own console"))
            .toList();
  }

  /** All nodes that can be asked, this one first. */
  List<Node> all() {
    Map<String, Node> byName = new LinkedHashMap<>();
    if (place.self().isPresent()) {
      Node first = self();
      if (isAlone) {
        return List.of(first);
      }
      byName.put(first.name(), first);
    }
    Set<String> heralds =
        place.cluster().get().members().stream().map(MemberAnswer::httpAddress).collect(toSet());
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
    return List.copyOf(byName.values());
  }

  /** The node of this name, or 404. */
  Node named(String name) {
    return all().stream()
        .filter(node -> node.name().equals(name))
        .findFirst()
        .orElseThrow(
            () ->
                isAlone
                    ? new HttpError(403, "NODE_HIDDEN", "only the console of that node can show it")
                    : new HttpError(404, "NODE_NOT_FOUND", "there is no node " + name));
  }

  /**
   * The nodes to ask about a topic, or to change it on: those that have it, or only this one if
   * nodes share a store.
   */
  List<Node> of(String topic) {
    Set<String> holders = holders(topic);
    List<Node> nodes =
        all().stream()
            .filter(node -> holders.contains(node.name()) || !hasOwnTopics(node))
            .filter(node -> hasOwnTopics(node) || node.equals(self()))
            .toList();
    return nodes.isEmpty() ? List.of(self()) : nodes; // it explains best why the name is invalid
  }

  /** All nodes that can be asked and are no nsqds. */
  List<Node> heralds() {
    return all().stream().filter(Node::isHerald).toList();
  }

  /** The Herald nodes that can answer for a topic; nsqds cannot show their messages. */
  List<Node> heralds(String topic) {
    return of(topic).stream().filter(Node::isHerald).toList();
  }

  /** The names of all topics that are known, also of nodes that do not answer or have left. */
  List<String> topics() {
    return place.directory().topics();
  }

  /** The names of the nodes that have a topic, or a part of it. */
  Set<String> holders(String topic) {
    return place
        .directory()
        .lookup(topic)
        .map(found -> found.producers().stream().map(Nodes::name).collect(toSet()))
        .orElse(Set.of());
  }

  /** Whether each node stores its own topics, instead of sharing a store. */
  boolean haveOwnTopics() {
    return !place.isStoreShared().getAsBoolean();
  }

  /** Whether a change of a topic on this node does not affect the other nodes. */
  boolean hasOwnTopics(Node node) {
    return haveOwnTopics() || !node.isHerald();
  }

  /** Whether a node has not answered lately; while a page is open, it is asked now and then. */
  boolean isSilent(Node node) {
    Silence silence = silent.get(node.name());
    return silence != null && silence.isYoungerThan(SILENT_FOR.multipliedBy(2));
  }

  /** Asks several nodes at the same time; the stage does not fail. */
  <A> CompletionStage<Gathered<A>> gather(
      Collection<Node> nodes, Function<Node, CompletionStage<A>> question) {
    Map<Node, CompletableFuture<A>> asked = new LinkedHashMap<>();
    nodes.forEach(
        node -> asked.put(node, CompletableFuture.completedFuture(node).thenCompose(question)));
    return all(asked.values())
        .handleAsync(
            (done, failure) -> {
              Map<Node, A> answers = new LinkedHashMap<>();
              List<Problem> problems = new ArrayList<>();
              asked.forEach(
                  (node, answer) -> {
                    if (answer.isCompletedExceptionally()) {
                      problems.add(
                          new Problem(node.name(), HttpError.of(reason(answer)).sentence()));
                    } else {
                      answers.put(node, answer.join());
                    }
                  });
              return new Gathered<>(answers, problems);
            },
            runtime.executor());
  }

  static CompletableFuture<Void> all(Collection<? extends CompletionStage<?>> stages) {
    return CompletableFuture.allOf(
        stages.stream()
            .map(CompletionStage::toCompletableFuture)
            .toArray(CompletableFuture<?>[]::new));
  }

  /** The elements of all lists, in order. */
  static <T> CompletionStage<List<T>> joined(List<CompletionStage<List<T>>> lists) {
    return all(lists)
        .thenApply(
            done ->
                lists.stream()
                    .flatMap(each -> each.toCompletableFuture().join().stream())
                    .toList());
  }

  private static Throwable reason(CompletableFuture<?> failed) {
    return failed.handle((done, failure) -> failure).join();
  }

  /** GETs an endpoint of nsqd's API; a refusal fails the stage. */
  CompletionStage<JsonNode> get(Node node, Visitor visitor, String target) {
    return ask(node, visitor, "GET", target, SHORT_TIMEOUT)
        .thenApply(reply -> reply.orRefusal().json());
  }

  /** The same from several nodes; the stage does not fail. */
  CompletionStage<Gathered<JsonNode>> get(Collection<Node> nodes, Visitor visitor, String target) {
    return gather(nodes, node -> get(node, visitor, target));
  }

  /** The first node's good answer; or else why there is none, above all nodes that are silent. */
  CompletionStage<JsonNode> first(List<Node> of, Visitor visitor, String target) {
    CompletionStage<JsonNode> answer = getNaming(of.get(0), visitor, target);
    for (Node next : of.subList(1, of.size())) {
      answer =
          answer.exceptionallyCompose(
              refusal ->
                  getNaming(next, visitor, target)
                      .exceptionallyCompose(
                          other ->
                              CompletableFuture.failedStage(isSilence(other) ? other : refusal)));
    }
    return answer;
  }

  /** The same as {@link #get}; an error because the node is silent has its name. */
  private CompletionStage<JsonNode> getNaming(Node node, Visitor visitor, String target) {
    return get(node, visitor, target)
        .exceptionallyCompose(
            failure ->
                CompletableFuture.failedStage(
                    isSilence(failure)
                        ? silent(new Problem(node.name(), HttpError.of(failure).sentence()))
                        : failure));
  }

  /** The error if what is asked for can only be on a node that does not answer. */
  static HttpError silent(Problem of) {
    return new HttpError(
        502,
        SILENT,
        "node %s may have it, but does not answer: %s".formatted(of.node(), of.problem()));
  }

  private static boolean isSilence(Throwable failure) {
    return HttpError.of(failure).code().equals(SILENT);
  }

  CompletionStage<Reply> ask(
      Node node, Visitor visitor, String method, String target, Duration timeout) {
    return ask(node, visitor, method, target, new byte[0], timeout);
  }

  /** Sends a request in the visitor's name, if authorized; fails if there is no usable answer. */
  CompletionStage<Reply> ask(
      Node node, Visitor visitor, String method, String target, byte[] body, Duration timeout) {
    if (node.isSelf()) {
      return ask(place.own(), visitor.ask(method, target, body));
    }
    String sent = ownShare(target);
    return place
        .forwarding()
        .forward(
            node,
            visitor,
            method,
            sent,
            body,
            () -> askOther(node, visitor, method, sent, body, timeout));
  }

  /** The console adds the nodes' statistics up, so each must report only its own partitions. */
  private static String ownShare(String target) {
    String stats = OwnerStats.PATH + "?";
    return target.startsWith(stats) && target.contains("topic=")
        ? stats + OwnerStats.LOCAL + "=true&" + target.substring(stats.length())
        : target;
  }

  /** Hands a request to endpoints of this node. */
  CompletionStage<Reply> ask(HttpSite site, HttpRequest request) {
    return site.handle(request).thenCompose(answer -> read(AnswerMemory.of(request), answer));
  }

  /** Refuses a streamed response, such as a backup, because it has no size limit. */
  CompletionStage<Reply> read(AnswerMemory memory, akka.http.javadsl.model.HttpResponse answer) {
    if (!(answer.entity() instanceof HttpEntity.Strict whole)) {
      answer.entity().getDataBytes().runWith(Sink.cancelled(), runtime.materializer());
      return CompletableFuture.failedStage(
          HttpError.invalid("cluster: not supported by this endpoint; ask each node"));
    }
    return CompletableFuture.supplyAsync(
        () -> new Reply(answer.status().intValue(), whole.getData().toArrayUnsafe(), memory),
        runtime.executor());
  }

  private CompletionStage<Reply> askOther(
      Node node, Visitor visitor, String method, String target, byte[] body, Duration timeout) {
    forgetIfMany();
    Silence silence = silent.get(node.name());
    if (silence != null && silence.isYoungerThan(SILENT_FOR) && timeout.equals(SHORT_TIMEOUT)) {
      return CompletableFuture.failedStage(silence.reason());
    }
    Duration limit =
        isSilent(node) ? SHORT_TIMEOUT : timeout; // others should not wait a minute for it
    String credentials = credentials(node, visitor);
    return httpsPort(node, visitor, credentials, limit)
        .thenCompose(
            httpsPort ->
                send(node, visitor, httpsPort, target, credentials, method, body, limit)
                    .thenCompose(
                        reply -> {
                          int wanted = httpsPort(reply);
                          if (wanted == 0 || httpsPort != 0) {
                            return CompletableFuture.completedFuture(reply);
                          }
                          httpsPorts.put(node.name(), wanted);
                          return send(
                              node, visitor, wanted, target, credentials, method, body, limit);
                        }));
  }

  /**
   * The visitor's credentials, for nodes of this cluster only. Anybody who reaches port 4160 can
   * register as an nsqd, and nsqds need no tokens.
   */
  String credentials(Node node, Visitor visitor) {
    return place.self().isPresent() && node.isHerald() ? visitor.credentials() : "";
  }

  /**
   * The port where a node wants to be asked over HTTPS; 0 = it answers HTTP. If that is not known
   * yet, it is found out before credentials cross the network in the clear; and a node is probed
   * before a request that may take long, so that no visitor waits a minute for a node that is down.
   */
  private CompletionStage<Integer> httpsPort(
      Node node, Visitor visitor, String credentials, Duration limit) {
    Integer known = httpsPorts.get(node.name());
    int port = known == null ? 0 : known;
    if (limit.equals(SHORT_TIMEOUT) && (known != null || credentials.isEmpty())) {
      return CompletableFuture.completedFuture(port);
    }
    return send(node, visitor, port, "/ping", "", "GET", new byte[0], SHORT_TIMEOUT)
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
      Visitor visitor,
      int httpsPort,
      String target,
      String credentials,
      String method,
      byte[] body,
      Duration timeout) {
    java.net.http.HttpRequest.Builder request =
        begin(node, httpsPort, target)
            .timeout(timeout)
            .header("Accept", "application/vnd.nsq; version=1.0")
            .method(method, java.net.http.HttpRequest.BodyPublishers.ofByteArray(body));
    if (!credentials.isEmpty()) {
      request.header("Authorization", credentials);
    }
    return receive(node, request.build())
        .handleAsync(
            (answer, failure) -> {
              if (failure == null) {
                silent.remove(node.name());
                return new Reply(
                    answer.statusCode(), answer.body(), accountFor(node, visitor.memory()));
              }
              if (HttpError.rootOf(failure) instanceof HttpError shortage) {
                throw shortage; // which is not that node's fault
              }
              httpsPorts.remove(node.name()); // it may have been started anew
              HttpError reason = reason(HttpError.rootOf(failure), timeout);
              silent.put(node.name(), new Silence(System.nanoTime(), reason));
              throw reason;
            },
            runtime.executor());
  }

  private AnswerMemory accountFor(Node node, AnswerMemory memory) {
    return node.isHerald() ? memory : memory.within(nsqdShare);
  }

  /** Sends a request, and charges its answer to the budget while it arrives. */
  private CompletionStage<HttpResponse<byte[]>> receive(
      Node node, java.net.http.HttpRequest request) {
    HeapBudget budget = runtime.memory().budget();
    AnswerMemory memory = accountFor(node, new AnswerMemory(budget));
    long anyMax = AnswerMemory.bodyBytesMax(budget);
    long bytesMax = node.isHerald() ? anyMax : Math.min(anyMax, nsqdShare.bytesMax() / 3);
    BoundedBody.Limit limit =
        bytes -> {
          BoundedBody.require(bytes, bytesMax);
          memory.growTo(EXCHANGE_BYTES / 2 + 2 * bytes); // its parts, and then one array
        };
    return CompletableFuture.completedFuture(request)
        .thenCompose(
            built -> {
              memory.take(EXCHANGE_BYTES);
              return WholeAnswer.to(client.get(), built, head -> new BoundedBody(limit));
            })
        .whenComplete((answer, failure) -> memory.close());
  }

  private void forgetIfMany() {
    if (silent.size() + httpsPorts.size() > REMEMBERED_MAX) {
      silent.clear();
      httpsPorts.clear();
    }
  }

  private static java.net.http.HttpRequest.Builder begin(Node node, int httpsPort, String target) {
    try {
      String server =
          httpsPort == 0
              ? new Endpoint(node.host(), node.httpPort()).url("http")
              : new Endpoint(node.host(), httpsPort).url("https");
      return HttpUrl.request(server + target);
    } catch (IllegalArgumentException refused) {
      throw new HttpError(502, SILENT, "it " + refused.getMessage());
    }
  }

  private static HttpError reason(Throwable failure, Duration timeout) {
    String text =
        failure instanceof HttpTimeoutException || failure instanceof TimeoutException
            ? "no answer within " + timeout.toSeconds() + " s"
            : failure instanceof ConnectException
                ? "connection refused"
                : "cannot be reached: " + failure.getMessage();
    return new HttpError(502, SILENT, cut(text));
  }

  private static String cut(String text) {
    return text.length() > ERROR_LENGTH_MAX ? text.substring(0, ERROR_LENGTH_MAX) + "..." : text;
  }
}
