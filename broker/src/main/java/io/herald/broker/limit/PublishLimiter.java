package io.herald.broker.limit;

import static java.util.stream.Collectors.groupingBy;

import io.herald.broker.limit.Demand.Part;
import io.herald.broker.limit.TopicTraffic.Waiting;
import io.herald.cluster.membership.PublishUsage;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.ByteSize;
import io.herald.config.LimitBy;
import io.herald.config.TopicSettings;
import io.herald.config.TopicSettings.WhenLimited;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Decides whether a publish is within its topic's limit. A publish is atomic: it is allowed only if
 * all its groups are within the limit, and otherwise consumes no tokens.
 *
 * <p>Each new publisher name or header value starts with a full burst, so a client could evade the
 * limit by changing names. New names therefore also draw on one common group, which refills at the
 * rate of the limit but has room for the bursts of many names. A client that cycles through names
 * empties that group, which affects only other new names.
 */
final class PublishLimiter {
  static final long BURST_MILLIS = 1_000;

  /** The size of the token bucket that all newly seen names share, in milliseconds of the rate. */
  static final long NEW_NAMES_BURST_MILLIS = 100 * BURST_MILLIS;

  /**
   * The most that one publish is charged to the token bucket shared by all new names, as long as
   * that bucket is more than half full.
   */
  private static final double NEW_NAME_MILLIS_MAX = 10.0 * BURST_MILLIS;

  /** How long a usage report from another node stays valid if no newer one arrives. */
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

  private Map<String, List<PublishUsage>> elsewhere = Map.of(); // by group
  private long elsewhereMillis;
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
   * Counts the publish and returns 0 if it is allowed; otherwise, returns the milliseconds to wait.
   * If a request is published in parts, a later part is not delayed by the tokens that the earlier
   * parts used, unless it can go to the overflow partition.
   */
  long tryUse(Demand demand, Waiting waiting, long now) {
    boolean isRest =
        (waiting == Waiting.TOO_LATE || waiting == Waiting.ADMITTED)
            && rule.whenLimited() != WhenLimited.OVERFLOW;
    if (!elsewhere.isEmpty() && now - elsewhereMillis > USAGE_VALID_MILLIS) {
      elsewhere = Map.of();
    }
    List<Part> parts = demand.parts(rule.by());
    Claim[] claims = new Claim[parts.size()];
    long wait = 0;
    for (int n = 0; n < claims.length; n++) {
      claims[n] = claim(parts.get(n), demand, now);
      wait = Math.max(wait, millisUntil(claims[n], isRest, now));
    }
    if (wait > 0 && !(isRest && waiting == Waiting.ADMITTED)) {
      return wait;
    }
    for (Claim claim : claims) {
      use(claim, now);
    }
    return 0;
  }

  /**
   * The milliseconds that the publisher needs to earn the tokens for a publish at its fair share of
   * the rate; 0 unless the limit is exhausted.
   */
  long turnMillis(Demand demand, long now) {
    long millis = 0;
    for (Part part : demand.parts(rule.by())) {
      Claim claim = claim(part, demand, now);
      if (claim.group() != null) {
        millis = Math.max(millis, claim.group().turnMillis(claim.member(), part, now));
      }
    }
    return millis;
  }

  /**
   * One part of a publish, and the limits that it counts against.
   *
   * @param group null if there is no room to track it
   * @param member the publisher within the group; null if there is no room to track it, or if each
   *     publisher has its own limit
   * @param isNew whether the part also counts against the limit of all new names
   */
  private record Claim(Part part, Group group, Group member, boolean isNew) {}

  private Claim claim(Part part, Demand demand, long now) {
    boolean isTopic = rule.by().equals(LimitBy.TOPIC);
    Group group = isTopic ? wholeTopic : table.use(part.group(), now);
    Group member = null;
    if (group != null && isShared()) {
      member =
          table.use(isTopic ? demand.publisher() : part.group() + '\n' + demand.publisher(), now);
    }
    return new Claim(part, group, member, !isTopic && GroupTable.isNew(group, now));
  }

  private boolean isShared() {
    return !rule.by().equals(LimitBy.PUBLISHER);
  }

  private long millisUntil(Claim claim, boolean isRest, long now) {
    Group group = claim.group();
    long forNewNames =
        claim.isNew() ? newNames.millisUntilAllowed(group, claim.part(), isRest, now) : 0;
    if (group == null) {
      return forNewNames;
    }
    group.shareWith(elsewhere.getOrDefault(group.name, List.of()));
    long wait =
        isShared()
            ? group.millisUntilAllowed(claim.member(), claim.part(), isRest, now)
            : isRest ? 0 : group.millisUntil(0, now);
    if (wait > 0) {
      group.limited();
    }
    return Math.max(wait, Math.min(forNewNames, GroupTable.NEW_MILLIS));
  }

  private void use(Claim claim, long now) {
    Group group = claim.group();
    Part part = claim.part();
    if (group != null && isShared()) {
      group.useFor(claim.member(), part, now);
    } else if (group != null) {
      group.use(part.messages(), part.bytes());
    }
    if (claim.isNew()) {
      // Cap the charge to the bucket that all new names share, so that one huge publish cannot
      // empty it for the others.
      boolean isCapped = group != null && newNames.millisUntil(0.5, now) == 0;
      double millis = limit.millisFor((double) part.messages(), (double) part.bytes());
      double scale = isCapped ? Math.min(1, NEW_NAME_MILLIS_MAX / millis) : 1;
      long messages = (long) Math.ceil(scale * part.messages());
      long bytes = (long) Math.ceil(scale * part.bytes());
      newNames.useFor(group, new Part(part.group(), messages, bytes), now);
    }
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

  /** The reported usage as a fraction of the limit, plus 1 if the group has hit the limit. */
  double weight(PublishUsage usage) {
    return limit.millisFor(usage.messagesPerSecond(), usage.bytesPerSecond()) / 1000
        + (usage.isLimited() ? 1 : 0);
  }

  /** Records the other nodes' latest usage of this topic's limit. */
  void usedElsewhere(List<PublishUsage> usages, long now) {
    elsewhereMillis = now;
    elsewhere = usages.stream().collect(groupingBy(PublishUsage::group));
  }

  void sweep(long now) {
    table.sweep(now);
  }

  void close() {
    table.clear();
  }
}
