package io.herald.multijvm.faults.history;

import static io.herald.multijvm.faults.history.Invariant.I2_EXPECTED;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A topic's cancellations by key. I2: each removes the earlier deferred publishes of its key that a
 * channel has not delivered yet. Thread-safe.
 */
public final class Cancellations {
  private record Cancellation(Call call, String key) {
    boolean mayCover(Message message, long at) {
      Send send = message.publish;
      return send.dueAt != 0
          && send.key.equals(key)
          && call != send
          && call.overlaps(send.begin, at)
          && !(call instanceof Send replacement && replacement.messages.get(0).precedes(message));
    }

    boolean covers(Message message) {
      Send send = message.publish;
      return call.isOk()
          && send.isOk()
          && mayCover(message, Long.MAX_VALUE)
          && (call instanceof Send replacement
              ? message.precedes(replacement.messages.get(0))
              : send.end() < call.begin);
    }
  }

  private final List<Cancellation> all = new CopyOnWriteArrayList<>();

  /** Records a request that cancels, or a {@link Send} that replaces. */
  public void add(Call call, String key) {
    all.add(new Cancellation(call, key));
  }

  /** Whether a cancellation that began by some time may have removed a message. */
  boolean mayCover(Message message, long at) {
    return !all.isEmpty() && all.stream().anyMatch(each -> each.mayCover(message, at));
  }

  void check(ChannelHistory channel, Limits limits, Violations violations) {
    for (Cancellation each : all) {
      for (Receipt receipt : channel.receipts) {
        if (each.covers(receipt.message)
            && isBeforeDelivery(each.call(), receipt, limits)
            && !mayBeUndone(each.call(), receipt)) {
          violations.add(
              I2_EXPECTED, "canceled at %d, but came: %s".formatted(each.call().end(), receipt));
        }
      }
    }
  }

  /** Whether the message was not due until a call ended, or its channel had no consumer. */
  private static boolean isBeforeDelivery(Call call, Receipt receipt, Limits limits) {
    Send send = receipt.message.publish;
    long dueAt = Math.max(send.begin, send.dueAt - limits.inexactMillis());
    return dueAt > call.end()
        || !receipt.session.channel.mayHaveConsumer(dueAt, call.end(), limits);
  }

  private static boolean mayBeUndone(Call call, Receipt receipt) {
    ChannelHistory channel = receipt.session.channel;
    TopicHistory topic = channel.topic;
    Message message = receipt.message;
    long at = receipt.receivedAt;
    return message.isDoubtful
        || topic.mayHaveLostSegments
        || topic.mayBeRemapped
        || topic.history.knownAt(at) <= call.end()
        || channel.mayBeRewound(message.publish.begin, at)
        || channel.replays.mayHaveCopied(message, at)
        || topic.history.restores.stream()
            .anyMatch(each -> each.backup().begin <= call.end() && each.call().begin <= at);
  }
}
