package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;
import io.herald.broker.stats.Count;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.console.AuditTrail.Action;
import io.herald.console.AuditTrail.Entry;
import io.herald.console.ClusterCounters.NodeRow;
import io.herald.console.CounterPoller.Observation;
import io.herald.console.HealthAlerts.Alert;
import io.herald.console.MessageViews.Messages;
import io.herald.console.MessageViews.Publishers;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.ConnectionList;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.TopicSum;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The data for the pages. Each view is returned once, or repeatedly while a page is open. */
final class Views {
  private static final int ROWS_MAX = Graphs.TOPICS_MAX;
  private static final int ROWS_DEFAULT = 50;
  private static final int BUSIEST = 8;

  private static final int MESSAGES_MAX = 200;

  /** Heap for one topic or channel, which a view retains while it waits for other responses. */
  private static final int ROW_BYTES = 256;

  private static final Map<String, Comparator<TopicSum>> TOPIC_ORDERS =
      Map.of(
          "oldest",
              Comparator.comparingLong(
                  topic -> topic.oldestAt() == 0 ? Long.MIN_VALUE : -topic.oldestAt()),
          "topic", Comparator.comparing(TopicSum::topic),
          "published", Comparator.comparingDouble(TopicSum::publishedPerSecond),
          "finished", Comparator.comparingDouble(TopicSum::finishedPerSecond),
          "waiting", Comparator.comparingLong(TopicSum::waiting),
          "in_flight", Comparator.comparingLong(TopicSum::inFlight),
          "deferred", Comparator.comparingLong(TopicSum::deferred),
          "consumers", Comparator.comparingInt(TopicSum::consumers),
          "size",
              Comparator.comparingLong(TopicSum::diskBytes)
                  .thenComparingLong(TopicSum::storedBytes));

  private final HttpGate gate;
  private final Nodes nodes;
  private final MessageViews messageViews;
  private final Graphs graphs;
  private final HealthMonitor health;
  private final CounterPoller poller;
  private final Supplier<ClusterResponse> cluster;
  private final AdminUsers users;
  private final AtomicReference<Summed> summed = new AtomicReference<>();

  /** A view; its result is a record or JSON. */
  interface View {
    CompletionStage<?> answer(ConsoleUser user, QueryParameters query);
  }

  Views(
      HttpGate gate,
      Nodes nodes,
      CounterPoller poller,
      Supplier<ClusterResponse> cluster,
      AdminUsers users) {
    this.gate = gate;
    this.users = users;
    this.nodes = nodes;
    this.messageViews = new MessageViews(nodes);
    this.graphs = new Graphs(nodes);
    this.health = new HealthMonitor(nodes);
    this.poller = poller;
    this.cluster = cluster;
  }

  /** The view with this name, or 404. All but {@code me} need the monitor role for their topic. */
  View named(String name) {
    if (name.equals("me")) {
      return this::me;
    }
    View view = ofCluster(name);
    return (user, query) -> {
      user.require(Role.MONITOR);
      if (!query.all("topic").stream().allMatch(topic -> topic.isEmpty() || user.maySee(topic))) {
        throw new HttpError(403, "FORBIDDEN");
      }
      return view.answer(user, query);
    };
  }

  private View ofCluster(String name) {
    return switch (name) {
      case "overview" -> this::overview;
      case "topics" -> this::topics;
      case "topic" -> this::topic;
      case "channel" -> this::channel;
      case "search" -> reading(messageViews::search);
      case "message" -> reading(messageViews::message);
      case "peek" -> reading(messageViews::peek);
      case "reasons" -> reading(messageViews::reasons);
      case "keys" -> reading(messageViews::keys);
      case "publishers" -> reading(this::publishers);
      case "config" -> (user, query) -> ofEachNode(user, query, configPath(query));
      case "undo" -> (user, query) -> ofEachNode(user, query, "/topic/undo?");
      case "nodes" -> this::nodes;
      case "node" -> this::node;
      case "connections" -> this::connections;
      case "audit" -> reading(this::audit);
      case "find" -> this::find;
      default -> throw new HttpError(404, "NOT_FOUND");
    };
  }

