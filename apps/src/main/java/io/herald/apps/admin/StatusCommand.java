package io.herald.apps.admin;

import static io.herald.apps.admin.Traffic.total;
import static io.herald.apps.admin.Traffic.totalRate;
import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.apps.admin.Traffic.Channel;
import io.herald.apps.admin.Traffic.Topic;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.ChannelWarning;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.operation.ClusterOperations;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.DiskUsage;
import io.herald.http.response.MemberResponse;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(
    name = "status",
    description = {
      "Show the health, size and traffic of a node or cluster.",
      "The exit status is 4 if it shows a problem, or 3 if its numbers are also incomplete."
    })
public final class StatusCommand implements Callable<Integer> {
  private static final JsonNode NO_STATS = MissingNode.getInstance();

  /** For how many unreadable topics of a node the reason is shown. */
  private static final int EXPLAINED_MAX = 20;

  private final PrintStream out;

  @Mixin private Traffic.Interval interval;
  @Mixin private NodeOptions node;

  public StatusCommand(PrintStream out) {
    this.out = out;
  }

  /** A node; {@code health} is empty and the numbers are -1 if it has sent no statistics. */
  private record NodeRow(
      String name,
      String address,
      String status,
      Optional<Instant> startedAt,
      long connections,
      long freeBytes,
      String health) {
    static NodeRow of(String name, String address, String status, JsonNode stats) {
      return new NodeRow(
          name,
          address,
          status,
          Optional.ofNullable(stats.get("start_time"))
              .map(at -> Instant.ofEpochSecond(at.asLong())),
          stats.at("/connections/open").asLong(-1),
          stats.at("/disk/free_bytes").asLong(-1),
          stats.path("health").asText());
    }

    boolean isUnhealthy() {
      return !health.isEmpty() && !health.equals("OK");
    }
  }

  private record Status(
      String server,
      String version,
      int topics,
      int channels,
      long consumers,
      long depth,
      long inFlight,
      long deferred,
      long deadLetters,
      double inRate,
      double outRate,
      long bytes,
      long diskBytes,
      Optional<ClusterResponse.Site> site,
      List<NodeRow> nodes,
      List<Integer> unavailableGroups,
      List<String> incomplete,
      List<String> warnings,
      List<Diagnosis> diagnoses) {}

  @Override
  public Integer call() throws NodeException {
    Traffic traffic = interval.measure(node, null);
    Status status = status(traffic, cluster());
    node.print(out, status, lines(status, traffic));
    if (!status.incomplete().isEmpty()) {
      throw NodeException.incomplete(String.join("; ", status.incomplete()));
    }
    return status.warnings().isEmpty() ? 0 : NodeException.PROBLEMS;
  }

  /** The cluster's description; empty for an nsqd, or if the token is limited to some topics. */
  private Optional<ClusterResponse> cluster() throws NodeException {
    try {
      return Optional.of(
          node.client().readQuickly(ClusterOperations.STATUS, ClusterResponse.class));
    } catch (NodeException failure) {
      if (failure.isPermanent()) {
        return Optional.empty();
      }
      throw failure;
    }
  }

  private Status status(Traffic traffic, Optional<ClusterResponse> cluster) {
    ClusterResponse known = cluster.orElseGet(() -> new ClusterResponse("", "", "", List.of()));
    List<NodeRow> nodes = nodes(traffic.responses().byNode(), known);
    List<String> warnings = nodeWarnings(nodes, known, traffic.responses());
    List<ChannelState> states = traffic.responses().channels(node.isThisNode(), names(nodes));
    Instant now = Instant.now();
    ChannelWarning.of(states, now).forEach(warning -> warnings.add(warning.text()));
    List<Channel> channels = traffic.channels();
    long deadLetters = total(channels, each -> isDeadLetterChannel(each) ? each.depth() : 0);
    return new Status(
        node.client().url(),
        String.join(
            ", ",
            cluster.stream()
                .flatMap(listed -> listed.members().stream().map(MemberResponse::version))
                .filter(version -> !version.isEmpty())
                .distinct()
                .toList()),
        traffic.topics().size(),
        channels.size(),
        total(channels, Channel::consumers),
        total(traffic.topics(), Topic::depth) - deadLetters,
        total(channels, Channel::inFlight),
        total(channels, Channel::deferred),
        deadLetters,
        totalRate(traffic.topics(), Topic::inRate),
        totalRate(traffic.topics(), Topic::outRate),
        total(traffic.topics(), Topic::bytes),
        traffic.hasDiskSizes() ? total(traffic.topics(), Topic::diskBytes) : DiskUsage.UNKNOWN,
        known.site(),
        nodes,
        known.unavailableGroups(),
        traffic.responses().problems(names(nodes)),
        warnings,
        Diagnosis.of(states, now));
  }

  /** The members of the cluster, and then the other nodes that have responded, such as nsqds. */
  private List<NodeRow> nodes(Map<String, JsonNode> responses, ClusterResponse cluster) {
    Map<String, JsonNode> others = new LinkedHashMap<>(responses);
    List<NodeRow> nodes = new ArrayList<>();
    for (MemberResponse member : cluster.members()) {
      boolean isOnly = node.isThisNode() && member.address().equals(cluster.self());
      String address = isOnly ? responses.keySet().iterator().next() : member.httpAddress();
      JsonNode stats = Objects.requireNonNullElse(others.remove(address), NO_STATS);
      nodes.add(
          NodeRow.of(cluster.nameOf(member.address()), address, cluster.stateOf(member), stats));
    }
    others.forEach((address, stats) -> nodes.add(NodeRow.of(address, address, "up", stats)));
    return nodes;
  }

