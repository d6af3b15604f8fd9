package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I7_BALANCED;

import io.herald.multijvm.faults.history.FinalCounts.Account;

/** I7: at the end nothing is left, and topics count exactly what is stored. */
final class Balance {
  private Balance() {}

  static void check(History history, FinalCounts counts, Violations violations) {
    for (Account account : counts.accounts()) {
      if (account.left() != 0) {
        violations.add(I7_BALANCED, "not empty at the end: " + account);
      }
    }
    if (!counts.areComplete()) {
      return;
    }
    for (TopicHistory topic : history.topics()) {
      long counted =
          counts.accounts().stream()
              .filter(account -> account.isTopic() && account.topic().equals(topic.name))
              .mapToLong(Account::messageCount)
              .sum();
      // A message that is not acknowledged has an ID if it was delivered.
      long stored =
          topic.messages.stream()
              .filter(each -> each.publish.isOk() || each.partition() >= 0)
              .count();
      if (counted != stored) {
        violations.add(I7_BALANCED, topic + " counts " + counted + ", stored are " + stored);
      }
    }
  }
}