  /** Rejects other users here, or each node would write the rejection to its audit log. */
  private View reading(View view) {
    return (user, query) -> {
      if (!user.mayRead()) {
        throw gate.denial(user.caller(), Role.READ);
      }
      return view.answer(user, query);
    };
  }

  /**
   * The current user.
   *
   * @param isGuest whether the user is admitted without a login, but only to what nsqadmin offers
   * @param tokenFile the file with the token for which a guest can log in; empty if there is none
   * @param isOneOfSeveral whether the console shows only its own node, although there are others
   * @param hasIndependentNodes whether there are several nodes that each have their own topics
   * @param tcpPort the port of {@code node} for NSQ clients; 0 if unknown
   * @param lookupPort the port of {@code node} where consumers look up topics; 0 if there is none
   * @param names node display names, by address
   */
  private record Me(
      String name,
      boolean isKnown,
      boolean isGuest,
      String tokenFile,
      boolean mayRead,
      boolean mayChange,
      boolean isLimited,
      String node,
      boolean isOneOfSeveral,
      boolean hasIndependentNodes,
      int tcpPort,
      int lookupPort,
      Map<String, String> names,
      String version) {}

  private CompletionStage<Me> me(ConsoleUser user, QueryParameters query) {
    return completedFuture(
        new Me(
            user.caller().name(),
            !user.credentials().isEmpty() && gate.hasValidToken(user.request()),
            user.caller().isGuest(),
            gate.adminTokenFile().map(Path::toString).orElse(""),
            user.mayRead(),
            user.caller().may(Role.MANAGE) && users.include(user.request()),
            user.caller().isLimited(),
            nodes.self().name(),
            !nodes.hidden().isEmpty(),
            nodes.haveOwnTopics() && nodes.all().size() + nodes.hidden().size() > 1,
            port(MemberResponse::tcpAddress),
            port(MemberResponse::lookupHttpAddress),
            nodes.names(),
            HeraldVersion.HERALD_VERSION));
  }

  private int port(Function<MemberResponse, String> address) {
    return member(nodes.self().name())
        .map(address)
        .filter(known -> !known.isEmpty())
        .map(known -> Endpoint.parse(known).port())
        .orElse(0);
  }

  private ClusterResponse clusterFor(ConsoleUser user) {
    return user.caller().isLimited() ? cluster.get().withoutTopics() : cluster.get();
  }

  private Optional<MemberResponse> member(String node) {
    return cluster.get().members().stream()
        .filter(member -> member.httpAddress().equals(node))
        .findFirst();
  }

  private CompletionStage<ClusterCounters> snapshot(ConsoleUser user) {
    return poller.observe(user).thenApply(gathered -> sum(gathered, user));
  }

  /**
   * The latest aggregate. Most viewers can share it, because they refresh at the same time and have
   * the same access.
   */
  private record Summed(Gathered<Observation> of, Caller caller, ClusterCounters snapshot) {
    @SuppressWarnings(
        "ReferenceEquality") // compares by identity; comparing 10,000 topics would be slower
    boolean isOf(Gathered<Observation> gathered, Caller viewer) {
      return caller.equals(viewer)
          && of.problems().equals(gathered.problems())
          && of.answers().keySet().equals(gathered.answers().keySet())
          && of.answers().entrySet().stream()
              .allMatch(
                  each -> each.getValue().now() == gathered.answers().get(each.getKey()).now());
    }
  }

  private ClusterCounters sum(Gathered<Observation> gathered, ConsoleUser user) {
    long rows =
        gathered.answers().values().stream()
            .flatMap(seen -> seen.now().topics().stream())
            .mapToLong(topic -> 1L + topic.channels().size())
            .sum();
    user.memory().take(rows * ROW_BYTES);
    Summed last = summed.get();
    if (last != null && last.isOf(gathered, user.caller())) {
      return last.snapshot();
    }
    ClusterCounters snapshot =
        ClusterCounters.of(gathered, user::maySee, user.caller().isLimited());
    summed.set(new Summed(gathered, user.caller(), snapshot));
    return snapshot;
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
    static Totals of(ClusterCounters snapshot) {
      List<TopicSum> topics = snapshot.topics();
      return new Totals(
          topics.size(),
          topics.stream().mapToLong(topic -> topic.channels().size()).sum(),
          topics.stream().mapToLong(TopicSum::messages).sum(),
          topics.stream().mapToLong(TopicSum::waiting).sum(),
          topics.stream().mapToLong(TopicSum::inFlight).sum(),
          topics.stream().mapToLong(TopicSum::deferred).sum(),
          snapshot.total(NodeRow::publishedPerSecond),
          snapshot.total(NodeRow::finishedPerSecond),
          snapshot.nodes().stream().mapToLong(NodeRow::connections).sum(),
          topics.stream().mapToInt(TopicSum::consumers).sum());
    }
  }

