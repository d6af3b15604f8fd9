package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I5_WITHHELD;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** I5: a consumer never has more messages in flight than its ready count. */
final class ReadyCounts {
  private ReadyCounts() {}

  static void check(ChannelHistory channel, Limits limits, Violations violations) {
    Map<ConsumerSession, List<Receipt>> unanswered = new HashMap<>();
    for (Receipt receipt : channel.receipts) {
      ConsumerSession session = receipt.session;
      long at = receipt.receivedAt;
      List<Receipt> inFlight = unanswered.computeIfAbsent(session, any -> new ArrayList<>());
      inFlight.removeIf(
          each ->
              each.releasedAt <= at
                  || each.timesOutAfter(each.sentAfter(), at) <= at + limits.inexactMillis()
                  || each.id == receipt.id);
      if (inFlight.size() >= session.readyCount) {
        inFlight.removeIf(each -> !isInFlight(channel, each, at));
      }
      if (inFlight.size() >= session.readyCount) {
        violations.add(I5_WITHHELD, "exceeds RDY " + session.readyCount + ": " + receipt);
        inFlight.clear();
      }
      inFlight.add(receipt);
    }
  }

  /** The reply to an earlier delivery may have applied to this one. */
  static boolean isInFlight(ChannelHistory channel, Receipt receipt, long at) {
    return receipt.previous == null
        && receipt.isOriginal()
        && channel.isUndisturbed(receipt.sentAfter(), at)
        && channel.isOwed(receipt.message, at, at);
  }
}
