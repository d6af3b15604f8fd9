package io.herald.console;

import static io.herald.console.Paths.channel;
import static io.herald.console.Paths.topic;

import io.herald.console.ClusterFigures.ChannelRow;
import io.herald.console.ClusterFigures.NodeRow;
import io.herald.console.ClusterFigures.TopicRow;
import io.herald.console.Nodes.Problem;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.MemberAnswer;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** Finds problems that need an operator, the most urgent first. Pure. */
final class Concerns {
  /** The page of all nodes, where lost nodes can be removed. */
  private static final String NODES = "nodes";

  /** How many things of one kind are named; the rest is counted. */
  private static final int NAMED_MAX = 3;

  /** A disk counts as low at twice the free space at which history is deleted early. */
  private static final int DISK_FACTOR = 2;

  /** Fewer timeouts than one in this many finished messages are not reported. */
  private static final int TIMEOUTS_ONE_IN = 100;

  /** A channel whose oldest message has waited longer is named. */
  private static final Duration OLD = Duration.ofMinutes(10);

  private static final double TIMEOUTS_MIN_PER_SECOND = 0.1;

  private Concerns() {}

  /**
   * A problem that needs an operator.
   *
   * @param isUrgent whether messages are refused, missing, or pile up without limit
   * @param path of the page where something can be done about it, below the console's root
   * @param oldestAt of messages that wait: when the oldest was published, in Unix milliseconds; 0
   *     if it is about something else
   */
  record Concern(boolean isUrgent, String text, String path, long oldestAt) {
    Concern(boolean isUrgent, String text, String path) {
      this(isUrgent, text, path, 0);
    }
  }

  private static Concern urgent(String path, String sentence, Object... details) {
    return new Concern(true, String.format(Locale.ROOT, sentence, details), path);
  }

  private static Concern other(String path, String sentence, Object... details) {
    return new Concern(false, String.format(Locale.ROOT, sentence, details), path);
  }

  /**
   * The present problems of the cluster.
   *
   * @param unbalanced topics in which messages are missing
   */
  static List<Concern> of(
      ClusterFigures figures, ClusterAnswer cluster, List<String> unbalanced, Instant now) {
    List<MemberAnswer> members = cluster.members();
    List<Concern> found = new ArrayList<>();
    Map<String, String> names = Nodes.names(members);
    for (String topic : unbalanced) {
      found.add(
          urgent(topic(topic), "The books of %s do not balance: run herald verify %1$s.", topic));
    }
    Set<String> silent = new HashSet<>();
    for (Problem each : figures.problems()) {
      silent.add(each.node());
      String name = names.getOrDefault(each.node(), each.node());
      found.add(urgent(NODES, "Node %s does not answer: %s.", name, each.problem()));
    }
    members.stream()
        .filter(member -> !silent.contains(member.httpAddress())) // already reported
        .forEach(member -> addMember(member, found));
    cluster.stallWarnings().forEach(text -> found.add(urgent(NODES, "%s", text)));
    cluster.copyWarning().ifPresent(text -> found.add(urgent(NODES, "%s", text)));
    for (NodeRow node : figures.nodes()) {
      addNode(node, names.getOrDefault(node.node(), node.node()), found);
    }
    List<ChannelRow> channels =
        figures.topics().stream().flatMap(topic -> topic.channels().stream()).toList();
    addBacklogs(channels, found);
    addNeglectedChannels(channels, now, found);
    figures.topics().stream()
        .filter(topic -> topic.channels().isEmpty() && topic.waiting() > 0)
        .sorted(Comparator.comparingLong(TopicRow::waiting).reversed())
        .limit(NAMED_MAX)
        .forEach(topic -> found.add(kept(topic)));
    found.sort(Comparator.comparing(Concern::isUrgent).reversed());
    return found;
  }

  /** Adds channels whose messages wait in vain: dead letters, no consumer, or paused. */
  private static void addBacklogs(List<ChannelRow> channels, List<Concern> found) {
    name(
        found,
        channels.stream().filter(each -> each.waiting() > 0 && isDeadLetters(each)).toList(),
        false,
        "%1$s holds %2$s that consumers could not process.",
        "dead letter",
        letters -> source(letters, channels));
    name(
        found,
        channels.stream()
            .filter(each -> each.waiting() > 0 && each.consumers() == 0 && !isDeadLetters(each))
            .filter(each -> !each.isPaused())
            .toList(),
        true,
        "%1$s has %2$s and no consumer.",
        "message",
        Paths::channel);
    name(
        found,
        channels.stream().filter(each -> each.waiting() > 0 && each.isPaused()).toList(),
        false,
        "%1$s is paused, with %2$s waiting.",
        "message",
        Paths::channel);
  }

