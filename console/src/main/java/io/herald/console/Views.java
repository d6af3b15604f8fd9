package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.stream.Collectors.joining;

import akka.http.javadsl.model.HttpRequest;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.broker.stats.Count;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.console.AuditTrail.Deed;
import io.herald.console.AuditTrail.Entry;
import io.herald.console.ClusterFigures.ChannelRow;
import io.herald.console.ClusterFigures.NodeRow;
import io.herald.console.ClusterFigures.TopicRow;
import io.herald.console.Concerns.Concern;
import io.herald.console.MessageViews.Messages;
import io.herald.console.MessageViews.Peeked;
import io.herald.console.MessageViews.Publishers;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.console.Watch.Observation;
import io.herald.http.access.Caller;
import io.herald.http.access.Role;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpError;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.route.QueryParameters;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The data of the pages. Each view answers once, or repeatedly while a page is open. */
final class Views {
  private static final int ROWS_MAX = 200;
  private static final int ROWS_DEFAULT = 50;
  private static final int BUSIEST = 8;
  private static final Duration BOOKS_EVERY = Duration.ofMinutes(10);

  /** Graphs in the cache; visitors choose the keys. Further graphs are not cached. */
  private static final int GRAPHS_MAX = 32;

  private static final int SPARK_POINTS = 30;
  private static final long GRAPH_FRESH_NANOS = TimeUnit.SECONDS.toNanos(2); // they move every 10 s
  private static final long LONG_GRAPH_FRESH_NANOS = TimeUnit.SECONDS.toNanos(30);
  private static final int MESSAGES_MAX = 200;

  private static final Map<String, Comparator<TopicRow>> TOPIC_ORDERS =
      Map.of(
          "oldest",
              Comparator.comparingLong(
                  topic -> topic.oldestAt() == 0 ? Long.MIN_VALUE : -topic.oldestAt()),
          "topic", Comparator.comparing(TopicRow::topic),
          "published", Comparator.comparingDouble(TopicRow::publishedPerSecond),
          "finished", Comparator.comparingDouble(TopicRow::finishedPerSecond),
          "waiting", Comparator.comparingLong(TopicRow::waiting),
          "in_flight", Comparator.comparingLong(TopicRow::inFlight),
          "deferred", Comparator.comparingLong(TopicRow::deferred),
          "consumers", Comparator.comparingInt(TopicRow::consumers),
          "stored", Comparator.comparingLong(TopicRow::storedBytes));

  private final Nodes nodes;
  private final MessageViews messageViews;
  private final Watch watch;
  private final Supplier<ClusterAnswer> cluster;
  private final AdminUsers users;
  private final ConcernAges ages = new ConcernAges();
  private final Map<Graph, Drawn> graphs = new ConcurrentHashMap<>();
  private final AtomicReference<Summed> summed = new AtomicReference<>();
  private final AtomicReference<Books> books = new AtomicReference<>(Books.NONE);

  /** One view; its answer is a record or JSON. */
  interface View {
    CompletionStage<?> answer(Visitor visitor, QueryParameters query);
  }

  Views(Nodes nodes, Watch watch, Supplier<ClusterAnswer> cluster, AdminUsers users) {
    this.users = users;
    this.nodes = nodes;
    this.messageViews = new MessageViews(nodes);
    this.watch = watch;
    this.cluster = cluster;
  }

  /** The view of this name, or 404. */
  View named(String name) {
    return switch (name) {
      case "me" -> this::me;
      case "overview" -> this::overview;
      case "topics" -> this::topics;
      case "topic" -> this::topic;
      case "channel" -> this::channel;
      case "search" -> messageViews::search;
      case "message" -> messageViews::message;
      case "publishers" -> this::publishers;
      case "config" -> this::config;
      case "nodes" -> this::nodes;
      case "node" -> this::node;
      case "audit" -> this::audit;
      case "find" -> this::find;
      default -> throw new HttpError(404, "NOT_FOUND");
    };
  }

  /**
   * The visitor.
   *
   * @param isOneOfSeveral whether the console shows its own node only, though there are others
   * @param tcpPort of {@code node}, for NSQ clients; 0 if unknown
   * @param lookupPort of {@code node}, where consumers look topics up; 0 if there is none
   * @param names what people call nodes, by address
   */
  private record Me(
      String name,
      boolean isKnown,
      boolean mayChange,
      boolean isLimited,
      String node,
      boolean isOneOfSeveral,
      int tcpPort,
      int lookupPort,
      Map<String, String> names,
      String version) {}

