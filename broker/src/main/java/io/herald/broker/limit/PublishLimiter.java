package io.herald.broker.limit;

import static java.util.stream.Collectors.groupingBy;

import io.herald.broker.limit.Demand.Part;
import io.herald.cluster.membership.PublishUsage;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.text.ByteSize;
import io.herald.config.LimitBy;
import io.herald.config.TopicSettings;
import io.herald.config.TopicSettings.WhenLimited;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Decides whether a publish is within its topic's rate limit. If its messages count against several
 * token buckets, such as one per header value, it takes tokens from all of them or from none.
 *
 * <p>Each new publisher name or header value starts with a full bucket, so a client could evade the
 * limit by changing names. New names therefore also draw on one common, larger bucket. A client
 * that cycles through names empties it, which affects only other new names.
 */
final class PublishLimiter {
  static final long BURST_MILLIS = 1_000;

  /** The capacity of the token bucket that new publishers share, as time at the maximum rate. */
  static final long NEW_NAMES_BURST_MILLIS = 100 * BURST_MILLIS;

  /** The most that one publish takes from the new publishers' bucket while it is over half full. */
  private static final double NEW_NAME_MILLIS_MAX = 10.0 * BURST_MILLIS;

  static final long USAGE_VALID_MILLIS = Timeouts.USAGE_VALID.toMillis();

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

  private Map<String, List<PublishUsage>> elsewhere = Map.of(); // by publisher or header value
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
   * Takes tokens and returns 0 if the publish is allowed, or else returns the milliseconds to wait.
   * A request may be published in several parts. Its later parts do not wait for the tokens that
   * its earlier parts used, except with {@code when-limited=overflow}.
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
   * The milliseconds that a publisher needs to earn the tokens for this publish at its fair share
   * of the rate limit; 0 while the bucket has tokens.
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
   * One part of a publish, and the token buckets that it counts against.
   *
   * @param group the buckets of the topic, publisher or header value; null if memory is short
   * @param member the publisher's share of {@code group}; null if the limit is per publisher or
   *     memory is short
   * @param isNew whether the part also counts against the bucket shared by all newly seen names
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
    long wait = 0;
    if (isShared()) {
      wait = group.millisUntilAllowed(claim.member(), claim.part(), isRest, now);
    } else if (!isRest) {
      wait = group.millisUntil(0, now);
    }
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
      // Also charge the token bucket that all new publishers and header values share.
      // Cap the charge, so that one huge publish cannot empty that bucket.
      boolean isCapped = group != null && newNames.millisUntil(0.5, now) == 0;
      double millis = limit.millisFor((double) part.messages(), (double) part.bytes());
      double scale = isCapped ? Math.min(1, NEW_NAME_MILLIS_MAX / millis) : 1;
      long messages = (long) Math.ceil(scale * part.messages());
      long bytes = (long) Math.ceil(scale * part.bytes());
      newNames.useFor(group, new Part(part.group(), messages, bytes), now);
    }
  }

  /** The usage of each token bucket since the previous call, omitting unused buckets. */
  List<PublishUsage> takeUsage(String topic, long now) {
    long millis = Math.max(1, now - usageMillis);
    usageMillis = now;
    return (rule.by().equals(LimitBy.TOPIC) ? Stream.of(wholeTopic) : table.groups())
        .map(group -> group.takeUsage(topic, millis, now))
        .filter(usage -> usage.isLimited() || usage.messagesPerSecond() > 0)
        .toList();
  }

  /** Ranks a usage report: its fraction of the rate limit, plus 1 if it has hit the limit. */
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
