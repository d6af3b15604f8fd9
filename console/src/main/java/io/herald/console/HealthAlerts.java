package io.herald.console;

import static io.herald.console.Paths.channel;
import static io.herald.console.Paths.topic;

import io.herald.broker.stats.UnreadableTopic;
import io.herald.http.cluster.ClusterCounters;
import io.herald.http.cluster.ClusterCounters.NodeRow;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.diagnosis.ChannelWarning;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.DiskUsage;
import io.herald.http.response.MemberResponse;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.TopicSum;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Finds problems that need an operator's attention, most urgent first. Has no side effects. */
final class HealthAlerts {
  /** The page of all nodes and Raft groups. */
  private static final String NODES = "nodes";

  /** How many items of one kind are listed by name; the rest are only counted. */
  private static final int NAMED_MAX = 3;

  private HealthAlerts() {}

  /**
   * A problem that needs an operator's attention.
   *
   * @param isUrgent whether messages are rejected, missing, or piling up without limit
   * @param path the page where it can be fixed, relative to the console's root
   * @param isAboutChannel whether it is a {@link ChannelWarning}, which states its own age
   */
  record Alert(boolean isUrgent, String text, String path, boolean isAboutChannel) {
    Alert(boolean isUrgent, String text, String path) {
      this(isUrgent, text, path, false);
    }
  }

  private static Alert urgent(String path, String sentence, Object... details) {
    return new Alert(true, String.format(Locale.ROOT, sentence, details), path);
  }

  private static Alert other(String path, String sentence, Object... details) {
    return new Alert(false, String.format(Locale.ROOT, sentence, details), path);
  }

  /**
   * The current problems of the cluster.
   *
   * @param unbalanced topics in which messages are missing
   */
  static List<Alert> of(
      ClusterCounters snapshot,
      ClusterResponse cluster,
      List<String> unbalanced,
      List<ChannelWarning> warnings) {
    List<Alert> found = new ArrayList<>();
    for (String topic : unbalanced) {
      found.add(
          urgent(
              topic(topic), "The consistency check failed for %s: run herald verify %1$s.", topic));
    }
    cluster.replicationAlerts().forEach(text -> found.add(urgent(NODES, "%s", text)));
    addNodes(snapshot, cluster, found);
    List<ChannelSum> channels =
        snapshot.topics().stream().flatMap(topic -> topic.channels().stream()).toList();
    warnings.forEach(
        each -> found.add(new Alert(each.isUrgent(), each.text(), path(each, channels), true)));
    snapshot.topics().stream()
        .filter(topic -> topic.channels().isEmpty() && topic.waiting() > 0)
        .sorted(Comparator.comparingLong(TopicSum::waiting).reversed())
        .limit(NAMED_MAX)
        .forEach(topic -> found.add(kept(topic)));
    found.sort(Comparator.comparing(Alert::isUrgent).reversed());
    return found;
  }

  /** The page on which an operator can act on the warning. */
  private static String path(ChannelWarning warning, List<ChannelSum> channels) {
    if (warning.topic().isEmpty()) {
      return "topics?sort=waiting&descending=true";
    }
    String page = channel(warning.topic(), warning.channel());
    return switch (warning.kind()) {
      case GAVE_UP -> page + "?tab=dead";
      case EXPIRING -> page + "?tab=settings";
      case DROPPED -> topic(warning.topic());
      case BACKLOG ->
          switch (warning.cause().orElseThrow()) {
            case TOPIC_PAUSED -> topic(warning.topic());
            case BLOCKED_KEYS, READ_AHEAD_LIMIT, BUSY_KEYS -> page + "?tab=keys";
            case OLD_MESSAGE -> page + "?tab=inflight";
            case RATE_LIMIT -> page + "?tab=settings";
            case DEAD_LETTERS -> source(warning.topic(), channels).orElse(page);
            default -> page;
          };
    };
  }