  /** The overview page; {@code silent} are the members for which no statistics have arrived. */
  private record Overview(
      String cluster,
      Totals totals,
      List<Alert> concerns,
      List<TopicSum> busiest,
      List<NodeRow> nodes,
      List<MemberResponse> silent,
      MetricsSeries history,
      List<Problem> problems) {}

  private CompletionStage<Overview> overview(ConsoleUser user, QueryParameters query) {
    ClusterResponse members = clusterFor(user);
    return snapshot(user)
        .thenCompose(
            snapshot ->
                graphs
                    .ofNodes(Optional.empty(), snapshot.topics(), user, query)
                    .thenApply(
                        history ->
                            new Overview(
                                members.cluster(),
                                Totals.of(snapshot),
                                health.alerts(snapshot, members, user),
                                busiest(snapshot.topics()),
                                snapshot.nodes(),
                                silent(members, snapshot.nodes()),
                                history,
                                snapshot.problems())));
  }

  private static List<MemberResponse> silent(ClusterResponse cluster, List<NodeRow> responding) {
    return cluster.members().stream()
        .filter(
            member -> responding.stream().noneMatch(row -> row.node().equals(member.httpAddress())))
        .filter(member -> !member.reachable())
        .toList();
  }

  private static List<TopicSum> busiest(List<TopicSum> topics) {
    return topics.stream()
        .filter(topic -> topic.publishedPerSecond() + topic.finishedPerSecond() > 0)
        .sorted(
            Comparator.comparingDouble(
                topic -> -topic.publishedPerSecond() - topic.finishedPerSecond()))
        .limit(BUSIEST)
        .toList();
  }

  /**
   * A page of topics.
   *
   * @param unseen the first few topics for which no node reports statistics
   * @param unseenTotal the total number of such topics
   */
  private record Topics(
      int total,
      List<TopicSum> rows,
      List<Unseen> unseen,
      int unseenTotal,
      MetricsSeries history,
      List<Problem> problems) {}

  /**
   * A topic that is known only by name.
   *
   * @param nodes the unresponsive nodes that have it; empty if no node has it anymore
   */
  private record Unseen(String topic, Set<String> nodes) {}

  private List<Unseen> unseen(ClusterCounters snapshot, ConsoleUser user) {
    Set<String> seen = snapshot.topics().stream().map(TopicSum::topic).collect(Collectors.toSet());
    Set<String> silent =
        snapshot.problems().stream()
            .filter(each -> !each.hasResponded())
            .map(Problem::node)
            .collect(Collectors.toSet());
    silent.addAll(lost());
    List<String> listed = nodes.topics();
    user.memory().take((long) listed.size() * ROW_BYTES);
    return listed.stream()
        .filter(topic -> !seen.contains(topic) && user.maySee(topic))
        .map(topic -> new Unseen(topic, possibleNodes(topic)))
        .filter(topic -> silent.containsAll(topic.nodes())) // the others are new
        .filter(
            topic ->
                !topic.nodes().isEmpty()
                    || nodes.haveOwnTopics()) // otherwise it is about to be opened
        .toList();
  }

  /**
   * The nodes that have a topic. If the lookup service lists none, the topic may be on a lost node.
   */
  private Set<String> possibleNodes(String topic) {
    Set<String> known = nodes.namesWith(topic);
    return known.isEmpty() && nodes.haveOwnTopics() ? lost() : known;
  }

  private Set<String> lost() {
    return cluster.get().members().stream()
        .filter(member -> member.status().equals("lost"))
        .map(MemberResponse::httpAddress)
        .collect(Collectors.toSet());
  }

