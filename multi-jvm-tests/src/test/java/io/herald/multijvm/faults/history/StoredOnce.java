package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I12_ATOMIC;
import static io.herald.multijvm.faults.history.Invariant.I1_KEPT;
import static io.herald.multijvm.faults.history.Invariant.I2_EXPECTED;

import io.herald.protocol.message.MessageId;
import java.util.HashMap;
import java.util.Map;

/** I1, I2 and I12: acknowledged means stored, and stored means once and whole. */
final class StoredOnce {
  private StoredOnce() {}

  static void check(TopicHistory topic, Violations violations) {
    for (ChannelHistory channel : topic.channels) {
      for (Receipt receipt : channel.receipts) {
        Message message = receipt.message;
        if (message.id == MessageId.NONE && !channel.mayBeCopied(message, receipt.receivedAt)) {
          message.id = receipt.id;
        }
      }
    }
    for (ChannelHistory channel : topic.channels) {
      channel.receipts.forEach(receipt -> checkExpected(channel, receipt, violations));
      channel.drains.forEach(drain -> checkDrained(channel, drain, violations));
    }
    if (!topic.history.areNodesIndependent && topic.reshapes.isEmpty()) {
      checkIds(topic, violations);
    }
  }

  private static void checkExpected(
      ChannelHistory channel, Receipt receipt, Violations violations) {
    Message message = receipt.message;
    long at = receipt.receivedAt;
    if (message.publish.isRejected()) {
      violations.add(I2_EXPECTED, "rejected, but came: " + receipt + "; " + message.publish);
    } else if (!receipt.isOriginal()) {
      if (!message.isDoubtful && !channel.mayBeCopied(message, at)) {
        violations.add(
            I12_ATOMIC, "also stored as " + MessageId.toString(message.id) + ": " + receipt);
      }
    } else if (!channel.mayBeUnfinished(
        message, Math.min(receipt.sentAfter(), channel.topic.history.knownAt(at)), at)) {
      violations.add(I2_EXPECTED, "finished, removed or older than its channel: " + receipt);
    } else if (channel.settings.constant("skip", message.publish.begin, at).equals("true")) {
      violations.add(I2_EXPECTED, "the channel skips all messages: " + receipt);
    }
  }

  /** Even a restore or a recovery issues no ID twice. A new topic with the same name may. */
  private static void checkIds(TopicHistory topic, Violations violations) {
    Map<Long, Message> byId = new HashMap<>();
    for (Message message : topic.messages) {
      Message other =
          message.publish.isOk() && message.id != MessageId.NONE
              ? byId.put(message.id, message)
              : null;
      if (other != null) {
        violations.add(
            I12_ATOMIC, other + " and " + message + " of " + topic + " have the same ID");
      }
    }
  }

  /** Checks that nothing was unfinished during a call in which the channel was empty. */
  static void checkDrained(ChannelHistory channel, Call drain, Violations violations) {
    for (Message message : channel.topic.messages) {
      Send send = message.publish;
      boolean isAcknowledged = send.isOk() && send.end() < drain.begin;
      if (isAcknowledged && channel.isOwed(message, drain.begin, drain.end())) {
        violations.add(
            I1_KEPT,
            message + " is lost on " + channel + ": " + send + "; " + channel.receiptsOf(message));
      } else if (!isAcknowledged && !send.isRejected() && isRestOfBatch(channel, message, drain)) {
        violations.add(
            I12_ATOMIC, message + " is missing from its batch on " + channel + ": " + send);
      }
    }
  }

  /** The delivery of any message of a publish is as good as its acknowledgment. */
  private static boolean isRestOfBatch(ChannelHistory channel, Message message, Call drain) {
    long seenAt =
        message.publish.messages.stream()
            .flatMap(each -> channel.receiptsOf(each).stream())
            .mapToLong(receipt -> receipt.receivedAt)
            .min()
            .orElse(Long.MAX_VALUE);
    Call stored = channel.topic.history.between(message.publish.begin, seenAt);
    return seenAt < drain.begin && channel.isOwed(message, stored, drain.begin, drain.end());
  }
}
