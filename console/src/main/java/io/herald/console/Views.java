package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.auth.Role;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.console.HealthAlerts.Alert;
import io.herald.http.cluster.ClusterCounters;
import io.herald.http.cluster.ClusterCounters.NodeRow;
import io.herald.http.cluster.ClusterState;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.Sender;
import io.herald.http.operation.Operation;
import io.herald.http.operation.ScheduleOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.TopicSum;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Finds the data for a page by name, and has that of the overview. Each view is returned once, or
 * repeatedly while a page is open.
 */
final class Views {
  private static final int BUSIEST = 8;

  private final HttpGate gate;
  private final Nodes nodes;
  private final MessageViews messageViews;
  private final Graphs graphs;
  private final HealthMonitor health;
  private final ClusterState state;
  private final TopicViews topicViews;
  private final NodeViews nodeViews;
  private final AdminUsers users;

  /** A view; its result is a record or JSON. */
  interface View {
    CompletionStage<?> answer(Sender user, QueryParameters query);
  }

  Views(HttpGate gate, Nodes nodes, ClusterState state, AdminUsers users) {
    this.gate = gate;
    this.users = users;
    this.nodes = nodes;
    this.messageViews = new MessageViews(nodes);
    this.graphs = new Graphs(nodes);
    this.health = new HealthMonitor(nodes, state);
    this.state = state;
    this.topicViews = new TopicViews(nodes, state, graphs, messageViews);
    this.nodeViews = new NodeViews(nodes, state, graphs);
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
      case "topics" -> topicViews::topics;
      case "topic" -> topicViews::topic;
      case "channel" -> topicViews::channel;
      case "search" -> reading(messageViews::search);
      case "message" -> reading(messageViews::message);
      case "peek" -> reading(messageViews::peek);
      case "reasons" -> reading(messageViews::reasons);
      case "keys" -> reading(messageViews::keys);
      case "publishers" -> reading(topicViews::publishers);
      case "config" -> (user, query) -> ofEachNode(TopicViews.settings(query)).answer(user, query);
      case "undo" -> ofEachNode(TopicOperations.UNDO);
      case "exists" -> topicViews::exists;
      case "schedules" -> ofEachNode(ScheduleOperations.LIST);
      case "nodes" -> nodeViews::list;
      case "node" -> nodeViews::node;
      case "connections" -> nodeViews::connections;
      case "audit" -> reading(nodeViews::audit);
      case "find" -> topicViews::find;
      default -> throw new HttpError(404, "NOT_FOUND");
    };
  }

  private record ByNode(Map<String, JsonNode> nodes, List<Problem> problems) {}

  /** A query's response from each node that has the topic, since independent nodes can differ. */
  private View ofEachNode(Operation operation) {
    View view =
        (user, query) ->
            nodes
                .get(
                    nodes.heralds(query.require("topic", "MISSING_ARG_TOPIC")),
                    user,
                    operation.target(user.rawQuery()))
                .thenApply(all -> new ByNode(all.orThrow().byName(), all.problems()));
    return operation.access.role() == Role.READ ? reading(view) : view;
  }

  /** The text by which a list is filtered, in lowercase. */
  static String filter(QueryParameters query) {
    return query.find("filter").orElse("").strip().toLowerCase(Locale.ROOT);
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
      boolean mayMonitor,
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

  private CompletionStage<Me> me(Sender user, QueryParameters query) {
    return completedFuture(
        new Me(
            user.caller().name(),
            !user.credentials().isEmpty() && gate.hasValidToken(user.request()),
            user.caller().isGuest(),
            gate.adminTokenFile().map(Path::toString).orElse(""),
            user.caller().may(Role.MONITOR),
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
    return state
        .member(nodes.self().name())
        .map(address)
        .filter(known -> !known.isEmpty())
        .map(known -> Endpoint.parse(known).port())
        .orElse(0);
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
          snapshot.nodes().stream().mapToLong(node -> Math.max(0, node.connections())).sum(),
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

  private CompletionStage<Overview> overview(Sender user, QueryParameters query) {
    ClusterResponse members = state.clusterFor(user);
    return state
        .snapshot(user)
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
}
