package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I4_ORDERED;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * I4: an ordered channel delivers a key's messages one at a time, in the order of their publishes.
 */
final class KeyOrder {
  private KeyOrder() {}

  static void check(History history, ChannelHistory channel, Violations violations) {
    Map<String, List<Receipt>> previous = new HashMap<>();
    for (Send send : history.sends()) {
      if (send.key().isEmpty() || !channel.isOwed(send) || history.isDoubtful(send)) {
        continue;
      }
      for (long id = send.firstId(); id < send.endId(); id++) {
        List<Receipt> later = channel.receipts().getOrDefault(id, List.of());
        List<Receipt> earlier = previous.put(send.key(), later);
        if (earlier != null && !later.isEmpty()) {
          checkPair(
              earlier,
              later.get(0),
              channel.storesFins && !history.hasLoss(send.topic()),
              violations);
        }
      }
    }
  }

  private static void checkPair(
      List<Receipt> earlier, Receipt next, boolean storesFins, Violations violations) {
    if (earlier.stream().noneMatch(each -> each.finishedAt() <= next.receivedAt())) {
      violations.add(I4_ORDERED, next + " overtook " + earlier);
    }
    for (Receipt each : storesFins ? earlier : List.<Receipt>of()) {
      long sentAfter =
          each.session() == next.session() ? each.receivedAt() : each.session().openedAt();
      if (sentAfter > next.receivedAt()) {
        violations.add(I4_ORDERED, each + " came again after " + next);
      }
    }
  }
}