  /** Adds each node that is down or unhealthy, and once each reason why topics are missing. */
  private static void addNodes(
      ClusterCounters snapshot, ClusterResponse cluster, List<Alert> found) {
    Map<String, String> names = Nodes.names(cluster.members());
    Set<String> down = new HashSet<>();
    for (MemberResponse member : cluster.members()) {
      if (!member.reachable()) {
        down.add(member.httpAddress());
        String name = names.getOrDefault(member.httpAddress(), member.address());
        String path = member.httpAddress().isEmpty() ? NODES : Paths.node(member.httpAddress());
        found.add(urgent(path, "%s", member.absence(name)));
      }
    }
    Set<String> reasons = new HashSet<>();
    for (Problem each : snapshot.problems()) {
      String name = names.getOrDefault(each.node(), each.node());
      String path = Paths.node(each.node());
      if (each.hasResponded() && reasons.add(each.message())) {
        found.add(
            other(path, "The numbers are incomplete. Node %s reports: %s.", name, each.message()));
      } else if (!each.hasResponded() && !down.contains(each.node())) {
        found.add(urgent(path, "Node %s is not responding: %s.", name, each.message()));
      }
    }
    for (NodeRow node : snapshot.nodes()) {
      String name = names.getOrDefault(node.node(), node.node());
      if (!node.health().equals("OK")) {
        String reason = cluster.withNames(node.health().replace("NOK - ", ""));
        found.add(urgent(Paths.node(node.node()), "Node %s is unhealthy: %s.", name, reason));
      }
      addStorage(node, name, snapshot.topics(), found);
      for (String warning : node.certificateWarnings()) {
        found.add(other(Paths.node(node.node()), "Node %s: %s.", name, warning));
      }
    }
  }

  private static void addStorage(
      NodeRow node, String name, List<TopicSum> topics, List<Alert> found) {
    String path = Paths.node(node.node());
    UnreadableTopic.warnings(name, node.unreadable(), NAMED_MAX)
        .forEach(text -> found.add(urgent(path, "%s", text)));
    if (!node.archiveError().isEmpty()) {
      found.add(urgent(path, "Node %s has an archive error: %s.", name, node.archiveError()));
    }
    long free = node.disk().freeBytes();
    long min = node.disk().minFreeBytes();
    if (DiskUsage.isLow(free, min)) {
      String largest =
          DiskUsage.largest(topics, TopicSum::diskBytes).stream()
              .map(
                  each ->
                      String.format(
                          Locale.ROOT, "%s (%,d MiB)", each.topic(), each.diskBytes() >> 20))
              .collect(Collectors.joining(", "));
      String sentence =
          String.format(
              Locale.ROOT, "Node %s has only %,d MiB of disk space left.", name, free >> 20);
      String text = largest.isEmpty() ? sentence : sentence + " Largest topics: " + largest + ".";
      found.add(
          new Alert(
              free < min, text, largest.isEmpty() ? path : "topics?sort=size&descending=true"));
    }
  }

  /** The page for redriving dead letters: their source channel, if the topic name identifies it. */
  private static Optional<String> source(String deadLetterTopic, List<ChannelSum> channels) {
    return channels.stream()
        .filter(
            each ->
                DeadLetterTopic.of(new TopicName(each.topic()), new ChannelName(each.channel()), "")
                    .value()
                    .equals(deadLetterTopic))
        .findFirst()
        .map(each -> channel(each) + "?tab=dead");
  }

  /** A duration of at least a minute, in its largest unit. */
  static String age(Duration age) {
    if (age.toDays() > 1) {
      return count(age.toDays(), "day");
    }
    return age.toHours() > 0 ? count(age.toHours(), "hour") : count(age.toMinutes(), "minute");
  }

  private static Alert kept(TopicSum topic) {
    return other(
        topic(topic.topic()),
        "%s is holding %s until it has a channel.",
        topic.topic(),
        count(topic.waiting(), "message"));
  }

  private static String count(long number, String thing) {
    return String.format(Locale.ROOT, "%,d %s%s", number, thing, number == 1 ? "" : "s");
  }
}