  private CompletionStage<Topics> topics(ConsoleUser user, QueryParameters query) {
    String filter = query.find("filter").orElse("").toLowerCase(Locale.ROOT);
    Comparator<TopicSum> order =
        Optional.ofNullable(TOPIC_ORDERS.get(query.find("sort").orElse("topic")))
            .orElseThrow(() -> HttpError.invalid("sort: must be one of " + TOPIC_ORDERS.keySet()));
    Comparator<TopicSum> asked = query.isTrue("descending") ? order.reversed() : order;
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    long limit = query.number("limit", 1, ROWS_MAX, ROWS_DEFAULT);
    return snapshot(user)
        .thenCompose(
            snapshot -> {
              List<TopicSum> all = new ArrayList<>(snapshot.topics()); // sorted by name
              if (!filter.isEmpty()) {
                all.removeIf(row -> !row.topic().toLowerCase(Locale.ROOT).contains(filter));
              }
              all.sort(asked);
              List<TopicSum> rows = all.stream().skip(offset).limit(limit).toList();
              List<Unseen> unseen =
                  unseen(snapshot, user).stream()
                      .filter(each -> each.topic().toLowerCase(Locale.ROOT).contains(filter))
                      .toList();
              return graphs
                  .ofTopics(Optional.empty(), rows, user, query)
                  .thenApply(
                      hour ->
                          new Topics(
                              all.size(),
                              rows,
                              unseen.stream().limit(ROWS_MAX).toList(),
                              unseen.size(),
                              hour,
                              snapshot.problems()));
            });
  }

  /**
   * The data for a topic's page.
   *
   * @param nsqds the nsqd instances that host the topic; they provide neither messages nor a
   *     metrics history
   * @param parts each node's part of the topic
   */
  private record TopicPage(
      TopicSum topic,
      List<String> nsqds,
      Map<String, TopicSum> parts,
      MetricsSeries history,
      Map<String, JsonNode> descriptions,
      Optional<Messages> messages,
      List<Problem> problems) {}

  /** Builds a topic's page data, including its newest messages if {@code messages=N} is set. */
  private CompletionStage<TopicPage> topic(ConsoleUser user, QueryParameters query) {
    String name = query.require("topic", "MISSING_ARG_TOPIC");
    String topic = "?topic=" + Paths.encode(name);
    CompletionStage<MetricsSeries> history =
        graphs.history(Optional.empty(), user, query, "&topic=" + Paths.encode(name));
    CompletionStage<Gathered<JsonNode>> described =
        nodes.get(nodes.heralds(name), user, "/topic/describe" + topic);
    CompletionStage<Optional<Messages>> messages =
        user.mayRead() && query.find("messages").isPresent()
            ? messageViews
                .newest(user, name, query.number("messages", 1, MESSAGES_MAX, 1))
                .handle((found, none) -> Optional.ofNullable(found))
            : completedFuture(Optional.empty());
    CompletionStage<ClusterCounters> seen = snapshot(user);
    return Nodes.all(List.of(seen, history, described, messages))
        .thenApply(
            done -> {
              ClusterCounters snapshot = now(seen);
              List<Problem> problems = of(name, snapshot.problems());
              return new TopicPage(
                  row(snapshot, name),
                  nsqds(name),
                  snapshot.parts(name),
                  now(history),
                  now(described).byName(),
                  now(messages),
                  problems.isEmpty() ? now(described).problems() : problems);
            });
  }

  private CompletionStage<Publishers> publishers(ConsoleUser user, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    return snapshot(user).thenCompose(seen -> messageViews.publishers(user, topic));
  }

  private TopicSum row(ClusterCounters snapshot, String name) {
    return snapshot.topics().stream()
        .filter(each -> each.topic().equals(name))
        .findFirst()
        .orElseThrow(() -> hidden(snapshot, name, name).orElseGet(() -> missing(name)));
  }

  /** The problems that may hide part of a topic. */
  private List<Problem> of(String topic, List<Problem> problems) {
    Set<String> names = new HashSet<>(nodes.namesWith(topic));
    nodes.of(topic).forEach(node -> names.add(node.name()));
    return problems.stream()
        .filter(each -> each.hasResponded() || names.contains(each.node()))
        .toList();
  }

