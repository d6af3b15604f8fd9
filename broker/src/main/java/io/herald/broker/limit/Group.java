package io.herald.broker.limit;

import io.herald.broker.delivery.RateLimit;
import io.herald.broker.limit.Demand.Part;
import io.herald.cluster.membership.PublishUsage;
import java.util.List;

/**
 * The token buckets (messages and bytes) of a topic, a publisher or a header value. A publish is
 * allowed whenever they are not empty, and may overdraw them. A publish that is larger than the
 * burst is therefore admitted whole, and delays the next one. If several publishers (the members)
 * share the buckets, those below their {@link FairShare} may publish even when the buckets are
 * empty.
 */
final class Group {
  final String name;
  final long createdMillis;
  long seenMillis;

  private final Rate limit;
  private FairShare members; // null until several publishers can share this limit
  private FairShare.Account account; // its share of an enclosing group's limit, or null
  private double competitors = 1; // competing publishers, as last reported to other nodes

  private final RateLimit messages;
  private final RateLimit bytes;
  private Rate rate;
  private List<PublishUsage> elsewhere = List.of(); // other nodes' usage; determines rate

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
   * Like {@link #millisUntil}, for a publish of one of the members that share this limit.
   *
   * @param member null if there is no room to track it
   * @param isRest whether it is a later part of a request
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
   * The milliseconds that a publisher needs to earn the tokens for a publish at its fair share of
   * the rate; 0 unless the token buckets are empty.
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

  /** Returns and resets the usage since the previous call, {@code millis} ago. */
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
