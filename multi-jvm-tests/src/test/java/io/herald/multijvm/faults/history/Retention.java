package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I15_RETAINED;

import java.util.Collections;

/** I15: a message is stored for its retention age, and not much longer than twice that. */
final class Retention {
  private final TopicHistory topic;
  private final History history;
  private final Limits limits;

  Retention(TopicHistory topic, Limits limits) {
    this.topic = topic;
    this.history = topic.history;
    this.limits = limits;
  }

  void check(Census census, Violations violations) {
    Call instant = history.between(census.at(), census.at());
    for (Message message : topic.messages) {
      String place = census.places().get(message.number);
      String subject =
          "%s of %s, %d h old at %d,"
              .formatted(
                  message, topic, (census.at() - message.publish.begin) / 3_600_000, census.at());
      if (place == null && !message.mayBeDestroyed && topic.retains(message, instant)) {
        violations.add(I15_RETAINED, subject + " was deleted too early");
      } else if (place != null && census.isAfterCleanup() && isOverdue(message, census.at())) {
        violations.add(I15_RETAINED, subject + " is still in " + place);
      }
    }
  }

  /**
   * Whether it was published two retention ages ago, and finished or expired one age ago. A discard
   * or a restore starts both again, and downtime does not count.
   */
  private boolean isOverdue(Message message, long at) {
    long age = Collections.max(topic.retentionAges(at, at));
    long finishedBy = history.uptimeBefore(at, Census.CLEANUP_MILLIS + age);
    long publishedBy = history.uptimeBefore(finishedBy, age);
    return message.publish.end() < publishedBy
        && Collections.max(topic.retentionAges(publishedBy, at)) == age
        && !history.wasDiskSmall
        && !topic.mayHaveLostSegments
        && history.restores.stream().noneMatch(each -> each.call().overlaps(0, at))
        && topic.channels.stream()
            .noneMatch(each -> each.isInterrupted(publishedBy, at) || each.mayBeCopied(message, at))
        && (hasExpired(message, finishedBy, at) || isFinished(message, finishedBy, at));
  }

  /** Nothing expires during a pause. Without channels, a deferred message delays the others. */
  private boolean hasExpired(Message message, long by, long at) {
    Send send = message.publish;
    String ttl = topic.settings.constant("ttl", by, at);
    long dueAt = send.end() + send.delayMillis();
    if (topic.channels.stream().noneMatch(each -> each.exists.is(true, by, at))) {
      dueAt =
          topic.messages.stream()
              .filter(each -> each.publish.overlaps(0, at))
              .mapToLong(each -> each.publish.dueAt)
              .reduce(dueAt, Math::max);
    }
    return !ttl.isEmpty()
        && dueAt + Settings.millis(ttl) < by
        && topic.isPaused.is(false, by, at)
        && topic.channels.stream().allMatch(each -> each.isPaused.is(false, by, at));
  }

  private boolean isFinished(Message message, long by, long at) {
    boolean isReleased =
        !topic.mayWithhold(message, message.publish)
            || topic.channels.stream()
                .flatMap(each -> each.receiptsOf(message).stream())
                .anyMatch(each -> each.receivedAt < by);
    return isReleased && topic.channels.stream().allMatch(each -> hasPassed(each, message, by, at));
  }

  /** A channel skips a message for another channel only once it has read that far. */
  private boolean hasPassed(ChannelHistory channel, Message message, long by, long at) {
    String audience = message.publish.audience;
    return audience.isEmpty() || audience.equals(channel.name)
        ? channel.hasFinished(message, by, at, limits)
        : topic.messages.stream()
            .filter(earlier -> earlier.publish.begin <= message.publish.end())
            .allMatch(earlier -> channel.hasFinished(earlier, by, at, limits));
  }
}
