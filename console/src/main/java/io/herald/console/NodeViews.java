package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.console.AuditTrail.Action;
import io.herald.console.AuditTrail.Entry;
import io.herald.http.cluster.AllNodes;
import io.herald.http.cluster.ClusterCounters.NodeRow;
import io.herald.http.cluster.ClusterState;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.Sender;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.ConnectionList;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.TopicSum;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The data for the pages about nodes, their connections and their audit logs. */
record NodeViews(Nodes nodes, ClusterState state, Graphs graphs) {
  record NodeList(
      String cluster,
      String leader,
      List<NodeRow> nodes,
      List<MemberResponse> members,
      List<ClusterLayout.Node> storeNodes,
      List<GroupResponse> groups,
      Optional<ClusterResponse.Backup> backup,
      List<String> alerts,
      List<Problem> problems) {}

  CompletionStage<NodeList> list(Sender user, QueryParameters query) {
    ClusterResponse members = state.clusterFor(user);
    return state
        .snapshot(user)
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
  record NodePage(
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

  CompletionStage<NodePage> node(Sender user, QueryParameters query) {
    String name = query.require("node", "MISSING_ARG_NODE");
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    if (state.member(name).isPresent()
        && nodes.all().stream().map(Node::name).noneMatch(name::equals)
        && nodes.hidden().isEmpty()) {
      return completedFuture(NodePage.ofAbsent(state.member(name)));
    }
    Node node = nodes.named(name);
    List<Node> asked = user.caller().isLimited() ? List.of() : List.of(node);
    CompletionStage<Gathered<JsonNode>> memory =
        nodes.get(asked, user, "/stats?format=json&topic=_&include_clients=false");
    CompletionStage<Gathered<JsonNode>> level = nodes.get(asked, user, "/config/log_level");
    return state
        .snapshot(user)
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
                              state.member(name),
                              answerOf(node, memory).path("memory"),
                              answerOf(node, level),
                              topics.size(),
                              topics.stream().skip(offset).limit(TopicViews.ROWS_DEFAULT).toList(),
                              Nodes.result(history),
                              snapshot.problems()));
            });
  }

  private static JsonNode answerOf(Node node, CompletionStage<Gathered<JsonNode>> completed) {
    return Nodes.result(completed).answers().getOrDefault(node, MissingNode.getInstance());
  }

  record Connections(@JsonUnwrapped ConnectionList list, List<Problem> problems) {}

  /** The busiest connections of all nodes. */
  CompletionStage<Connections> connections(Sender user, QueryParameters query) {
    String filter = Views.filter(query);
    String topic = query.find("topic").map(name -> "&topic=" + Paths.encode(name)).orElse("");
    return nodes
        .gather(
            user,
            nodes.all(),
            node ->
                node.isHerald()
                    ? nodes.get(
                        node,
                        user,
                        MonitorOperations.CONNECTIONS.target(
                            "contains=" + contains(node, filter) + topic))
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

  /** The filter for a node's connections. All of them match the node's name or address. */
  private String contains(Node node, String filter) {
    String names = nodes.names().getOrDefault(node.name(), "") + "\n" + node.name();
    return names.toLowerCase(Locale.ROOT).contains(filter) ? "" : Paths.encode(filter);
  }

  /**
   * A page of audited actions.
   *
   * @param total the number of retained actions that match the filter
   */
  record Audit(int total, List<Action> actions, List<Problem> problems) {}

  /** The latest changes on all nodes, newest first. */
  CompletionStage<Audit> audit(Sender user, QueryParameters query) {
    if (user.caller().isLimited()) { // skip the query: the rejections would fill the audit log
      throw new HttpError(403, "FORBIDDEN");
    }
    String filter = Views.filter(query);
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    return nodes
        .get(nodes.heralds(), user, MonitorOperations.AUDIT.path)
        .thenApply(gathered -> audit(gathered.orThrow(), filter, offset));
  }

  /** The entries that a node has of the others, which may have stopped since. */
  private static List<JsonNode> copies(JsonNode audit) {
    return audit
        .path("others")
        .valueStream()
        .<JsonNode>map(copy -> copy.withObject("/entry").put("node", copy.path("node").asText()))
        .toList();
  }

  private Audit audit(Gathered<JsonNode> gathered, String filter, long offset) {
    List<JsonNode> entries = Nodes.elements(gathered, "/changes");
    gathered.answers().values().forEach(answer -> entries.addAll(copies(answer)));
    List<Entry> all =
        entries.stream()
            .map(change -> HeraldJson.MAPPER.convertValue(change, Entry.class))
            .toList();
    Map<String, String> names = nodes.names();
    List<String> asked = gathered.answers().keySet().stream().map(Node::name).toList();
    List<Action> actions =
        AuditTrail.of(all, !nodes.haveOwnTopics(), asked, node -> names.getOrDefault(node, node))
            .stream()
            .filter(action -> action.text().toLowerCase(Locale.ROOT).contains(filter))
            .toList();
    List<Action> page = actions.stream().skip(offset).limit(TopicViews.ROWS_DEFAULT).toList();
    return new Audit(actions.size(), page, nodes.withAbsent(gathered.problems()));
  }
}
