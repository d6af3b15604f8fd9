package io.herald.http.diagnosis;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Why a channel has a backlog, and what to do about it.
 *
 * @param isUrgent whether the backlog is unintended and not shrinking
 * @param summary the cause and the trend, in sentences
 * @param remedy empty if there is nothing to do
 * @param nodes the nodes on which the cause applies
 * @param inRate messages received per second; empty if unknown, like {@code outRate}
 * @param secondsLeft the estimated time until the backlog is gone; empty unless it is shrinking
 * @param isComplete false if a part of the channel may be on a node that has not reported it
 */
@JsonInclude(JsonInclude.Include.NON_ABSENT)
public record Diagnosis(
    String topic,
    String channel,
    Cause cause,
    boolean isUrgent,
    String summary,
    String remedy,
    List<String> nodes,
    long waiting,
    Optional<Double> inRate,
    Optional<Double> outRate,
    Optional<Long> secondsLeft,
    boolean isComplete) {

  /**
   * The response of {@code GET /diagnosis}.
   *
   * @param isComplete false if channels may be missing
   */
  public record Listing(List<Diagnosis> diagnoses, boolean isComplete) {}

  /** Diagnoses a channel; empty if it has no growing or old backlog. */
  public static Optional<Diagnosis> of(ChannelState channel, Instant now) {
    return new BacklogRules(channel, now).diagnose();
  }

  /** The diagnoses of those channels that have one. */
  public static List<Diagnosis> of(List<ChannelState> channels, Instant now) {
    return channels.stream().flatMap(each -> of(each, now).stream()).toList();
  }

  /** The summary and the remedy. */
  public String text() {
    return (summary + " " + remedy).strip();
  }
}