  /**
   * The error for a topic or channel that may only seem not to exist; empty if nothing hides it.
   */
  private Optional<HttpError> hidden(ClusterCounters snapshot, String topic, String name) {
    return of(topic, snapshot.problems()).stream()
        .findFirst()
        .map(
            first -> {
              String verb = nodes.namesWith(topic).contains(first.node()) ? "is" : "may be";
              String text =
                  first.hasResponded()
                      ? "%s cannot be shown now; node %s reports: %s"
                      : "%s " + verb + " on node %s, which is not responding: %s";
              return new HttpError(
                  502, Nodes.SILENT, text.formatted(name, first.node(), first.message()));
            });
  }

  /** The error for a topic that no node reports, although nothing is known to hide it. */
  private HttpError missing(String topic) {
    String names = String.join(" or ", possibleNodes(topic));
    if (nodes.topics().contains(topic) && !possibleNodes(topic).isEmpty()) {
      String text = "%s may be on node %s, which is not responding or has not loaded it yet";
      return new HttpError(502, Nodes.SILENT, text.formatted(topic, names));
    }
    return new HttpError(404, "TOPIC_NOT_FOUND");
  }

  private List<String> nsqds(String topic) {
    return nodes.of(topic).stream().filter(node -> !node.isHerald()).map(Node::name).toList();
  }

  /**
   * The data for a channel's page; see {@link TopicPage}.
   *
   * @param counters the fields of {@code channel} that the page displays generically
   */
  private record ChannelPage(
      ChannelSum channel,
      Optional<Diagnosis> diagnosis,
      List<String> counters,
      List<String> nsqds,
      Map<String, ChannelSum> parts,
      MetricsSeries history,
      int consumers,
      List<JsonNode> clients,
      List<JsonNode> latencies,
      List<Problem> problems) {}

  private CompletionStage<ChannelPage> channel(ConsoleUser user, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    String channel = query.require("channel", "MISSING_ARG_CHANNEL");
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    long limit = query.number("limit", 1, ROWS_MAX, ROWS_DEFAULT);
    String sort = query.find("sort").orElse("client_id");
    boolean isDescending = query.isTrue("descending");
    String both = "topic=" + Paths.encode(topic) + "&channel=" + Paths.encode(channel);

    CompletionStage<Gathered<JsonNode>> stats =
        nodes.get(nodes.all(), user, "/stats?format=json&include_mem=false&" + both);
    CompletionStage<MetricsSeries> history =
        graphs.history(Optional.empty(), user, query, "&" + both);
    CompletionStage<ClusterCounters> seen = snapshot(user);
    return Nodes.all(List.of(seen, history, stats))
        .thenApply(
            done -> {
              ClusterCounters snapshot = now(seen);
              String found = "/topics/0/channels/0";
              List<JsonNode> clients = clients(now(stats), found);
              clients.sort(order(sort, isDescending));
              return new ChannelPage(
                  row(row(snapshot, topic), channel)
                      .orElseThrow(
                          () ->
                              hidden(snapshot, topic, topic + "/" + channel)
                                  .orElseGet(() -> new HttpError(404, "CHANNEL_NOT_FOUND"))),
                  health.diagnoses(snapshot, topic, channel).stream().findFirst(),
                  Count.CHANNEL_COUNTERS.stream().map(Count::label).toList(),
                  nsqds(topic),
                  parts(snapshot, topic, channel),
                  now(history),
                  clients.size(),
                  clients.stream().skip(offset).limit(limit).toList(),
                  latencies(now(stats), found),
                  of(topic, snapshot.problems()));
            });
  }

  /** {@code GET /diagnosis} for all nodes. An unknown name is an error, not a healthy channel. */
  CompletionStage<Diagnosis.Listing> diagnoses(ConsoleUser user) {
    String topic = user.query().find("topic").orElse("");
    String channel = user.query().find("channel").orElse("");
    if (topic.isEmpty() && !channel.isEmpty()) {
      throw HttpError.invalid("channel: must be given with a topic");
    }
    return snapshot(user)
        .thenApply(
            snapshot -> {
              boolean hasAll =
                  snapshot.hasAllNodes()
                      && nodes.hidden().isEmpty()
                      && cluster.get().unavailableGroups().isEmpty();
              if (hasAll && !topic.isEmpty()) {
                TopicSum found = row(snapshot, topic);
                if (!channel.isEmpty() && row(found, channel).isEmpty()) {
                  throw new HttpError(404, "CHANNEL_NOT_FOUND");
                }
              }
              List<Diagnosis> diagnoses = health.diagnoses(snapshot, topic, channel);
              return new Diagnosis.Listing(
                  diagnoses, hasAll && diagnoses.stream().allMatch(Diagnosis::isComplete));
            });
  }

