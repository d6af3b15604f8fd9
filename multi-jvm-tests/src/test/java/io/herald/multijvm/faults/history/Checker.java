package io.herald.multijvm.faults.history;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import io.herald.multijvm.faults.history.Send.Outcome;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/** Checks a history against all invariants. Recording must have stopped. */
public final class Checker {
  private final Limits limits;

  public Checker(Limits limits) {
    this.limits = limits;
  }

  /** Checks the recorded history and the counts that the idle nodes report. */
  public Report check(History history, FinalCounts counts) {
    Violations violations = new Violations();
    StoredOnce.check(history, violations);
    Redeliveries redeliveries = new Redeliveries(history, limits, violations);
    redeliveries.check();
    new Timeliness(history, limits, violations).check();
    Balance.check(history, counts, violations);
    new Recovery(history, limits, violations).check();
    Orderliness.check(history, limits, violations);
    return new Report(
        messages(history, Outcome.OK),
        messages(history, Outcome.FAILED),
        messages(history, Outcome.UNKNOWN),
        history.channels().stream().mapToLong(ChannelHistory::size).sum(),
        redeliveries.duplicates(),
        redeliveries.forgotten(),
        longestGap(history),
        history.residentMax(),
        violations.texts());
  }

  private static long messages(History history, Outcome outcome) {
    return history.sends().stream()
        .filter(send -> send.outcome() == outcome)
        .mapToLong(Send::count)
        .sum();
  }

  /** The longest gap of any topic. */
  private static Duration longestGap(History history) {
    Map<String, List<Long>> oks =
        history.sends().stream()
            .filter(Send::isAcknowledged)
            .collect(groupingBy(Send::topic, mapping(Send::endedAt, toList())));
    long longest = 0;
    for (List<Long> times : oks.values()) {
      Collections.sort(times);
      for (int i = 1; i < times.size(); i++) {
        longest = Math.max(longest, times.get(i) - times.get(i - 1));
      }
    }
    return Duration.ofMillis(longest);
  }
}