  private static Map<String, String> names(List<NodeRow> nodes) {
    return nodes.stream()
        .collect(Collectors.toMap(NodeRow::address, NodeRow::name, (one, other) -> one));
  }

  /** One warning for all nodes that are unhealthy for the same reason. */
  private static List<String> healthWarnings(List<NodeRow> nodes, ClusterResponse cluster) {
    Map<String, List<String>> names = new LinkedHashMap<>();
    nodes.stream()
        .filter(NodeRow::isUnhealthy)
        .forEach(
            each ->
                names.computeIfAbsent(each.health(), any -> new ArrayList<>()).add(each.name()));
    return names.entrySet().stream()
        .map(
            each ->
                (each.getValue().size() == 1
                        ? "Node %s is unhealthy: %s"
                        : "Nodes %s are unhealthy: %s")
                    .formatted(
                        String.join(", ", each.getValue()),
                        cluster.withNames(each.getKey().replace("NOK - ", ""))))
        .map(ClusterResponse::sentence)
        .toList();
  }

  private static boolean isDeadLetterChannel(Channel channel) {
    return channel.channel().equals(REDRIVE.value());
  }

  private static List<String> nodeWarnings(
      List<NodeRow> nodes, ClusterResponse cluster, NodeResponses responses) {
    List<String> warnings = new ArrayList<>(cluster.alerts());
    warnings.addAll(healthWarnings(nodes, cluster));
    for (NodeRow each : nodes) {
      JsonNode stats = responses.byNode().getOrDefault(each.address(), NO_STATS);
      warnings.addAll(
          UnreadableTopic.warnings(
              each.name(), responses.unreadable(each.address()), EXPLAINED_MAX));
      String archiveError = stats.path("archive_error").textValue();
      if (archiveError != null) {
        warnings.add("Node %s has an archive error: %s.".formatted(each.name(), archiveError));
      }
      long free = stats.at("/disk/free_bytes").asLong();
      if (DiskUsage.isLow(free, stats.at("/disk/min_free_bytes").asLong())) {
        warnings.add(
            "Node %s has only %s of disk space left.".formatted(each.name(), Human.size(free)));
      }
      for (JsonNode text : stats.path("certificate_warnings")) {
        warnings.add("Node %s: %s.".formatted(each.name(), text.asText()));
      }
    }
    return warnings;
  }

  private record Shown(
      String name,
      String status,
      Optional<Duration> uptime,
      long connections,
      long bytes,
      String health) {
    static Shown of(NodeRow node) {
      return new Shown(
          node.name(),
          node.status(),
          node.startedAt().map(start -> Duration.between(start, Instant.now())),
          node.connections(),
          node.freeBytes(),
          node.isUnhealthy() ? "unhealthy" : node.health());
    }
  }

  /** The "On disk" row: the total size and the largest topics. */
  private static List<String> size(Status status, Traffic traffic) {
    boolean isKnown = traffic.hasDiskSizes();
    ToLongFunction<Topic> bytes = isKnown ? Topic::diskBytes : Topic::bytes;
    String total =
        isKnown
            ? Human.size(status.diskBytes())
            : "not known with Cassandra; " + Human.size(status.bytes()) + " uncompressed";
    String largest =
        DiskUsage.largest(traffic.topics(), bytes).stream()
            .map(each -> each.topic() + " (" + Human.size(bytes.applyAsLong(each)) + ")")
            .collect(Collectors.joining(", "));
    return List.of("On disk", largest.isEmpty() ? total : total + "; largest: " + largest);
  }

  private static List<String> summary(Status status, Traffic traffic) {
    String version = status.version().isEmpty() ? "" : " (Herald " + status.version() + ")";
    String topics =
        "%d, with %s and %s"
            .formatted(
                status.topics(),
                TextTable.count(status.channels(), "channel"),
                TextTable.count(status.consumers(), "consumer"));
    String messages =
        "%d waiting, %d in flight, %d deferred"
            .formatted(status.depth(), status.inFlight(), status.deferred());
    String rates =
        "%s published, %s finished"
            .formatted(Human.rate(status.inRate()), Human.rate(status.outRate()));
    List<String> server = List.of("Server", status.server() + version);
    boolean isUnknown = status.topics() == 0 && !status.incomplete().isEmpty();
    List<List<String>> rows =
        isUnknown
            ? List.of(server, List.of("Topics", "unknown"))
            : List.of(
                server,
                List.of("Topics", topics),
                List.of("Messages", messages),
                List.of("Dead letters", Long.toString(status.deadLetters())),
                List.of("Per second", rates),
                size(status, traffic));
    return TextTable.lines(Stream.concat(rows.stream(), lastBackup(status).stream()).toList());
  }

  private static Optional<List<String>> lastBackup(Status status) {
    return status
        .site()
        .flatMap(ClusterResponse.Site::backup)
        .map(
            backup ->
                List.of("Last backup", Human.duration(Duration.ofMillis(backup.ageMs())) + " ago"));
  }

  private static List<String> lines(Status status, Traffic traffic) {
    List<String> lines = new ArrayList<>(summary(status, traffic));
    if (!status.incomplete().isEmpty()) {
      lines.add(0, "INCOMPLETE: some topics may be missing from these numbers.");
    }
    lines.add("");
    lines.addAll(
        TextTable.of(status.nodes().stream().map(Shown::of).toList())
            .only("NAME", "STATUS", "UPTIME", "CONNECTIONS", "DISK FREE=BYTES", "HEALTH")
            .lines());
    for (String warning : status.warnings()) {
      lines.add("");
      lines.addAll(TextTable.wrapped(warning));
    }
    return lines;
  }
}
