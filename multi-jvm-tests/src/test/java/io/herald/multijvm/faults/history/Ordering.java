package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I12_ATOMIC;
import static io.herald.multijvm.faults.history.Invariant.I4_ORDERED;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** I4: the order in which a partition stores messages, and in which a channel delivers them. */
final class Ordering {
  private record Route(long sequence, int partition) {}

  private final ChannelHistory channel;
  private final TopicHistory topic;
  private final Limits limits;
  private final Violations violations;

  /** For each message, the one that was published last before it to its partition. */
  private final Map<Message, Message> previousInPartition = new HashMap<>();

  private final Map<Message, Message> previousWithKey = new HashMap<>();

  /** For a finished message, the delivery that shows that its FIN is stored. */
  private final Map<Message, Receipt> successors = new HashMap<>();

  Ordering(ChannelHistory channel, Limits limits, Violations violations) {
    this.channel = channel;
    this.topic = channel.topic;
    this.limits = limits;
    this.violations = violations;
  }

  /**
   * A batch has consecutive IDs, and the publishes of a connection have rising ones, unless they
   * were rerouted in a failover.
   */
  static void checkStored(TopicHistory topic, Violations violations) {
    Map<Route, Message> latest = new HashMap<>();
    for (Message message : topic.messages) {
      Send send = message.publish;
      Message first = send.messages.get(0);
      if (message.partition() < 0 || message.isDoubtful) {
        continue;
      }
      if (first.partition() >= 0 && message.id - first.id != message.number - first.number) {
        violations.add(I12_ATOMIC, message + " is stored apart from its batch: " + send);
      }
      Message earlier =
          send.isOk() && send.sequence != 0
              ? latest.put(new Route(send.sequence, message.partition()), message)
              : null;
      if (earlier != null
          && earlier.id > message.id
          && !topic.history.isDisrupted(topic, earlier.publish.begin, send.end())
          && !Call.anyOverlaps(topic.reshapes, earlier.publish.begin, send.end())) {
        violations.add(
            I4_ORDERED, message + " is stored before " + earlier + " of its connection: " + send);
      }
    }
  }

  void check() {
    Map<Integer, Message> byPartition = new HashMap<>();
    Map<String, Message> byKey = new HashMap<>();
    for (Message message : topic.messages) {
      if (message.partition() >= 0) {
        previousInPartition.put(message, byPartition.put(message.partition(), message));
      }
      if (!message.publish.key.isEmpty()) {
        previousWithKey.put(message, byKey.put(message.publish.key, message));
      }
    }
    for (Receipt receipt : channel.receipts) {
      if (!receipt.isOriginal() || receipt.message.isDoubtful) {
        continue;
      }
      if (channel.mayBeOrdered(receipt.message.publish.begin, receipt.receivedAt)) {
        checkKey(receipt);
        checkNoStepBack(receipt);
      } else {
        checkFirstDelivery(receipt);
      }
    }
  }

  /** Looks back as far as a message whose delivery was checked itself. */
  private void checkKey(Receipt receipt) {
    Message message = receipt.message;
    long at = receipt.receivedAt;
    String order = channel.settings.constant("order-by", message.publish.begin, at);
    Map<Message, Message> previous =
        order.isEmpty() || order.equals("partition") ? previousInPartition : previousWithKey;
    for (Message earlier = previous.get(message);
        earlier != null;
        earlier = previous.get(earlier)) {
      if (!earlier.precedes(message) || earlier.isDoubtful) {
        continue;
      }
      if (!sharesKey(earlier, message, at)) {
        return;
      }
      List<Receipt> seen = channel.receiptsOf(earlier);
      if (!channel.mayBeDeadLetter(earlier, at)) {
        if (isOwedAt(earlier, receipt)) {
          violations.add(I4_ORDERED, receipt + " overtook " + earlier + ": " + seen);
          return;
        } else if (!order.isEmpty() && seen.stream().anyMatch(each -> each.finishedAt <= at)) {
          successors.put(earlier, receipt);
        }
      }
      if (!seen.isEmpty() && seen.get(0).receivedAt <= at) {
        return;
      }
    }
  }

  /**
   * Whether an earlier message was unfinished when a later one was sent. It had been stored by
   * then, even if its acknowledgment was still on its way.
   */
  private boolean isOwedAt(Message earlier, Receipt later) {
    Send send = earlier.publish;
    long from = later.sentAfter();
    if (send.end() < from) {
      return channel.isOwed(earlier, from, later.receivedAt);
    }
    Call stored = topic.history.between(send.begin, send.begin);
    return !channel.isInterrupted(send.begin, later.receivedAt)
        && channel.exists.is(true, send.begin, later.receivedAt)
        && channel.isOwed(
            earlier, stored, send.begin + 1, Math.max(send.begin + 1, later.receivedAt));
  }

  /** Whether two messages have had the same ordering key ever since the first was published. */
  private boolean sharesKey(Message first, Message second, long at) {
    Set<String> orders = channel.settings.between("order-by", first.publish.begin, at);
    if (orders.size() > 1) {
      return false;
    }
    if (orders.contains("")) {
      return topic.isOrdered.is(true, first.publish.begin, at);
    }
    return first.partition() == second.partition() || !topic.mayBeRemapped;
  }

  /** With {@code order-by}, the channel stores a FIN before it delivers the key's next message. */
  private void checkNoStepBack(Receipt receipt) {
    Receipt next = successors.get(receipt.message);
    if (next != null
        && !topic.mayLoseStoredFins
        && (next.session == receipt.session || next.receivedAt < receipt.session.openedAt)
        && !channel.isInterrupted(next.sentAfter(), receipt.receivedAt)) {
      violations.add(I4_ORDERED, receipt + " came again after " + next);
    }
  }

  /** A single consumer receives a partition's messages in order, even those that expire later. */
  private void checkFirstDelivery(Receipt receipt) {
    Message message = receipt.message;
    Message earlier = previousInPartition.get(message);
    while (earlier != null && (earlier.publish.dueAt != 0 || !earlier.precedes(message))) {
      earlier = previousInPartition.get(earlier);
    }
    if (earlier == null || message.publish.dueAt != 0 || topic.history.areNodesIndependent) {
      return;
    }
    List<Receipt> seen = channel.receiptsOf(earlier);
    long from = earlier.publish.begin;
    long at = receipt.receivedAt;
    boolean isPassedOver = seen.isEmpty() || seen.get(0).position > receipt.position;
    if (isPassedOver
        && !channel.mayBeOrdered(from, at)
        && channel.isUndisturbed(from - limits.settle().toMillis(), at)
        && channel.isOnlyConsumer(receipt.session, from, at, limits)
        && isOwedAt(earlier, receipt)) {
      violations.add(I4_ORDERED, receipt + " passed over " + earlier + ": " + earlier.publish);
    }
  }
}