  private CompletionStage<Me> me(Visitor visitor, QueryParameters query) {
    return completedFuture(
        new Me(
            visitor.caller().name(),
            !visitor.credentials().isEmpty(),
            visitor.caller().may(Role.ADMIN) && users.include(visitor.request()),
            visitor.caller().isLimited(),
            nodes.self().name(),
            !nodes.hidden().isEmpty(),
            port(MemberAnswer::tcpAddress),
            port(MemberAnswer::lookupHttpAddress),
            nodes.names(),
            HeraldVersion.HERALD_VERSION));
  }

  private int port(Function<MemberAnswer, String> address) {
    return member(nodes.self().name())
        .map(address)
        .filter(known -> !known.isEmpty())
        .map(known -> Endpoint.parse(known).port())
        .orElse(0);
  }

  private Optional<MemberAnswer> member(String node) {
    return cluster.get().members().stream()
        .filter(member -> member.httpAddress().equals(node))
        .findFirst();
  }

  private CompletionStage<ClusterFigures> figures(Visitor visitor) {
    visitor.requireRead();
    return watch.observe(visitor).thenApply(gathered -> sum(gathered, visitor));
  }

  /**
   * The last sum. Most viewers can share it, because they refresh at the same time and have the
   * same access.
   */
  private record Summed(Gathered<Observation> of, Caller caller, ClusterFigures figures) {
    @SuppressWarnings("ReferenceEquality") // the same answers; comparing 10,000 topics takes longer
    boolean isOf(Gathered<Observation> gathered, Caller viewer) {
      return caller.equals(viewer)
          && of.problems().equals(gathered.problems())
          && of.answers().keySet().equals(gathered.answers().keySet())
          && of.answers().entrySet().stream()
              .allMatch(
                  each -> each.getValue().now() == gathered.answers().get(each.getKey()).now());
    }
  }

  private ClusterFigures sum(Gathered<Observation> gathered, Visitor visitor) {
    Summed last = summed.get();
    if (last != null && last.isOf(gathered, visitor.caller())) {
      return last.figures();
    }
    ClusterFigures figures = ClusterFigures.of(gathered, visitor::maySee);
    summed.set(new Summed(gathered, visitor.caller(), figures));
    return figures;
  }

  private record Totals(
      int topics,
      long channels,
      long messages,
      long waiting,
      long inFlight,
      long deferred,
      double publishedPerSecond,
      double finishedPerSecond,
      long connections,
      int consumers) {
    static Totals of(ClusterFigures figures) {
      List<TopicRow> topics = figures.topics();
      return new Totals(
          topics.size(),
          topics.stream().mapToLong(topic -> topic.channels().size()).sum(),
          topics.stream().mapToLong(TopicRow::messages).sum(),
          topics.stream().mapToLong(TopicRow::waiting).sum(),
          topics.stream().mapToLong(TopicRow::inFlight).sum(),
          topics.stream().mapToLong(TopicRow::deferred).sum(),
          figures.total(NodeRow::publishedPerSecond),
          figures.total(NodeRow::finishedPerSecond),
          figures.nodes().stream().mapToLong(NodeRow::connections).sum(),
          topics.stream().mapToInt(TopicRow::consumers).sum());
    }
  }

  /**
   * The last comparison of published messages with finished and waiting ones.
   *
   * @param unbalanced topics in which messages are missing
   */
  private record Books(Instant at, List<String> unbalanced) {
    static final Books NONE = new Books(Instant.MIN, List.of());
  }

  /**
   * Lets the nodes compare their message counts from time to time while a page is open. Returns the
   * result of the last comparison, without waiting for the next one.
   */
  private List<String> unbalanced(Visitor visitor) {
    Books last = books.get();
    Instant now = Instant.now();
    if (last.at().isBefore(now.minus(BOOKS_EVERY))
        && !visitor.caller().isLimited()
        && books.compareAndSet(last, new Books(now, last.unbalanced()))) {
      nodes
          .gather(
              nodes.heralds(),
              node -> nodes.ask(node, visitor, "GET", "/verify", Nodes.LONG_TIMEOUT))
          .thenAccept(gathered -> books.set(new Books(now, unbalanced(gathered))));
    }
    return last.unbalanced().stream().filter(visitor::maySee).toList();
  }

