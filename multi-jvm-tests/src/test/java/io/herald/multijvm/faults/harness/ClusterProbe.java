package io.herald.multijvm.faults.harness;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/** Observes and changes the members of a replicated cluster through one node's HTTP ports. */
public record ClusterProbe(HttpProbe http, HttpProbe lookup) {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  /** These waits are long, and frequent requests would take CPU time from the nodes. */
  private static final Duration PACE = Duration.ofMillis(300);

  /** The Raft groups in {@code GET /cluster}, beginning with the metadata group. */
  public List<JsonNode> groups() throws IOException, InterruptedException {
    List<JsonNode> groups = new ArrayList<>();
    lookup.get("/cluster").json().path("groups").forEach(groups::add);
    return groups;
  }

  /** The cluster address of each group's leader; an empty string for a group without one. */
  public List<String> leaders() throws IOException, InterruptedException {
    return groups().stream().map(group -> group.path("leader").asText()).toList();
  }

  /** The cluster addresses of a group's replicas. */
  public static List<String> replicas(JsonNode group) {
    return group.path("replicas").findValuesAsText("address");
  }

  /** Waits until this many groups store messages. */
  public void awaitDataGroups(int count) throws Exception {
    await(count + " data groups exist", this::groups, groups -> groups.size() == 1 + count);
  }

  /**
   * Waits until every group has a leader and all its replicas, no replica is moving, and exactly
   * the nodes with these cluster addresses store messages.
   */
  public void awaitSettled(List<String> nodes) throws Exception {
    await(
        "the replicas are on " + nodes,
        this::groups,
        groups ->
            groups.stream().allMatch(group -> isSettled(group, nodes))
                && groups.stream()
                    .skip(1)
                    .flatMap(group -> replicas(group).stream())
                    .toList()
                    .containsAll(nodes));
  }

  private static boolean isSettled(JsonNode group, List<String> nodes) {
    int count = group.path("replicas").size();
    boolean isSettled =
        nodes.contains(group.path("leader").asText())
            && (group.path("has_messages").asBoolean() ? count == 3 : count == 3 || count == 5);
    for (JsonNode replica : group.path("replicas")) {
      isSettled &=
          nodes.contains(replica.path("address").asText())
              && replica.path("state").asText().equalsIgnoreCase("member")
              && replica.path("online").asBoolean()
              && replica.path("copied_percent").asInt() == 100;
    }
    return isSettled;
  }

  /**
   * Commits a write in every data group. If only two replicas of a group are running, both then
   * have everything that the group has acknowledged or will acknowledge.
   */
  public void commitInEveryGroup() throws Exception {
    // Consecutive hash codes map to consecutive groups, some of which may have split already.
    for (int n = 2 * (groups().size() - 1); n > 0; n--) {
      String topic = "?topic=commit-" + (char) ('a' + n);
      await("a publish succeeds", () -> http.post("/pub" + topic, "x").text(), "OK"::equals);
      await(
          "the topic is deleted",
          () -> http.post("/topic/delete" + topic).status(),
          Set.of(200, 404)::contains);
    }
  }

  /** Removes a running or dead node, and waits until it has no replicas. */
  public void remove(String node) throws Exception {
    JsonNode started =
        await(
            node + " is being removed",
            () -> lookup.post("/cluster/remove?node=" + node).json(),
            json -> json.has("disk"));
    await(
        node + " is removed",
        () -> lookup.get("/cluster/removal?disk=" + started.get("disk").asText()).text(),
        text -> text.contains("\"remaining_replicas\":0"));
  }

  /** Returns the topics that may lose messages according to a dry run of the recovery. */
  public Set<String> planRecovery(List<String> lost) throws Exception {
    return recover(lost, "");
  }

  /** Recovers the groups without a quorum, and returns the topics that may have lost messages. */
  public Set<String> recover(List<String> lost) throws Exception {
    return recover(lost, "&execute=true");
  }

  /** The request is rejected until the node has noticed the loss. */
  private Set<String> recover(List<String> lost, String options) throws Exception {
    String path = "/cluster/recover?lost=" + String.join(",", lost) + options;
    JsonNode report =
        await(path + " succeeds", () -> lookup.post(path).json(), json -> json.has("groups"));
    Set<String> topics = new TreeSet<>();
    report.findValues("topics").forEach(names -> names.forEach(name -> topics.add(name.asText())));
    return topics;
  }

  private static <T> T await(String what, Await.Probe<T, Exception> probe, Predicate<T> isExpected)
      throws Exception {
    return Await.until(
        what,
        LIMIT,
        probe,
        seen -> {
          boolean isMet = isExpected.test(seen);
          Await.pass(isMet ? Duration.ZERO : PACE);
          return isMet;
        });
  }
}
