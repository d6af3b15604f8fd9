package io.herald.console;

import static io.herald.broker.stats.Count.GAVE_UP_AT;
import static io.herald.console.Paths.channel;
import static io.herald.console.Paths.topic;

import io.herald.config.OrderBy;
import io.herald.console.ClusterCounters.ChannelRow;
import io.herald.console.ClusterCounters.NodeRow;
import io.herald.console.ClusterCounters.TopicRow;
import io.herald.console.Nodes.Problem;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.DiskUsage;
import io.herald.http.response.MemberResponse;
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
import java.util.stream.Collectors;

/** Finds problems that need an operator's attention, most urgent first. Has no side effects. */
final class HealthAlerts {
  /** The page of all nodes, where lost nodes can be removed. */
  private static final String NODES = "nodes";

  /** How many items of one kind are listed by name; the rest are only counted. */
  private static final int NAMED_MAX = 3;

  /** Timeouts are reported only if there is more than one per this many finished messages. */
  private static final int TIMEOUTS_ONE_IN = 100;

  /** The age of a channel's oldest waiting message above which the channel is reported. */
  private static final Duration OLD = Duration.ofMinutes(10);

  /** How long a channel is reported after a client last discarded one of its messages. */
  private static final Duration GAVE_UP_SHOWN = Duration.ofDays(1);

  private static final double TIMEOUTS_MIN_PER_SECOND = 0.1;

  private HealthAlerts() {}

  /**
   * A problem that needs an operator's attention.
   *
   * @param isUrgent whether messages are rejected, missing, or piling up without limit
   * @param path the page where it can be fixed, relative to the console's root
   * @param oldestAt for a backlog, the publish time of the oldest message in Unix milliseconds;
   *     otherwise 0
   */
  record Alert(boolean isUrgent, String text, String path, long oldestAt) {
    Alert(boolean isUrgent, String text, String path) {
      this(isUrgent, text, path, 0);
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
      ClusterCounters snapshot, ClusterResponse cluster, List<String> unbalanced, Instant now) {
    List<Alert> found = new ArrayList<>();
    for (String topic : unbalanced) {
      found.add(
          urgent(
              topic(topic), "The consistency check failed for %s: run herald verify %1$s.", topic));
    }
    cluster.replicationAlerts().forEach(text -> found.add(urgent(NODES, "%s", text)));
    addNodes(snapshot, cluster, found);
    List<ChannelRow> channels =
        snapshot.topics().stream().flatMap(topic -> topic.channels().stream()).toList();
    channels.stream()
        .filter(each -> hasRecentDiscards(each, now))
        .sorted(Comparator.comparingLong(ChannelRow::gaveUp).reversed())
        .limit(NAMED_MAX)
        .forEach(each -> found.add(gaveUp(each)));
    addOrdering(channels, found);
    addBacklogs(channels, found);
    addNeglectedChannels(channels, now, found);
    snapshot.topics().stream()
        .filter(topic -> topic.channels().isEmpty() && topic.waiting() > 0)
        .sorted(Comparator.comparingLong(TopicRow::waiting).reversed())
        .limit(NAMED_MAX)
        .forEach(topic -> found.add(kept(topic)));
    found.sort(Comparator.comparing(Alert::isUrgent).reversed());
    return found;
  }

  /** Adds ordered channels that have reached their limit or have blocked keys. */
  private static void addOrdering(List<ChannelRow> channels, List<Alert> found) {
    name(
        found,
        channels.stream().filter(ChannelRow::isLimitReached).toList(),
        true,
        "%1$s has stopped reading ahead, because too many of its %2$s wait for their keys.",
        "message",
        HealthAlerts::keys);
    channels.stream()
        .filter(each -> each.blockedKeys() > 0)
        .sorted(Comparator.comparingLong(ChannelRow::blockedKeys).reversed())
        .limit(NAMED_MAX)
        .forEach(each -> found.add(blocked(each)));
  }

  private static Alert blocked(ChannelRow channel) {
    return urgent(
        keys(channel),
        "%s/%s has %s. Retry or skip the failed messages.",
        channel.topic(),
        channel.channel(),
        count(channel.blockedKeys(), "blocked " + (isByPartition(channel) ? "partition" : "key")));
  }

  private static boolean isByPartition(ChannelRow channel) {
    return channel.orderBy().equals(OrderBy.PARTITION.toString());
  }

  private static String keys(ChannelRow channel) {
    return channel(channel) + "?tab=keys";
  }