  /** A channel's consumers, each with the name of a node that delivers to it. */
  private static List<JsonNode> clients(Gathered<JsonNode> stats, String channel) {
    stats.answers().forEach((node, answer) -> answer.at(channel + "/clients").forEach(node::mark));
    return ChannelSum.clients(
        stats.answers().values().stream().map(each -> each.at(channel)).toList());
  }

  /** A channel's exact latencies on each node, if they are measured. */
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

  private static Optional<ChannelSum> row(TopicSum topic, String channel) {
    return topic.channels().stream().filter(each -> each.channel().equals(channel)).findFirst();
  }

  private static Map<String, ChannelSum> parts(
      ClusterCounters snapshot, String topic, String channel) {
    Map<String, ChannelSum> byNode = new TreeMap<>();
    snapshot
        .parts(topic)
        .forEach((node, part) -> row(part, channel).ifPresent(row -> byNode.put(node, row)));
    return byNode;
  }

  /** Compares JSON objects by a field, which may be a number or a string. */
  private static Comparator<JsonNode> order(String field, boolean isDescending) {
    Comparator<JsonNode> ascending =
        Comparator.<JsonNode>comparingDouble(each -> each.path(field).asDouble())
            .thenComparing(each -> each.path(field).asText())
            .thenComparing(each -> each.path("remote_address").asText());
    return isDescending ? ascending.reversed() : ascending;
  }

  /** The response of each node that has a topic; they can differ between independent nodes. */
  private record ByNode(Map<String, JsonNode> nodes, List<Problem> problems) {}

  private static String configPath(QueryParameters query) {
    return query.find("channel").isPresent() ? "/channel/config?" : "/topic/config?";
  }

