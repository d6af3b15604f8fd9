package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I9_RECOVERED;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.LoggedDisruptions;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * I9: checks which nodes serve clients during and after a fault. It uses separate topics, at least
 * one in each Raft group. All limits scale with the machine's load.
 */
record Availability(Stage stage) {
  /** How soon the remaining nodes must serve all topics. */
  private static final Duration FAILOVER_LIMIT = Duration.ofSeconds(Volume.of(90, 30));

  /** How soon a node must serve again after the network has healed. */
  private static final Duration HEALING_LIMIT = Duration.ofSeconds(Volume.of(60, 10));

  /** After repeated faults, balancing waits for up to 8 minutes. */
  private static final Duration BALANCE_LIMIT = Duration.ofMinutes(10);

  private static final Duration ATTEMPT_LIMIT = Duration.ofSeconds(2);

  /** Per group: the balancer's last move, a failover, and a transfer to a better member. */
  private static final int ELECTIONS_MAX = 3;

  private static final int READY_COUNT = 100;
  private static final Pattern REASON = Pattern.compile("leader|majority|quorum|cannot reach");

  /** One attempt; returns what is wrong, or empty if nothing is. */
  private interface Check {
    Optional<String> problem() throws IOException, InterruptedException;
  }

  /** Each of these nodes must publish, deliver and look up every topic. */
  void expectThrough(List<ClusterNode> nodes, String when) throws Exception {
    expect(nodes + " serve " + when, FAILOVER_LIMIT, allTopics(nodes));
  }

  /** Call this immediately after the network has healed. */
  void expectHealed() throws Exception {
    expect("all serve after healing", HEALING_LIMIT, allTopics(stage.cluster().running()));
  }

  /** Each topic must be available through at least one of these nodes. */
  void expectThroughAny(List<ClusterNode> nodes, String when) throws Exception {
    List<Check> checks = new ArrayList<>();
    for (String topic : topics()) {
      checks.add(
          () -> {
            Optional<String> problem = Optional.empty();
            for (ClusterNode node : nodes) {
              problem = attempt(() -> roundTrip(node, topic));
              if (problem.isEmpty()) {
                break;
              }
            }
            return problem;
          });
    }
    expect("one of " + nodes + " serves " + when, FAILOVER_LIMIT, checks);
  }

  /** A node without a quorum must keep its ports open, and reject publishes with the reason. */
  void expectRejection(ClusterNode node) throws Exception {
    List<Check> checks = new ArrayList<>();
    checks.add(() -> rejection(node.http().get("/ready")));
    for (String topic : topics()) {
      checks.add(() -> rejection(node.http().post("/pub?topic=" + topic, "rejected")));
    }
    expect(node + " rejects publishes with the reason", FAILOVER_LIMIT, checks);
    expect(node + " keeps its ports open", FAILOVER_LIMIT, List.of(() -> closedPort(node)));
  }

  /** A node that cannot reach the leaders must not leave its TCP publishers waiting. */
  void expectPublishErrors(ClusterNode node) throws Exception {
    List<Check> checks = new ArrayList<>();
    for (String topic : topics()) {
      checks.add(() -> missingError(node, topic));
    }
    expect(node + " answers publishes with the reason", FAILOVER_LIMIT, checks);
  }

  private static Optional<String> missingError(ClusterNode node, String topic) {
    try (NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(ATTEMPT_LIMIT)) {
      connection.pub(topic, "rejected");
      return Optional.of(node + " acknowledged a publish to " + topic);
    } catch (IOException failure) {
      return Optional.of(failure.toString()).filter(REASON.asPredicate().negate());
    }
  }

  /** How many leaders each Raft group has had so far, according to the logs. */
  Map<String, Long> elections() {
    return LoggedDisruptions.elections(stage.cluster());
  }

  /** The same, after waiting until the balancer has given each node a group with messages. */
  Map<String, Long> electionsOnceBalanced() throws Exception {
    List<ClusterNode> nodes = stage.cluster().nodes();
    Await.until(
        "each node leads a data group",
        BALANCE_LIMIT,
        () -> nodes.get(0).admin().leaders().stream().skip(1).toList(),
        leaders -> leaders.containsAll(ClusterNode.clusterAddresses(nodes)));
    stage.go(3000, 3000); // the nodes log an election with a delay
    return elections();
  }

  /** One fault must not cause repeated elections. A slow machine may, so only campaigns check. */
  void expectFewElections(Map<String, Long> before, String fault) {
    expectElections(before, ELECTIONS_MAX, fault);
  }