  /** Adds channels whose messages are stuck: dead letters, no consumer, or paused. */
  private static void addBacklogs(List<ChannelRow> channels, List<Alert> found) {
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
      List<ChannelRow> channels, Instant now, List<Alert> found) {
    channels.stream()
        .filter(each -> each.expiresAt() > 0)
        .sorted(Comparator.comparingLong(ChannelRow::expiresAt))
        .limit(NAMED_MAX)
        .forEach(each -> found.add(expires(each)));
    channels.stream()
        .filter(HealthAlerts::timesOut)
        .sorted(Comparator.comparingDouble(ChannelRow::timedOutPerSecond).reversed())
        .limit(NAMED_MAX)
        .forEach(each -> found.add(timeouts(each)));
    channels.stream()
        .filter(each -> each.consumers() > 0 && each.oldestAt() > 0)
        .min(Comparator.comparingLong(ChannelRow::oldestAt))
        .filter(each -> now.toEpochMilli() - each.oldestAt() > OLD.toMillis())
        .ifPresent(oldest -> found.add(old(oldest, now)));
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
        found.add(urgent(NODES, "%s", member.absence(name)));
      }
    }
    Set<String> reasons = new HashSet<>();
    for (Problem each : snapshot.problems()) {
      String name = names.getOrDefault(each.node(), each.node());
      if (each.hasResponded() && reasons.add(each.message())) {
        String path = Paths.node(each.node());
        found.add(
            other(path, "The numbers are incomplete. Node %s reports: %s.", name, each.message()));
      } else if (!each.hasResponded() && !down.contains(each.node())) {
        found.add(urgent(NODES, "Node %s is not responding: %s.", name, each.message()));
      }
    }
    for (NodeRow node : snapshot.nodes()) {
      String name = names.getOrDefault(node.node(), node.node());
      if (!node.health().equals("OK")) {
        String reason = cluster.withNames(node.health().replace("NOK - ", ""));
        found.add(urgent(Paths.node(node.node()), "Node %s is unhealthy: %s.", name, reason));
      }
      addStorage(node, name, snapshot.topics(), found);
    }
  }

  private static void addStorage(
      NodeRow node, String name, List<TopicRow> topics, List<Alert> found) {
    String path = Paths.node(node.node());
    if (!node.archiveError().isEmpty()) {
      found.add(urgent(path, "Node %s has an archive error: %s.", name, node.archiveError()));
    }
    long free = node.disk().freeBytes();
    long min = node.disk().minFreeBytes();
    if (DiskUsage.isLow(free, min)) {
      String largest =
          DiskUsage.largest(topics, TopicRow::diskBytes).stream()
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

  /** Lists the longest queues by name and counts the rest. */
  private static void name(
      List<Alert> found,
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
                new Alert(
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
      found.add(new Alert(isUrgent, text, "topics?sort=waiting&descending=true"));
    }
  }

  /** The page for redriving dead letters: their source channel, if the topic name identifies it. */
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

  private static Alert old(ChannelRow channel, Instant now) {
    Duration age = Duration.ofMillis(now.toEpochMilli() - channel.oldestAt());
    return new Alert(
        false,
        "The oldest unfinished message is %s old, in %s/%s."
            .formatted(age(age), channel.topic(), channel.channel()),
        channel.orderBy().isEmpty() ? channel(channel) : keys(channel),
        now.toEpochMilli()); // the text already contains the age
  }

  /** A duration of at least a minute, in its largest unit. */
  static String age(Duration age) {
    return age.toDays() > 1
        ? count(age.toDays(), "day")
        : age.toHours() > 0 ? count(age.toHours(), "hour") : count(age.toMinutes(), "minute");
  }

  private static Alert expires(ChannelRow channel) {
    return other(
        channel(channel) + "?tab=settings",
        "%s/%s has no consumer and will be deleted at %s because of its"
            + " expire-unused setting.",
        channel.topic(),
        channel.channel(),
        Instant.ofEpochMilli(channel.expiresAt()).truncatedTo(ChronoUnit.MINUTES));
  }

  private static boolean hasRecentDiscards(ChannelRow channel, Instant now) {
    Instant last = Instant.ofEpochSecond(0, channel.counts().value(GAVE_UP_AT));
    return channel.gaveUp() > 0 && last.plus(GAVE_UP_SHOWN).isAfter(now);
  }

  private static Alert gaveUp(ChannelRow channel) {
    return urgent(
        channel(channel) + "?tab=gave_up",
        "Consumers of %s/%s have probably discarded %s, because their client gives up after five"
            + " attempts. Set MaxAttempts (go-nsq) or max_tries (pynsq) to 0, and set the"
            + " channel's max-attempts. The Discarded tab lists the latest ones.",
        channel.topic(),
        channel.channel(),
        count(channel.gaveUp(), "message"));
  }

  private static Alert timeouts(ChannelRow channel) {
    return other(
        channel(channel),
        "In %s/%s, %.1f messages per second are timing out.",
        channel.topic(),
        channel.channel(),
        channel.timedOutPerSecond());
  }

  private static Alert kept(TopicRow topic) {
    return other(
        topic(topic.topic()),
        "%s is holding %s until it has a channel.",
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
