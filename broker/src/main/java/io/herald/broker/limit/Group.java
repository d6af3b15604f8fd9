package io.herald.broker.limit;

import io.herald.broker.delivery.RateLimit;
import io.herald.broker.limit.Demand.Part;
import io.herald.cluster.membership.PublishUsage;
import java.util.List;

/**
 * The two token buckets (messages and bytes) that limit a topic, a publisher or a header value. A
 * publish is allowed if neither bucket is empty. It may overdraw them, which delays the next
 * publish. If several publishers share the buckets, a publisher that is below its {@link FairShare}
 * may always publish.
 */
final class Group {
  final String name;
  final long createdMillis;
  long seenMillis;

  private final Rate limit;
  private FairShare members; // null until several publishers can share this limit
  private FairShare.Account account; // this publisher's usage of a shared limit, or null
  private double competitors = 1; // competing publishers, as last reported to other nodes

  private final RateLimit messages;
  private final RateLimit bytes;
  private Rate rate;
  private List<PublishUsage> elsewhere = List.of(); // as reported by the other nodes

  // Usage since the last call of takeUsage.
  private long usedMessages;
  private long usedBytes;
  private boolean wasLimited;

  /** Creates full buckets, each with room for {@code burstMillis} worth of tokens. */
  Group(String name, Rate rate, long burstMillis, long now) {
    this.name = name;
    this.createdMillis = now;
    this.seenMillis = now;
    this.limit = rate;
    this.rate = rate;
    this.messages = RateLimit.full(rate.messages(), burstMillis, now);
    this.bytes = RateLimit.full(rate.bytes(), burstMillis, now);
  }

  /** Reduces this node's rate to the part of the limit that the other nodes leave to it. */
  void shareWith(List<PublishUsage> others) {
    if (!others.equals(elsewhere)) {
      elsewhere = others;
      updateRate();
    }
  }

  private void updateRate() {
    rate = ClusterShare.of(limit, competitors, elsewhere);
    messages.set(rate.messages());
    bytes.set(rate.bytes());
  }

  /** The time until both buckets are filled to this level (0 to 1) and not empty; 0 = now. */
  long millisUntil(double level, long now) {
    return Math.max(messages.millisUntil(level, now), bytes.millisUntil(level, now));
  }

  /** Takes tokens. Call {@link #millisUntil} first, which refills the buckets. */
  void use(long messageCount, long byteCount) {
    messages.used(messageCount);
    bytes.used(byteCount);
    usedMessages += messageCount;
    usedBytes += byteCount;
  }

  /**
   * The time until a publisher that shares this rate limit with others may publish; 0 = now.
   *
   * @param member the publisher; null if there is no memory to track it
   * @param isRest whether an earlier part of the same request has already been published
   */
  long millisUntilAllowed(Group member, Part part, boolean isRest, long now) {
    if (members == null) {
      members = new FairShare(now);
    }
    members.advance(now);
    members.speed(rate.partOf(limit));
    boolean isNew = GroupTable.isNew(member, now);
    return Math.min(
        millisUntil(0, now),
        isRest
            ? members.millisUntilRest(accountOf(member), isNew, cost(part))
            : members.millisUntil(accountOf(member), isNew, cost(part)));
  }

  /**
   * How long a publisher needs to earn the tokens for a publish at its fair share of the rate; 0 if
   * the buckets are not empty.
   */
  long turnMillis(Group member, Part part, long now) {
    return members == null || millisUntil(0, now) == 0
        ? 0
        : members.turnMillis(accountOf(member), cost(part));
  }

  /** Takes tokens for one publisher in this group. Call {@link #millisUntilAllowed} first. */
  void useFor(Group member, Part part, long now) {
    boolean isNew = GroupTable.isNew(member, now);
    if (millisUntil(0, now) == 0) {
      members.forgive(accountOf(member), isNew, cost(part));
    }
    members.use(accountOf(member), isNew, cost(part));
    use(part.messages(), part.bytes());
  }

  private FairShare.Account accountOf(Group member) {
    if (member == null) {
      return null;
    }
    member.account = members.open(member.account);
    return member.account;
  }

  private double cost(Part part) {
    return limit.millisFor((double) part.messages(), (double) part.bytes());
  }

  void limited() {
    wasLimited = true;
  }

  /** Returns and resets the usage counters. {@code millis} is the time since the previous call. */
  PublishUsage takeUsage(String topic, long millis, long now) {
    if (members != null) {
      members.advance(now);
      competitors = Math.max(1, members.takeDebtors(millis));
      updateRate();
    }
    PublishUsage usage =
        new PublishUsage(
            topic,
            name,
            1000.0 * usedMessages / millis,
            1000.0 * usedBytes / millis,
            wasLimited || millisUntil(0, now) > 0,
            competitors);
    usedMessages = 0;
    usedBytes = 0;
    wasLimited = false;
    return usage;
  }
}