  /** No group may have changed its leader, not even by a transfer. Only campaigns check. */
  void expectNoElection(Map<String, Long> before, String fault) {
    expectElections(before, 0, fault);
  }

  private void expectElections(Map<String, Long> before, int max, String fault) {
    Map<String, Long> added = new TreeMap<>(elections());
    added.replaceAll((group, count) -> count - before.getOrDefault(group, 0L));
    String text = "elections during " + fault + ": " + added;
    System.out.println(text);
    if (Volume.isLong() && added.values().stream().anyMatch(count -> count > max)) {
      stage.history().found(I9_RECOVERED, "too many " + text);
    }
  }

  void expectNotReady(ClusterNode node) throws Exception {
    Check check = () -> node.isReady() ? Optional.of("it is ready") : Optional.empty();
    expect(node + " reports that it is not ready", FAILOVER_LIMIT, List.of(check));
  }

  /** No node may report that a Raft group tolerates a failure. */
  void expectNoSpareVoter() throws Exception {
    List<Check> checks = new ArrayList<>();
    for (ClusterNode node : stage.cluster().running()) {
      checks.add(
          () ->
              node.lookup().get("/cluster").json().findValuesAsText("failures_tolerated").stream()
                  .filter(count -> !count.equals("0"))
                  .map(count -> node + " reports that a group tolerates a failure")
                  .findAny());
    }
    expect("no group tolerates a failure", FAILOVER_LIMIT, checks);
  }

  /** These nodes must lead all Raft groups. */
  void expectLeaders(List<ClusterNode> nodes, String when) throws Exception {
    Check check =
        () -> {
          List<String> leaders = nodes.get(0).admin().leaders();
          return !leaders.isEmpty() && ClusterNode.clusterAddresses(nodes).containsAll(leaders)
              ? Optional.empty()
              : Optional.of("the leaders are " + leaders);
        };
    expect(nodes + " lead all groups " + when, FAILOVER_LIMIT, List.of(check));
  }

  /** The node must report that it is not ready, with a reason that contains this text. */
  void expectNotReady(ClusterNode node, String reason) throws Exception {
    expect(
        node + " reports \"" + reason + "\"",
        FAILOVER_LIMIT,
        List.of(() -> missingReason(node, reason)));
  }

  /** Both the readiness check and the metric of the node must report its slow disk. */
  void expectSlowDisk(ClusterNode node) throws Exception {
    Check metric =
        () ->
            Optional.of(node.metric("herald_disk_slow"))
                .filter(values -> !values.equals(List.of(1.0)))
                .map(values -> "herald_disk_slow is " + values);
    expect(
        node + " reports its slow disk",
        FAILOVER_LIMIT,
        List.of(metric, () -> missingReason(node, "disk")));
  }

  private static Optional<String> missingReason(ClusterNode node, String reason)
      throws IOException, InterruptedException {
    HttpProbe.Response answer = node.http().get("/ready");
    return answer.status() == 503 && answer.text().contains(reason)
        ? Optional.empty()
        : Optional.of("/ready: " + answer.status() + " " + answer.text());
  }

  /** No running node may acknowledge a publish that is sent from now on. */
  void expectNoAcknowledgment(String when) throws Exception {
    List<Check> checks = new ArrayList<>();
    for (ClusterNode node : stage.cluster().running()) {
      for (String topic : topics()) {
        checks.add(() -> acknowledgment(node, topic));
      }
    }
    expect("no OK " + when, Duration.ZERO, checks);
  }

  private static Optional<String> acknowledgment(ClusterNode node, String topic) {
    try (NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(ATTEMPT_LIMIT)) {
      connection.pub(topic, "unsafe");
      return Optional.of(node + " acknowledged a publish to " + topic);
    } catch (IOException rejectedOrUnanswered) {
      return Optional.empty();
    }
  }

  /** No publisher may have failed twice in a row since this time, in epoch milliseconds. */
  void expectSteadySince(long begin) {
    for (long at : stage.workload().failedRetries()) {
      if (at >= begin && !LoggedDisruptions.wasCassandraAway(stage.cluster(), at)) {
        stage.history().found(I9_RECOVERED, "a publisher failed again at " + at);
      }
    }
  }

  /** A node that has lost its shards must not attract consumers. */
  void expectUnlisted(ClusterNode node) throws Exception {
    List<Check> checks = new ArrayList<>();
    for (String topic : topics()) {
      checks.add(
          () ->
              listed(node.lookup().get("/lookup?topic=" + topic)).contains(node)
                  ? Optional.of("lookup of " + topic + " returns it")
                  : Optional.empty());
    }
    expect(node + " is unlisted", FAILOVER_LIMIT, checks);
  }