  /** Adds channels that are about to expire, time out often, or have old messages. */
  private static void addNeglectedChannels(
      List<ChannelRow> channels, Instant now, List<Concern> found) {
    channels.stream()
        .filter(each -> each.expiresAt() > 0)
        .sorted(Comparator.comparingLong(ChannelRow::expiresAt))
        .limit(NAMED_MAX)
        .forEach(each -> found.add(expires(each)));
    channels.stream()
        .filter(Concerns::timesOut)
        .sorted(Comparator.comparingDouble(ChannelRow::timedOutPerSecond).reversed())
        .limit(NAMED_MAX)
        .forEach(each -> found.add(timeouts(each)));
    channels.stream()
        .filter(each -> each.consumers() > 0 && each.oldestAt() > 0)
        .min(Comparator.comparingLong(ChannelRow::oldestAt))
        .filter(each -> now.toEpochMilli() - each.oldestAt() > OLD.toMillis())
        .ifPresent(oldest -> found.add(old(oldest, now)));
  }

  private static void addMember(MemberAnswer member, List<Concern> found) {
    String name = member.displayName();
    String status = member.status();
    if (!member.reachable()) {
      String what =
          switch (status) {
            case "lost" -> "has died or has been cut off from the cluster";
            case "away" -> "is not in the cluster, so some messages have one copy fewer";
            default -> "is unreachable for the other nodes";
          };
      found.add(urgent(NODES, "Node %s %s.", name, what));
    } else if (status.equals("leaving") || status.equals("exiting")) {
      found.add(other(NODES, "Node %s is leaving the cluster.", name));
    }
  }

  private static void addNode(NodeRow node, String name, List<Concern> found) {
    String path = Paths.node(node.node());
    if (!node.health().equals("OK")) {
      String reason = node.health().replace("NOK - ", "");
      found.add(urgent(path, "Node %s is unhealthy: %s.", name, reason));
    }
    long free = node.disk().freeBytes();
    long min = node.disk().minFreeBytes();
    if (free < DISK_FACTOR * min) {
      String sentence = "The disk of node %s has only %,d MiB left.";
      found.add(
          free < min
              ? urgent(path, sentence, name, free >> 20)
              : other(path, sentence, name, free >> 20));
    }
  }

  /** Names the longest queues, and counts the others. */
  private static void name(
      List<Concern> found,
      List<ChannelRow> channels,
      boolean isUrgent,
      String sentence,
      String thing,
      Function<ChannelRow, String> path) {
    channels.stream()
        .sorted(Comparator.comparingLong(ChannelRow::waiting).reversed())
        .limit(NAMED_MAX)
        .map(
            each ->
                new Concern(
                    isUrgent,
                    String.format(
                        Locale.ROOT,
                        sentence,
                        each.topic() + "/" + each.channel(),
                        count(each.waiting(), thing)),
                    path.apply(each),
                    each.oldestAt()))
        .forEach(found::add);
    int others = channels.size() - NAMED_MAX;
    if (others > 0) {
      String text = "The same is true of %s.".formatted(count(others, "other channel"));
      found.add(new Concern(isUrgent, text, "topics?sort=waiting&descending=true"));
    }
  }

  /**
   * Where dead letters can be sent back: the channel that they are from, if the topic's name shows
   * it.
   */
  private static String source(ChannelRow letters, List<ChannelRow> channels) {
    return channels.stream()
        .filter(
            each ->
                DeadLetterTopic.of(new TopicName(each.topic()), new ChannelName(each.channel()), "")
                    .value()
                    .equals(letters.topic()))
        .findFirst()
        .map(each -> channel(each) + "?tab=dead")
        .orElse(channel(letters));
  }

  private static Concern old(ChannelRow channel, Instant now) {
    Duration age = Duration.ofMillis(now.toEpochMilli() - channel.oldestAt());
    return new Concern(
        false,
        "The oldest message that consumers have not finished is %s old, in %s/%s."
            .formatted(age(age), channel.topic(), channel.channel()),
        channel(channel),
        now.toEpochMilli()); // the text already contains the age
  }

  /** A duration of at least a minute, in its largest unit. */
  static String age(Duration age) {
    return age.toDays() > 1
        ? count(age.toDays(), "day")
        : age.toHours() > 0 ? count(age.toHours(), "hour") : count(age.toMinutes(), "minute");
  }

  private static Concern expires(ChannelRow channel) {
    return other(
        channel(channel) + "?tab=settings",
        "%s/%s has no consumer and will be deleted at %s (its setting expire-unused).",
        channel.topic(),
        channel.channel(),
        Instant.ofEpochMilli(channel.expiresAt()).truncatedTo(ChronoUnit.MINUTES));
  }

  private static Concern timeouts(ChannelRow channel) {
    return other(
        channel(channel),
        "Consumers of %s/%s let %.1f messages a second time out.",
        channel.topic(),
        channel.channel(),
        channel.timedOutPerSecond());
  }

  private static Concern kept(TopicRow topic) {
    return other(
        topic(topic.topic()),
        "%s keeps %s for its first channel.",
        topic.topic(),
        count(topic.waiting(), "message"));
  }

  private static boolean timesOut(ChannelRow channel) {
    return channel.timedOutPerSecond() >= TIMEOUTS_MIN_PER_SECOND
        && channel.timedOutPerSecond() * TIMEOUTS_ONE_IN > channel.finishedPerSecond();
  }

  private static boolean isDeadLetters(ChannelRow channel) {
    return channel.channel().equals(DeadLetterTopic.REDRIVE.value());
  }

  private static String count(long number, String thing) {
    return String.format(Locale.ROOT, "%,d %s%s", number, thing, number == 1 ? "" : "s");
  }
}