  private static List<String> unbalanced(Gathered<Nodes.Reply> verified) {
    return verified.answers().values().stream()
        .filter(Nodes.Reply::isOk)
        .flatMap(reply -> reply.json().path("topics").valueStream())
        .filter(topic -> topic.findValues("differences").stream().anyMatch(list -> !list.isEmpty()))
        .map(topic -> topic.path("topic").asText())
        .distinct()
        .toList();
  }

  private record Overview(
      String cluster,
      Totals totals,
      List<Concern> concerns,
      List<TopicRow> busiest,
      List<NodeRow> nodes,
      History history,
      List<Problem> problems) {}

  private CompletionStage<Overview> overview(Visitor visitor, QueryParameters query) {
    ClusterAnswer members = cluster.get();
    return figures(visitor)
        .thenCompose(
            figures ->
                past(Optional.empty(), largest(figures.topics()), visitor, query)
                    .thenApply(
                        history ->
                            new Overview(
                                members.cluster(),
                                Totals.of(figures),
                                concerns(figures, members, visitor),
                                busiest(figures.topics()),
                                figures.nodes(),
                                history,
                                figures.problems())));
  }

  private static List<TopicRow> busiest(List<TopicRow> topics) {
    return topics.stream()
        .filter(topic -> topic.publishedPerSecond() + topic.finishedPerSecond() > 0)
        .sorted(
            Comparator.comparingDouble(
                topic -> -topic.publishedPerSecond() - topic.finishedPerSecond()))
        .limit(BUSIEST)
        .toList();
  }

  private List<Concern> concerns(ClusterFigures figures, ClusterAnswer members, Visitor visitor) {
    Instant now = Instant.now();
    List<Concern> found = Concerns.of(figures, members, unbalanced(visitor), now);
    return visitor.caller().isLimited() ? found : ages.addTo(found, now); // who sees all of them
  }

  /**
   * Checks for problems without a visitor, so that the next one sees how long they have lasted.
   *
   * @param mayAskOthers whether other nodes answer without a token
   */
  CompletionStage<Void> checkNodes(HttpRequest own, boolean mayAskOthers) {
    if (!mayAskOthers && nodes.all().size() > 1) {
      return completedFuture(null);
    }
    return figures(new Visitor(own, Caller.ANYBODY))
        .thenAccept(
            figures -> {
              Instant now = Instant.now();
              ages.addTo(Concerns.of(figures, cluster.get(), books.get().unbalanced(), now), now);
            });
  }

  /**
   * The past of one node or of all; of these topics alone for a caller who may not see whole nodes.
   */
  private CompletionStage<History> past(
      Optional<Node> one, List<TopicRow> topics, Visitor visitor, QueryParameters query) {
    return visitor.caller().isLimited()
        ? history(one, topics, visitor, query).thenApply(History::total)
        : history(one, visitor, query, "");
  }

  /** The largest topics, at most as many as nodes answer for at once. */
  private static List<TopicRow> largest(List<TopicRow> topics) {
    return topics.stream()
        .sorted(Comparator.comparingLong(TopicRow::messages).reversed())
        .limit(ROWS_MAX)
        .toList();
  }

  /** A graph; simultaneous viewers with the same access share the answer. */
  private record Graph(Caller caller, String credentials, List<Node> nodes, String parameters) {}

  private record Drawn(long untilNanos, CompletionStage<History> history) {}

  /**
   * The hour, day or weeks that the page asks for, of one node or of all; nodes without a history,
   * such as nsqds, are left out.
   */
  private CompletionStage<History> history(
      Optional<Node> one, Visitor visitor, QueryParameters query, String parameters) {
    String span = query.find("span").orElse("hour");
    String target = "/stats/history?span=" + Paths.encode(span) + parameters;
    List<Node> heralds =
        one.map(List::of).orElseGet(nodes::all).stream().filter(Node::isHerald).toList();
    boolean isWhole = one.isEmpty() && !heralds.isEmpty() && nodes.hidden().isEmpty();
    long now = System.nanoTime();
    long until = now + (span.equals("hour") ? GRAPH_FRESH_NANOS : LONG_GRAPH_FRESH_NANOS);
    graphs.values().removeIf(old -> now - old.untilNanos() > 0);
    Graph graph = new Graph(visitor.caller(), visitor.credentials(), heralds, target + isWhole);
    Supplier<CompletionStage<History>> draw =
        () ->
            ask(heralds, visitor, target)
                .thenCompose(own -> isWhole ? withGone(own, visitor, target) : completedFuture(own))
                .thenApply(History::sum);
    return graphs.size() < GRAPHS_MAX || graphs.containsKey(graph)
        ? graphs.computeIfAbsent(graph, any -> new Drawn(until, draw.get())).history()
        : draw.get();
  }

