package io.herald.broker.limit;

import static java.util.stream.Collectors.collectingAndThen;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.herald.broker.limit.Demand.Part;
import io.herald.cluster.membership.PublishUsage;
import io.herald.config.ByteSize;
import io.herald.config.HeapBudget;
import io.herald.config.LimitBy;
import io.herald.config.TopicSettings;
import io.herald.config.TopicSettings.WhenLimited;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Decides whether a publish is within its topic's limit. A publish is atomic: it is allowed only if
 * all its groups are within the limit, and otherwise uses nothing.
 *
 * <p>Each new name would bring a new burst. New names therefore also draw on one common group,
 * which refills at the rate of the limit but has room for the bursts of many names. Cycling through
 * names empties it, which affects only other new names.
 */
final class PublishLimiter {
  static final long BURST_MILLIS = 1_000;

  /** The burst that all new names share. */
  static final long NEW_NAMES_BURST_MILLIS = 100 * BURST_MILLIS;

  /** The most that one publish takes from that burst, while more than half of it is left. */
  private static final double NEW_NAME_MILLIS_MAX = 10.0 * BURST_MILLIS;

  /** How long the usage of other nodes applies, if they send no more. */
  static final long USAGE_VALID_MILLIS = 3_000;

  /** A topic's limit, and what happens above it. */
  record Rule(int messages, long bytes, LimitBy by, WhenLimited whenLimited) {
    static Rule of(TopicSettings topic) {
      return new Rule(
          topic.publishRate(),
          topic.publishByteRate(),
          topic.publishLimitBy(),
          topic.whenLimited());
    }

    boolean isSet() {
      return messages > 0 || bytes > 0;
    }

    /** The settings, such as {@code publish-rate=100, publish-limit-by=publisher}. */
    String describe() {
      return (messages > 0 ? "publish-rate=" + messages + ", " : "")
          + (bytes > 0 ? "publish-byte-rate=" + ByteSize.format(bytes) + ", " : "")
          + "publish-limit-by="
          + by;
    }
  }

  private final Rule rule;
  private final Rate limit;
  private final GroupTable table;
  private final Group wholeTopic;
  private final Group newNames;
  private final FairShare fairShare = new FairShare();
  private Map<String, Rate> shares = Map.of(); // of the groups that other nodes use too
  private long sharesMillis;
  private long usageMillis;

  PublishLimiter(Rule rule, HeapBudget budget, long now) {
    this.rule = rule;
    this.limit = new Rate(rule.messages(), (double) rule.bytes());
    this.table = new GroupTable(limit, budget);
    this.wholeTopic = new Group("", limit, BURST_MILLIS, now);
    this.newNames = new Group("", limit, NEW_NAMES_BURST_MILLIS, now);
    this.usageMillis = now;
  }

  Rule rule() {
    return rule;
  }

  /**
   * Counts the publish and returns 0 if it is allowed; otherwise, the milliseconds to wait.
   *
   * @param isForced whether it is allowed even above the limit
   */
  long tryUse(Demand demand, boolean isForced, long now) {
    if (!shares.isEmpty() && now - sharesMillis > USAGE_VALID_MILLIS) {
      shares = Map.of();
    }
    return rule.by().equals(LimitBy.TOPIC)
        ? tryTopic(demand, isForced, now)
        : tryGroups(demand, isForced, now);
  }

  private long tryTopic(Demand demand, boolean isForced, long now) {
    FairShare.Turn turn = null;
    double level = 0;
    if (rule.whenLimited() == WhenLimited.WAIT) {
      Group publisher = table.use(demand.publisher(), now);
      boolean isEstablished = !isNew(publisher, now);
      turn = (isEstablished ? publisher : newNames).turn;
      level = fairShare.levelFor(turn, isEstablished, now);
    }
    long wait = millisUntil(wholeTopic, level, now);
    wait = isForced ? 0 : wait;
    if (wait == 0) {
      wholeTopic.use(demand.messages(), demand.bytes());
    }
    if (turn != null && wait == 0) {
      fairShare.used(turn, wholeTopic.rate().millisFor(demand.messages(), (double) demand.bytes()));
    } else if (turn != null) {
      fairShare.waits(turn, now);
    }
    return wait;
  }

  private long tryGroups(Demand demand, boolean isForced, long now) {
    List<Part> parts = demand.parts(rule.by());
    Group[] groups = new Group[parts.size()];
    long wait = 0;
    for (int n = 0; n < groups.length; n++) {
      groups[n] = table.use(parts.get(n).group(), now);
      wait = Math.max(wait, groups[n] == null ? 0 : millisUntil(groups[n], 0, now));
      if (isNew(groups[n], now)) {
        long forNewNames = newNames.millisUntil(0, now);
        long untilEstablished = groups[n] == null ? forNewNames : GroupTable.NEW_MILLIS;
        wait = Math.max(wait, Math.min(forNewNames, untilEstablished));
      }
    }
    wait = isForced ? 0 : wait;
    for (int n = 0; n < groups.length && wait == 0; n++) {
      use(groups[n], parts.get(n), now);
    }
    return wait;
  }

  private void use(Group group, Part part, long now) {
    if (group != null) {
      group.use(part.messages(), part.bytes());
    }
    if (isNew(group, now)) {
      // One new publisher with a huge publish must not lock out the other new ones.
      boolean isCapped = group != null && newNames.millisUntil(0.5, now) == 0;
      double millis = limit.millisFor((double) part.messages(), (double) part.bytes());
      double scale = isCapped ? Math.min(1, NEW_NAME_MILLIS_MAX / millis) : 1;
      newNames.use(
          (long) Math.ceil(scale * part.messages()), (long) Math.ceil(scale * part.bytes()));
    }
  }

  private static boolean isNew(Group group, long now) {
    return group == null || GroupTable.isNew(group, now);
  }

  private long millisUntil(Group group, double level, long now) {
    group.rate(shares.isEmpty() ? limit : shares.getOrDefault(group.name, limit));
    long wait = group.millisUntil(level, now);
    if (wait > 0) {
      group.limited();
    }
    return wait;
  }

  /** What each group has used since the previous call. Omits groups that have used nothing. */
  List<PublishUsage> takeUsage(String topic, long now) {
    long millis = Math.max(1, now - usageMillis);
    usageMillis = now;
    return (rule.by().equals(LimitBy.TOPIC) ? Stream.of(wholeTopic) : table.groups())
        .map(group -> group.takeUsage(topic, millis, now))
        .filter(usage -> usage.isLimited() || usage.messagesPerSecond() > 0)
        .toList();
  }

  /** The part of the limit that a usage represents; at least 1 if it has reached the limit. */
  double weight(PublishUsage usage) {
    return limit.millisFor(usage.messagesPerSecond(), usage.bytesPerSecond()) / 1000
        + (usage.isLimited() ? 1 : 0);
  }

  /** Replaces what the other nodes use of this topic's limit. */
  void usedElsewhere(List<PublishUsage> usages, long now) {
    sharesMillis = now;
    shares =
        usages.stream()
            .collect(
                groupingBy(
                    PublishUsage::group,
                    collectingAndThen(toList(), others -> ClusterShare.of(limit, others))));
  }

  void sweep(long now) {
    table.sweep(now);
  }

  /** Releases the memory. */
  void close() {
    table.clear();
  }
}
