package io.herald.multijvm.faults.history;

import java.util.Set;

/**
 * I16, the consistency rule of backups: every message that was acknowledged before a point began is
 * unfinished in it, or was finished and has its consequences in it. Each method throws a {@link
 * Finding} if it fails. Messages are given by their numbers.
 */
public final class PointRule {
  /** Messages that were finished this recently may be unfinished in a point. */
  private static final long RECENT_MILLIS = 2000;

  private final Call point;
  private final Limits limits;
  private final boolean isFinal;

  /** If the point {@code isFinal}, the rule is I17, which does not excuse recent finishes. */
  public PointRule(Call point, Limits limits, boolean isFinal) {
    this.isFinal = isFinal;
    this.point = point;
    this.limits = limits;
  }

  /** Checks that the point has nothing from after its end. */
  public void checkStored(Message message) {
    check(message.publish.begin <= point.end(), "has the later %s", message.publish);
  }

  /** Checks the messages of a topic that have never had a channel. */
  public void checkHeld(TopicHistory topic, Set<Long> held) {
    for (Message message : topic.messages) {
      boolean isOwed =
          !held.contains(message.number)
              && isAcknowledged(message)
              && message.publish.audience.isEmpty()
              && topic.channels.stream()
                  .allMatch(each -> each.exists.is(false, message.publish.begin, point.end()))
              && topic.keepsForFirstChannel(message, point)
              && !topic.mayHaveRemoved(message, point.end())
              && !topic.cancellations.mayCover(message, point.end());
      check(!isOwed, "lacks %s, which waits for a channel: %s", message, message.publish);
    }
  }

  /**
   * Checks a channel. A message that is being dead-lettered or redriven may be in both sets.
   *
   * @param unfinished includes the redriven copies
   * @param deadLetters those that have not been redriven
   */
  public void checkChannel(
      ChannelHistory channel, boolean exists, Set<Long> unfinished, Set<Long> deadLetters) {
    check(
        channel.exists.mayBe(exists, point.begin, point.end()),
        exists ? "has the deleted channel %s" : "lacks the channel %s",
        channel);
    for (Message message : channel.topic.messages) {
      if (unfinished.contains(message.number)) {
        check(!isFinished(channel, message), "has the finished %s on %s", message, channel);
      } else if (!deadLetters.contains(message.number) && isAcknowledged(message)) {
        check(
            !channel.isOwed(message, point.begin, point.end())
                || channel.topic.cancellations.mayCover(message, point.end()),
            "has neither %s on %s nor its dead letter: %s",
            message,
            channel,
            message.publish);
      }
    }
  }

  private boolean isAcknowledged(Message message) {
    return message.publish.isOk() && message.publish.end() < point.begin;
  }

  private boolean isFinished(ChannelHistory channel, Message message) {
    TopicHistory topic = channel.topic;
    return !topic.mayLoseStoredFins
        && !topic.history.wasDiskSmall
        && topic.history.restores.isEmpty()
        && channel.hasFinished(
            message, point.begin - (isFinal ? 0 : RECENT_MILLIS), point.end(), limits)
        && !channel.mayBeCopied(message, point.end());
  }

  /** Fails unless a condition holds; the text continues a sentence about the point. */
  public void check(boolean condition, String problem, Object... arguments) {
    if (!condition) {
      String subject = "the point from %d to %d ".formatted(point.begin, point.end());
      throw new Finding(
          isFinal ? Invariant.I17_FROZEN : Invariant.I16_BACKED_UP,
          subject + String.format(problem, arguments));
    }
  }
}