  private CompletionStage<List<History>> ask(List<Node> of, Visitor visitor, String target) {
    return nodes
        .get(of, visitor, target)
        .thenApply(
            gathered ->
                gathered.answers().values().stream()
                    .map(json -> HeraldJson.MAPPER.convertValue(json, History.class))
                    .toList());
  }

  /** Adds the history of nodes that do not answer now, which they sent to this node before. */
  private CompletionStage<List<History>> withGone(
      List<History> own, Visitor visitor, String target) {
    String answered = own.stream().map(each -> "&without=" + each.node()).collect(joining());
    return ask(List.of(nodes.self()), visitor, target + "&others=true" + answered)
        .thenApply(gone -> Stream.concat(own.stream(), gone.stream()).toList());
  }

  /**
   * Topics.
   *
   * @param unseen the first of those that no node shows
   * @param unseenTotal how many these are
   */
  private record Topics(
      int total,
      List<TopicRow> rows,
      List<Unseen> unseen,
      int unseenTotal,
      History history,
      List<Problem> problems) {}

  /**
   * A topic that is known by its name only.
   *
   * @param nodes that have it and do not answer; empty if no node has it any more
   */
  private record Unseen(String topic, Set<String> nodes) {}

  private List<Unseen> unseen(ClusterFigures figures, Visitor visitor) {
    Set<String> seen = figures.topics().stream().map(TopicRow::topic).collect(Collectors.toSet());
    Set<String> silent = figures.problems().stream().map(Problem::node).collect(Collectors.toSet());
    silent.addAll(lost());
    return nodes.topics().stream()
        .filter(topic -> !seen.contains(topic) && visitor.maySee(topic))
        .map(topic -> new Unseen(topic, holders(topic)))
        .filter(topic -> silent.containsAll(topic.nodes())) // the others are new
        .filter(topic -> !topic.nodes().isEmpty() || nodes.haveOwnTopics()) // or about to be opened
        .toList();
  }

  /** The nodes that have a topic; if lookup names none any more, it may be on one that is lost. */
  private Set<String> holders(String topic) {
    Set<String> known = nodes.holders(topic);
    return known.isEmpty() && nodes.haveOwnTopics() ? lost() : known;
  }

  private Set<String> lost() {
    return cluster.get().members().stream()
        .filter(member -> member.status().equals("lost"))
        .map(MemberAnswer::httpAddress)
        .collect(Collectors.toSet());
  }

  private CompletionStage<Topics> topics(Visitor visitor, QueryParameters query) {
    String filter = query.find("filter").orElse("").toLowerCase(Locale.ROOT);
    Comparator<TopicRow> order =
        Optional.ofNullable(TOPIC_ORDERS.get(query.find("sort").orElse("topic")))
            .orElseThrow(() -> HttpError.invalid("sort: must be one of " + TOPIC_ORDERS.keySet()));
    Comparator<TopicRow> asked = query.isTrue("descending") ? order.reversed() : order;
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    long limit = query.number("limit", 1, ROWS_MAX, ROWS_DEFAULT);
    return figures(visitor)
        .thenCompose(
            figures -> {
              List<TopicRow> all = new ArrayList<>(figures.topics()); // by name
              if (!filter.isEmpty()) {
                all.removeIf(row -> !row.topic().toLowerCase(Locale.ROOT).contains(filter));
              }
              all.sort(asked);
              List<TopicRow> rows = all.stream().skip(offset).limit(limit).toList();
              List<Unseen> unseen =
                  unseen(figures, visitor).stream()
                      .filter(each -> each.topic().toLowerCase(Locale.ROOT).contains(filter))
                      .toList();
              return history(Optional.empty(), rows, visitor, query)
                  .thenApply(
                      hour ->
                          new Topics(
                              all.size(),
                              rows,
                              unseen.stream().limit(ROWS_MAX).toList(),
                              unseen.size(),
                              hour,
                              figures.problems()));
            });
  }