  /** Consecutive hash codes map to consecutive shards. */
  private List<String> topics() {
    return IntStream.range(0, Math.max(3, stage.cluster().nodes().size()))
        .mapToObj(number -> "available-" + number)
        .toList();
  }

  private List<Check> allTopics(List<ClusterNode> nodes) {
    List<Check> checks = new ArrayList<>();
    for (ClusterNode node : nodes) {
      for (String topic : topics()) {
        checks.add(() -> roundTrip(node, topic));
        checks.add(() -> lookUp(node, topic, nodes));
      }
    }
    return checks;
  }

  /** Repeats all checks in parallel until each has passed once, and prints how long that took. */
  private void expect(String what, Duration limit, List<Check> checks) throws Exception {
    long begin = System.nanoTime();
    List<Callable<Optional<String>>> tasks = new ArrayList<>();
    checks.forEach(check -> tasks.add(() -> lastProblem(check, limit)));
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      for (Future<Optional<String>> result : threads.invokeAll(tasks)) {
        result
            .get()
            .ifPresent(text -> stage.history().found(I9_RECOVERED, "not " + what + ": " + text));
      }
    } finally {
      threads.shutdown();
    }
    String took = what + ": " + Duration.ofNanos(System.nanoTime() - begin).toMillis() + " ms";
    stage.history().note(took);
    System.out.println(took);
  }

  private static Optional<String> lastProblem(Check check, Duration limit)
      throws InterruptedException {
    AtomicReference<Optional<String>> last = new AtomicReference<>();
    var unused =
        Await.isMetWithin(
            limit,
            () -> {
              last.set(attempt(check));
              return last.get().isEmpty();
            });
    return last.get();
  }

  private static Optional<String> attempt(Check check) throws InterruptedException {
    try {
      return check.problem();
    } catch (IOException failure) {
      return Optional.of(failure.toString());
    }
  }

  /** Each node has a separate channel, so that its consumer gets all messages. */
  private static Optional<String> roundTrip(ClusterNode node, String topic) {
    String body = UUID.randomUUID().toString();
    String step = "SUB";
    try (NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(ATTEMPT_LIMIT)) {
      connection.sub(topic, node.toString());
      step = "PUB";
      connection.pub(topic, body);
      step = "delivery";
      connection.rdy(READY_COUNT);
      ReceivedMessage message;
      do {
        message = connection.delivery();
        connection.fin(message.id());
      } while (!message.text().equals(body));
      return Optional.empty();
    } catch (IOException failure) {
      return Optional.of(step + " of " + topic + " through " + node + ": " + failure);
    }
  }

  /** A node with packet loss may keep a topic, as long as its clients are served. */
  private Optional<String> lookUp(ClusterNode node, String topic, List<ClusterNode> serving)
      throws IOException, InterruptedException {
    HttpProbe.Response answer = node.lookup().get("/lookup?topic=" + topic);
    return listed(answer).stream()
            .anyMatch(listed -> serving.contains(listed) || roundTrip(listed, topic).isEmpty())
        ? Optional.empty()
        : Optional.of("lookup of " + topic + " through " + node + ": " + answer.text());
  }

  /** The running nodes in a lookup response. */
  private List<ClusterNode> listed(HttpProbe.Response answer) throws IOException {
    List<InetSocketAddress> addresses = new ArrayList<>();
    for (JsonNode producer : answer.json().path("producers")) {
      addresses.add(
          new InetSocketAddress(
              producer.get("broadcast_address").asText(), producer.get("tcp_port").asInt()));
    }
    return stage.cluster().running().stream()
        .filter(node -> addresses.contains(node.tcp()))
        .toList();
  }

  private static Optional<String> rejection(HttpProbe.Response answer) {
    return answer.status() == 503 && REASON.matcher(answer.text()).find()
        ? Optional.empty()
        : Optional.of(answer.response().uri() + ": " + answer.status() + " " + answer.text());
  }

  private static Optional<String> closedPort(ClusterNode node)
      throws IOException, InterruptedException {
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      var unused = connection.identify("{}");
    }
    for (HttpProbe.Response answer :
        List.of(
            node.http().get("/stats"),
            node.lookup().get("/cluster"),
            node.console().get("/"),
            node.console().get("/api/nodes"))) {
      if (answer.status() != 200) {
        return Optional.of(answer.response().uri() + ": " + answer.status());
      }
    }
    return Optional.empty();
  }
}