  private CompletionStage<ByNode> ofEachNode(ConsoleUser user, QueryParameters query, String path) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    return nodes
        .get(nodes.heralds(topic), user, path + user.rawQuery())
        .thenApply(gathered -> new ByNode(gathered.orThrow().byName(), gathered.problems()));
  }

  private record NodeList(
      String cluster,
      String leader,
      List<NodeRow> nodes,
      List<MemberResponse> members,
      List<ClusterLayout.Node> storeNodes,
      List<GroupResponse> groups,
      Optional<ClusterResponse.Backup> backup,
      List<String> alerts,
      List<Problem> problems) {}

  private CompletionStage<NodeList> nodes(ConsoleUser user, QueryParameters query) {
    ClusterResponse members = clusterFor(user);
    return snapshot(user)
        .thenApply(
            snapshot ->
                new NodeList(
                    members.cluster(),
                    members.leader(),
                    snapshot.nodes(),
                    members.members(),
                    members.nodes(),
                    members.withoutTopics().groups(),
                    members.lastBackup(),
                    members.replicationAlerts(),
                    snapshot.problems()));
  }

  /**
   * The data for a node's page.
   *
   * @param total the number of its topics that the user may see
   * @param topics the requested page of those topics
   */
  private record NodePage(
      Optional<NodeRow> node,
      Optional<MemberResponse> member,
      JsonNode memory,
      JsonNode logLevel,
      int total,
      List<TopicSum> topics,
      MetricsSeries history,
      List<Problem> problems) {
    /** The page of a member that cannot be queried, because it has stopped or crashed. */
    static NodePage ofAbsent(Optional<MemberResponse> member) {
      JsonNode none = MissingNode.getInstance();
      return new NodePage(
          Optional.empty(),
          member,
          none,
          none,
          0,
          List.of(),
          MetricsSeries.sum(List.of()),
          List.of());
    }
  }

  private CompletionStage<NodePage> node(ConsoleUser user, QueryParameters query) {
    String name = query.require("node", "MISSING_ARG_NODE");
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    if (member(name).isPresent()
        && nodes.all().stream().map(Node::name).noneMatch(name::equals)
        && nodes.hidden().isEmpty()) {
      return completedFuture(NodePage.ofAbsent(member(name)));
    }
    Node node = nodes.named(name);
    List<Node> asked = user.caller().isLimited() ? List.of() : List.of(node);
    CompletionStage<Gathered<JsonNode>> memory =
        nodes.get(asked, user, "/stats?format=json&topic=_&include_clients=false");
    CompletionStage<Gathered<JsonNode>> level = nodes.get(asked, user, "/config/log_level");
    return snapshot(user)
        .thenCompose(
            snapshot -> {
              List<TopicSum> topics = snapshot.parts().getOrDefault(name, List.of());
              CompletionStage<MetricsSeries> history =
                  graphs.ofNodes(Optional.of(node), topics, user, query);
              return Nodes.all(List.of(history, memory, level))
                  .thenApply(
                      done ->
                          new NodePage(
                              snapshot.nodes().stream()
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
                              snapshot.problems()));
            });
  }

  private record Connections(@JsonUnwrapped ConnectionList list, List<Problem> problems) {}

  /** The busiest connections of all nodes. */
  private CompletionStage<Connections> connections(ConsoleUser user, QueryParameters query) {
    String target =
        "/connections?contains="
            + Paths.encode(query.find("filter").orElse(""))
            + query.find("topic").map(topic -> "&topic=" + Paths.encode(topic)).orElse("");
    return nodes
        .gather(
            user,
            nodes.all(),
            node ->
                node.isHerald()
                    ? nodes.get(node, user, target)
                    : CompletableFuture.<JsonNode>failedStage(AllNodes.onlyStatistics()))
        .thenApply(nodes::withAbsent)
        .thenApply(
            gathered -> {
              ConnectionList all = new ConnectionList(0, List.of());
              for (Map.Entry<Node, JsonNode> each : gathered.orThrow().answers().entrySet()) {
                each.getValue().path("connections").forEach(each.getKey()::mark);
                ConnectionList more =
                    HeraldJson.MAPPER.convertValue(each.getValue(), ConnectionList.class);
                all = all.plus(more, ConnectionList.LIMIT_DEFAULT);
              }
              List<Problem> problems = new ArrayList<>(gathered.problems());
              problems.addAll(nodes.hidden());
              return new Connections(all, problems);
            });
  }

  /**
   * A page of audited actions.
   *
   * @param total the number of retained actions that match the filter
   */
  private record Audit(int total, List<Action> actions, List<Problem> problems) {}

  /** The latest changes on all nodes, newest first. */
  private CompletionStage<Audit> audit(ConsoleUser user, QueryParameters query) {
    if (user.caller().isLimited()) { // skip the query: the rejections would fill the audit log
      throw new HttpError(403, "FORBIDDEN");
    }
    String filter = query.find("filter").orElse("").toLowerCase(Locale.ROOT);
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    return nodes
        .get(nodes.heralds(), user, "/audit")
        .thenApply(gathered -> audit(gathered.orThrow(), filter, offset));
  }

  private Audit audit(Gathered<JsonNode> gathered, String filter, long offset) {
    List<Entry> all =
        Nodes.elements(gathered, "/changes").stream()
            .map(change -> HeraldJson.MAPPER.convertValue(change, Entry.class))
            .toList();
    Map<String, String> names = nodes.names();
    List<String> asked = gathered.answers().keySet().stream().map(Node::name).toList();
    List<Action> actions =
        AuditTrail.of(all, !nodes.haveOwnTopics(), asked, node -> names.getOrDefault(node, node))
            .stream()
            .filter(action -> action.text().toLowerCase(Locale.ROOT).contains(filter))
            .toList();
    List<Action> page = actions.stream().skip(offset).limit(ROWS_DEFAULT).toList();
    return new Audit(actions.size(), page, nodes.withAbsent(gathered.problems()));
  }

  private CompletionStage<Finder.Found> find(ConsoleUser user, QueryParameters query) {
    return snapshot(user)
        .thenCompose(
            snapshot -> {
              List<String> unseen = unseen(snapshot, user).stream().map(Unseen::topic).toList();
              return new Finder(nodes, user, snapshot).find(unseen, query);
            });
  }

  private static <T> T now(CompletionStage<T> answer) {
    return answer.toCompletableFuture().join();
  }
}