  private CompletionStage<History> history(
      Optional<Node> one, List<TopicRow> rows, Visitor visitor, QueryParameters query) {
    if (rows.isEmpty()) {
      return completedFuture(History.sum(List.of()));
    }
    String topics =
        rows.stream()
            .map(row -> "&topic=" + Paths.encode(row.topic()))
            .collect(Collectors.joining());
    return history(one, visitor, query, "&points=" + SPARK_POINTS + topics);
  }

  /**
   * A topic.
   *
   * @param nsqds those of its nodes that show no messages and keep no history
   * @param parts each node's part of the topic
   */
  private record TopicPage(
      TopicRow topic,
      List<String> nsqds,
      Map<String, TopicRow> parts,
      History history,
      Map<String, JsonNode> descriptions,
      Optional<Messages> messages,
      List<Problem> problems) {}

  /** A topic; with {@code messages=N} also its newest messages. */
  private CompletionStage<TopicPage> topic(Visitor visitor, QueryParameters query) {
    String name = visible(visitor, query);
    String topic = "?topic=" + Paths.encode(name);
    CompletionStage<History> history =
        history(Optional.empty(), visitor, query, "&topic=" + Paths.encode(name));
    CompletionStage<Gathered<JsonNode>> described =
        nodes.get(nodes.heralds(name), visitor, "/topic/describe" + topic);
    CompletionStage<Optional<Messages>> messages =
        query.find("messages").isPresent()
            ? messageViews
                .newest(visitor, name, query.number("messages", 1, MESSAGES_MAX, 1))
                .handle((found, none) -> Optional.ofNullable(found))
            : completedFuture(Optional.empty());
    CompletionStage<ClusterFigures> seen = figures(visitor);
    return Nodes.all(List.of(seen, history, described, messages))
        .thenApply(
            done -> {
              ClusterFigures figures = now(seen);
              List<Problem> problems = of(name, figures.problems());
              return new TopicPage(
                  row(figures, name),
                  nsqds(name),
                  figures.parts(name),
                  now(history),
                  now(described).byName(),
                  now(messages),
                  problems.isEmpty() ? now(described).problems() : problems);
            });
  }

  private CompletionStage<Publishers> publishers(Visitor visitor, QueryParameters query) {
    String topic = visible(visitor, query);
    return figures(visitor).thenCompose(seen -> messageViews.publishers(visitor, topic));
  }

  /** The requested topic; 404 if the visitor may not see it. */
  private static String visible(Visitor visitor, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    if (visitor.caller().isLimited() && !visitor.maySee(topic)) {
      throw new HttpError(404, "TOPIC_NOT_FOUND");
    }
    return topic;
  }

  private TopicRow row(ClusterFigures figures, String name) {
    return figures.topics().stream()
        .filter(each -> each.topic().equals(name))
        .findFirst()
        .orElseThrow(() -> missing(figures, name));
  }

  /** The problems of nodes that have a part of a topic. */
  private List<Problem> of(String topic, List<Problem> problems) {
    Set<String> holders = nodes.holders(topic);
    return problems.stream().filter(each -> holders.contains(each.node())).toList();
  }

  /** Why no node shows a topic: there is none, or those that have it do not answer. */
  private HttpError missing(ClusterFigures figures, String topic) {
    List<Problem> silent = of(topic, figures.problems());
    if (!silent.isEmpty()) {
      Problem first = silent.get(0);
      String text = "%s is on node %s, which does not answer: %s";
      return new HttpError(502, Nodes.SILENT, text.formatted(topic, first.node(), first.problem()));
    }
    String holders = String.join(" or ", holders(topic));
    if (nodes.topics().contains(topic) && !holders(topic).isEmpty()) {
      String text = "%s may be on node %s, which does not answer";
      return new HttpError(502, Nodes.SILENT, text.formatted(topic, holders));
    }
    return new HttpError(404, "TOPIC_NOT_FOUND");
  }

  private List<String> nsqds(String topic) {
    return nodes.of(topic).stream().filter(node -> !node.isHerald()).map(Node::name).toList();
  }

