package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I5_WITHHELD;

import java.util.ArrayList;
import java.util.List;

/** I5: {@code max-in-flight} and {@code rate-limit} hold for all consumers and partitions. */
final class ChannelLimits {
  /** One for the channel, and one for each partition that the scripts can create. */
  private static final int BURSTS = 6;

  private static final double BURST_SECONDS = 0.1;

  private ChannelLimits() {}

  static void check(ChannelHistory channel, Limits limits, Violations violations) {
    if (!channel.settings.isUnsetSince("max-in-flight", 0)) {
      checkInFlight(channel, limits, violations);
    }
    if (!channel.settings.isUnsetSince("rate-limit", 0)) {
      channel.sessions.forEach(session -> checkRate(channel, session, limits, violations));
    }
  }

  /** Counts only deliveries under the current limit, because a lower one takes none back. */
  private static void checkInFlight(ChannelHistory channel, Limits limits, Violations violations) {
    List<Receipt> unanswered = new ArrayList<>();
    for (Receipt receipt : channel.receipts) {
      long at = receipt.receivedAt;
      unanswered.removeIf(each -> each.id == receipt.id);
      unanswered.add(receipt);
      unanswered.removeIf(
          each ->
              each.releasedAt < at
                  || (each != receipt && each.releasedAt == at)
                  || each.session.closedAt <= at
                  || each.timesOutAfter(each.sentAfter(), at) <= at + limits.inexactMillis()
                  || channel.settings.constant("max-in-flight", each.sentAfter(), at).isEmpty()
                  || !ReadyCounts.isInFlight(channel, each, at));
      String limit = channel.settings.constant("max-in-flight", at, at);
      if (!limit.isEmpty() && unanswered.size() > Integer.parseInt(limit)) {
        violations.add(I5_WITHHELD, "exceeds max-in-flight=" + limit + ": " + unanswered);
        return;
      }
    }
  }

  /** Checks each period that begins when a consumer subscribes, and ends before it leaves. */
  private static void checkRate(
      ChannelHistory channel, ConsumerSession session, Limits limits, Violations violations) {
    long from = session.openedAt;
    int count = 0;
    for (Receipt receipt : channel.receipts) {
      long at = receipt.receivedAt;
      if (receipt.sentAfter() < from || at > session.closedAt) {
        continue;
      }
      String limit = channel.settings.constant("rate-limit", from, at);
      if (limit.isEmpty() || !channel.isUndisturbed(from, at)) {
        return;
      }
      double rate = Settings.perSecond(limit);
      double seconds = (at - from + limits.inexactMillis()) / 1000.0;
      if (++count > rate * seconds + BURSTS * Math.max(1, rate * BURST_SECONDS)) {
        violations.add(
            I5_WITHHELD,
            "exceeds rate-limit=%s with %d since %d: %s".formatted(limit, count, from, receipt));
        return;
      }
    }
  }
}
