package io.herald.multijvm.faults.history;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import io.herald.multijvm.faults.history.Call.Outcome;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/** Checks a history against docs/guarantees.md. Recording must have stopped. */
public final class Checker {
  private final Limits limits;

  public Checker(Limits limits) {
    this.limits = limits;
  }

  /** Applies the rules that hold for any clients. Only a recorded drain reveals a loss. */
  public List<Finding> check(History history) {
    Violations violations = new Violations();
    checkSafety(history, new Redeliveries(history, limits, violations), violations);
    return violations.findings();
  }

  /**
   * Checks the history of clients that have published and consumed all the time, and have drained
   * every channel. They also show whether the nodes were late.
   *
   * @param counts what the idle nodes report
   */
  public Report check(History history, FinalCounts counts) {
    Violations violations = new Violations();
    Redeliveries redeliveries = new Redeliveries(history, limits, violations);
    checkSafety(history, redeliveries, violations);
    redeliveries.checkShare();
    Call end = history.between(history.now() + 1, history.now() + 1);
    for (ChannelHistory channel : history.channels()) {
      StoredOnce.checkDrained(channel, end, violations);
      new Timeliness(channel, limits, violations).checkNotLate();
    }
    Balance.check(history, counts, violations);
    new Recovery(history, limits, violations).check();
    return new Report(
        messages(history, Outcome.OK),
        messages(history, Outcome.REJECTED),
        messages(history, Outcome.UNKNOWN),
        history.channels().stream().mapToLong(ChannelHistory::size).sum(),
        redeliveries.duplicates(),
        redeliveries.forgotten(),
        longestGap(history),
        history.residentMax(),
        violations.findings().stream().map(Finding::getMessage).toList());
  }

  private void checkSafety(History history, Redeliveries redeliveries, Violations violations) {
    Orderliness.check(history, limits, violations);
    for (TopicHistory topic : history.topics()) {
      StoredOnce.check(topic, violations); // first, because it determines the messages' IDs
      Ordering.checkStored(topic, violations);
      history.censuses.forEach(each -> new Retention(topic, limits).check(each, violations));
      for (ChannelHistory channel : topic.channels) {
        redeliveries.check(channel);
        new Ordering(channel, limits, violations).check();
        new Timeliness(channel, limits, violations).checkWithheld();
        ReadyCounts.check(channel, limits, violations);
        ChannelLimits.check(channel, limits, violations);
        topic.cancellations.check(channel, limits, violations);
        channel.replays.check(limits, violations);
      }
    }
  }

  private static long messages(History history, Outcome outcome) {
    return history.sends().stream()
        .filter(send -> send.outcome() == outcome)
        .mapToLong(Send::count)
        .sum();
  }

  /** The longest gap of any topic. */
  private static Duration longestGap(History history) {
    Map<TopicHistory, List<Long>> oks =
        history.sends().stream()
            .filter(Send::isOk)
            .collect(groupingBy(send -> send.topic, mapping(send -> send.end(), toList())));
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
