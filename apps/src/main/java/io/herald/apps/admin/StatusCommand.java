package io.herald.apps.admin;

import static io.herald.apps.admin.Traffic.total;
import static io.herald.apps.admin.Traffic.totalRate;
import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.admin.Traffic.Channel;
import io.herald.apps.admin.Traffic.Topic;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code herald status}: a summary of a node or cluster on one screen. */
@Command(
    name = "status",
    description = {
      "Show the health, size and traffic of a node or cluster.",
      "The exit status is also 1 if a Raft group has no quorum."
    })
public final class StatusCommand implements Callable<Integer> {
  /** The most topics and channels to warn about. */
  private static final int WARNINGS_MAX = 10;

  /** How long a channel is reported after its last discarded message, as in the console. */
  private static final Duration GAVE_UP_SHOWN = Duration.ofDays(1);

  private final PrintStream out;

  @Mixin private Traffic.Interval interval;
  @Mixin private NodeOptions node;

  public StatusCommand(PrintStream out) {
    this.out = out;
  }

  private record NodeRow(
      String address, Instant startedAt, long connections, long freeBytes, String health) {
    static NodeRow of(String address, JsonNode stats) {
      return new NodeRow(
          address,
          Instant.ofEpochSecond(stats.path("start_time").asLong()),
          stats.at("/connections/open").asLong(-1),
          stats.at("/disk/free_bytes").asLong(-1),
          stats.path("health").asText());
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
      List<NodeRow> nodes,
      List<Integer> unavailableGroups,
      List<String> warnings) {}

  @Override
  public Integer call() throws NodeException {
    Traffic traffic = interval.measure(node, null);
    Status status = status(traffic, cluster());
    node.print(out, status, lines(status));
    if (!status.unavailableGroups().isEmpty()) {
      throw new NodeException("the cluster is unhealthy: " + outage(status));
    }
    traffic.responses().requireAll();
    return 0;
  }

  private static String outage(Status status) {
    return "no quorum in " + TextTable.count(status.unavailableGroups().size(), "Raft group");
  }

  /** Empty for an nsqd, and for a token that is limited to some topics. */
  private Optional<ClusterResponse> cluster() throws NodeException {
    NodeClient client = node.client();
    try {
      return Optional.of(
          client.read(client.get(RequestTarget.of("/cluster")), ClusterResponse.class));
    } catch (NodeException failure) {
      if (failure.isPermanent()) {
        return Optional.empty();
      }
      throw failure;
    }
  }

  private Status status(Traffic traffic, Optional<ClusterResponse> cluster) {
    List<NodeRow> nodes = new ArrayList<>();
    traffic.responses().byNode().forEach((name, stats) -> nodes.add(NodeRow.of(name, stats)));
    List<String> warnings = new ArrayList<>();
    cluster.ifPresent(known -> warnings.addAll(warnings(known)));
    traffic
        .responses()
        .byNode()
        .forEach((name, stats) -> archiveWarning(name, stats).ifPresent(warnings::add));
    traffic
        .responses()
        .byNode()
        .forEach((name, stats) -> loadingWarning(name, stats).ifPresent(warnings::add));
    warnings.addAll(warnings(traffic));
    List<Channel> channels = traffic.channels();
    long deadLetters = total(channels, each -> holdsDeadLetters(each) ? each.depth() : 0);
    return new Status(
        node.client().url(),
        String.join(
            ", ",
            cluster.stream()
                .flatMap(known -> known.members().stream().map(MemberResponse::version))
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
        nodes,
        cluster.map(ClusterResponse::unavailableGroups).orElse(List.of()),
        warnings);
  }

  private static Optional<String> archiveWarning(String node, JsonNode stats) {
    return Optional.ofNullable(stats.path("archive_error").textValue())
        .map(error -> "Node %s has an archive error: %s.".formatted(node, error));
  }

  private static Optional<String> loadingWarning(String node, JsonNode stats) {
    return stats.path("loading").asBoolean()
        ? Optional.of("Node %s is still loading topics, which are not counted yet.".formatted(node))
        : Optional.empty();
  }

  private static boolean holdsDeadLetters(Channel channel) {
    return channel.channel().equals(REDRIVE.value());
  }

  private static List<String> warnings(ClusterResponse cluster) {
    List<String> warnings = new ArrayList<>();
    for (MemberResponse member : cluster.members()) {
      if (!member.reachable()) {
        warnings.add("Node " + member.displayName() + " is unreachable.");
      }
    }
    warnings.addAll(cluster.replicationAlerts());
    return warnings;
  }

  private static List<String> warnings(Traffic traffic) {
    List<String> warnings = new ArrayList<>();
    Instant recently = Instant.now().minus(GAVE_UP_SHOWN);
    for (Channel channel : traffic.channels()) { // first, so that the limit never hides a loss
      if (channel.gaveUp() > 0 && traffic.lastGaveUpAt(channel).isAfter(recently)) {
        Subject subject = new Subject(channel.topic(), channel.channel());
        warnings.add(ChannelMessages.gaveUpWarning(subject, channel.gaveUp()));
      }
      long dropped = traffic.dropped(channel);
      if (dropped > 0) {
        warnings.add(
            "Channel %s/%s has lost %s since it was created, because its topic was full (drop-oldest)."
                .formatted(
                    channel.topic(), channel.channel(), TextTable.count(dropped, "message")));
      }
    }
    for (Channel channel : traffic.channels()) {
      Subject subject = new Subject(channel.topic(), channel.channel());
      warnings.addAll(
          KeyText.warnings(
              subject, channel.orderBy(), channel.blockedKeys(), channel.isLimitReached()));
    }
    for (Topic topic : traffic.topics()) {
      if (topic.isPaused()) {
        warnings.add("Topic " + topic.topic() + " is paused.");
      }
    }
    for (Channel channel : traffic.channels()) {
      String name = "Channel " + channel.topic() + "/" + channel.channel();
      if (channel.isPaused()) {
        warnings.add(name + " is paused.");
      } else if (channel.depth() > 0 && holdsDeadLetters(channel)) {
        String letters = TextTable.count(channel.depth(), "dead letter");
        warnings.add("Topic " + channel.topic() + " holds " + letters + ".");
      } else if (channel.depth() > 0 && channel.consumers() == 0) {
        String messages = TextTable.count(channel.depth(), "message");
        warnings.add(name + " has " + messages + " and no consumers.");
      }
    }
    int hidden = warnings.size() - WARNINGS_MAX;
    if (hidden > 0) {
      warnings.subList(WARNINGS_MAX, warnings.size()).clear();
      warnings.add(
          "Omitted " + TextTable.count(hidden, "more warning") + "; see herald channel list.");
    }
    return warnings;
  }

  private record Shown(
      String address, Duration uptime, long connections, long bytes, String health) {
    static Shown of(NodeRow node) {
      Duration uptime = Duration.between(node.startedAt(), Instant.now());
      return new Shown(node.address(), uptime, node.connections(), node.freeBytes(), node.health());
    }
  }

  private static List<String> lines(Status status) {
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
    List<String> lines =
        new ArrayList<>(
            TextTable.lines(
                List.of(
                    List.of("Server", status.server() + version),
                    List.of("Topics", topics),
                    List.of("Messages", messages),
                    List.of("Dead letters", Long.toString(status.deadLetters())),
                    List.of("Per second", rates),
                    List.of("Stored", Human.size(status.bytes())))));
    if (!status.unavailableGroups().isEmpty()) {
      lines.add(0, "UNHEALTHY: " + outage(status) + ", whose topics are not counted below.");
    }
    lines.add("");
    lines.addAll(
        TextTable.of(status.nodes().stream().map(Shown::of).toList())
            .only("ADDRESS", "UPTIME", "CONNECTIONS", "DISK FREE=BYTES", "HEALTH")
            .lines());
    if (!status.warnings().isEmpty()) {
      lines.add("");
      status.warnings().forEach(warning -> lines.addAll(TextTable.wrapped(warning)));
    }
    return lines;
  }
}