  /**
   * A channel; see {@link TopicPage}.
   *
   * @param counters the fields of {@code channel} that the page lists without knowing them
   */
  private record ChannelPage(
      ChannelRow channel,
      List<String> counters,
      List<String> nsqds,
      Map<String, ChannelRow> parts,
      History history,
      int consumers,
      List<JsonNode> clients,
      List<JsonNode> latencies,
      Optional<Peeked> messages,
      List<Problem> problems) {}

  /** A channel; with {@code peek=STATE} also its messages in that state. */
  private CompletionStage<ChannelPage> channel(Visitor visitor, QueryParameters query) {
    String topic = visible(visitor, query);
    String channel = query.require("channel", "MISSING_ARG_CHANNEL");
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    long limit = query.number("limit", 1, ROWS_MAX, ROWS_DEFAULT);
    String sort = query.find("sort").orElse("client_id");
    boolean isDescending = query.isTrue("descending");
    String both = "topic=" + Paths.encode(topic) + "&channel=" + Paths.encode(channel);
    CompletionStage<Optional<Peeked>> messages =
        query
            .find("peek")
            .map(
                state ->
                    messageViews.peek(
                        visitor,
                        topic,
                        both + "&limit=100&state=" + Paths.encode(state),
                        query.find("skip").orElse("")))
            .orElse(completedFuture(Optional.empty()));
    CompletionStage<Gathered<JsonNode>> stats =
        nodes.get(nodes.all(), visitor, "/stats?format=json&include_mem=false&" + both);
    CompletionStage<History> history = history(Optional.empty(), visitor, query, "&" + both);
    CompletionStage<ClusterFigures> seen = figures(visitor);
    return Nodes.all(List.of(seen, history, stats, messages))
        .thenApply(
            done -> {
              ClusterFigures figures = now(seen);
              String found = "/topics/0/channels/0";
              List<JsonNode> clients = Nodes.elements(now(stats), found + "/clients");
              clients.sort(order(sort, isDescending));
              return new ChannelPage(
                  row(row(figures, topic), channel)
                      .orElseThrow(() -> new HttpError(404, "CHANNEL_NOT_FOUND")),
                  Count.CHANNEL_COUNTERS.stream().map(Count::label).toList(),
                  nsqds(topic),
                  parts(figures, topic, channel),
                  now(history),
                  clients.size(),
                  clients.stream().skip(offset).limit(limit).toList(),
                  latencies(now(stats), found),
                  now(messages),
                  of(topic, now(stats).problems()));
            });
  }

  /** Each node's latencies of a channel: the exact ones, if these are measured. */
  private static List<JsonNode> latencies(Gathered<JsonNode> stats, String channel) {
    List<JsonNode> latencies = new ArrayList<>();
    for (Map.Entry<Node, JsonNode> each : stats.answers().entrySet()) {
      Stream.of("/e2e_processing_latency", "/finish_delay")
          .map(field -> each.getValue().at(channel + field))
          .filter(latency -> latency.path("count").asLong() > 0)
          .findFirst()
          .ifPresent(latency -> latencies.add(each.getKey().mark(latency)));
    }
    return latencies;
  }

  private static Optional<ChannelRow> row(TopicRow topic, String channel) {
    return topic.channels().stream().filter(each -> each.channel().equals(channel)).findFirst();
  }

  private static Map<String, ChannelRow> parts(
      ClusterFigures figures, String topic, String channel) {
    Map<String, ChannelRow> byNode = new TreeMap<>();
    figures
        .parts(topic)
        .forEach((node, part) -> row(part, channel).ifPresent(row -> byNode.put(node, row)));
    return byNode;
  }

  /** Compares JSON objects by a field, which may be a number or a text. */
  private static Comparator<JsonNode> order(String field, boolean isDescending) {
    Comparator<JsonNode> ascending =
        Comparator.<JsonNode>comparingDouble(each -> each.path(field).asDouble())
            .thenComparing(each -> each.path(field).asText())
            .thenComparing(each -> each.path("remote_address").asText());
    return isDescending ? ascending.reversed() : ascending;
  }

  /** The settings on each node; nodes with their own disks may differ. */
  private record Settings(Map<String, JsonNode> nodes, List<Problem> problems) {}

  private CompletionStage<Settings> config(Visitor visitor, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    String path = query.find("channel").isPresent() ? "/channel/config?" : "/topic/config?";
    return nodes
        .get(nodes.heralds(topic), visitor, path + visitor.rawQuery())
        .thenApply(gathered -> new Settings(gathered.orRefusal().byName(), gathered.problems()));
  }

  private record NodeList(
      String cluster,
      String leader,
      List<NodeRow> nodes,
      List<MemberAnswer> members,
      List<Problem> problems) {}

  private CompletionStage<NodeList> nodes(Visitor visitor, QueryParameters query) {
    ClusterAnswer members = cluster.get();
    return figures(visitor)
        .thenApply(
            figures ->
                new NodeList(
                    members.cluster(),
                    members.leader(),
                    figures.nodes(),
                    members.members(),
                    figures.problems()));
  }

  /**
   * A node.
   *
   * @param total how many topics it has that the visitor may see
   * @param topics the part of them that was asked for
   */
  private record NodePage(
      Optional<NodeRow> node,
      Optional<MemberAnswer> member,
      JsonNode memory,
      JsonNode logLevel,
      int total,
      List<TopicRow> topics,
      History history,
      List<Problem> problems) {}

  private CompletionStage<NodePage> node(Visitor visitor, QueryParameters query) {
    String name = query.require("node", "MISSING_ARG_NODE");
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    Node node = nodes.named(name);
    List<Node> asked = visitor.caller().isLimited() ? List.of() : List.of(node);
    CompletionStage<Gathered<JsonNode>> memory =
        nodes.get(asked, visitor, "/stats?format=json&topic=_&include_clients=false");
    CompletionStage<Gathered<JsonNode>> level = nodes.get(asked, visitor, "/config/log_level");
    return figures(visitor)
        .thenCompose(
            figures -> {
              List<TopicRow> topics = figures.parts().getOrDefault(name, List.of());
              CompletionStage<History> history =
                  past(Optional.of(node), largest(topics), visitor, query);
              return Nodes.all(List.of(history, memory, level))
                  .thenApply(
                      done ->
                          new NodePage(
                              figures.nodes().stream()
                                  .filter(row -> row.node().equals(name))
                                  .findFirst(),
                              member(name),
                              now(memory)
                                  .answers()
                                  .getOrDefault(node, MissingNode.getInstance())
                                  .path("memory"),
                              now(level).answers().getOrDefault(node, MissingNode.getInstance()),
                              topics.size(),
                              topics.stream().skip(offset).limit(ROWS_DEFAULT).toList(),
                              now(history),
                              figures.problems()));
            });
  }

  /**
   * What people did.
   *
   * @param total number of deeds that are remembered and fit the filter
   */
  private record Audit(int total, List<Deed> deeds, List<Problem> problems) {}

  /** The last changes on all nodes, the newest first. */
  private CompletionStage<Audit> audit(Visitor visitor, QueryParameters query) {
    if (visitor.caller().isLimited()) { // do not ask: the refusals would fill the audit log
      throw new HttpError(403, "FORBIDDEN");
    }
    String filter = query.find("filter").orElse("").toLowerCase(Locale.ROOT);
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    return nodes
        .get(nodes.heralds(), visitor, "/audit")
        .thenApply(gathered -> audit(gathered.orRefusal(), filter, offset));
  }

  private Audit audit(Gathered<JsonNode> gathered, String filter, long offset) {
    List<Entry> all =
        Nodes.elements(gathered, "/changes").stream()
            .map(change -> HeraldJson.MAPPER.convertValue(change, Entry.class))
            .toList();
    Map<String, String> names = nodes.names();
    List<String> asked = gathered.answers().keySet().stream().map(Node::name).toList();
    List<Deed> deeds =
        AuditTrail.of(all, !nodes.haveOwnTopics(), asked, node -> names.getOrDefault(node, node))
            .stream()
            .filter(deed -> deed.text().toLowerCase(Locale.ROOT).contains(filter))
            .toList();
    List<Deed> page = deeds.stream().skip(offset).limit(ROWS_DEFAULT).toList();
    return new Audit(deeds.size(), page, gathered.problems());
  }

  private CompletionStage<Finder.Found> find(Visitor visitor, QueryParameters query) {
    return figures(visitor)
        .thenCompose(
            figures -> {
              List<String> unseen = unseen(figures, visitor).stream().map(Unseen::topic).toList();
              return new Finder(nodes, visitor, figures).find(unseen, query);
            });
  }

  private static <T> T now(CompletionStage<T> answer) {
    return answer.toCompletableFuture().join();
  }
}
