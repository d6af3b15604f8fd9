package io.herald.multijvm.faults.history;

import io.herald.protocol.message.MessageId;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Infers when the nodes were making progress. FIN, REQ and TOUCH have no response, and elapsed time
 * proves little on a busy machine. But if a message published after some instant reaches a consumer
 * (an echo), the store, the partition and the connection have all run since then.
 */
final class Echoes {
  private record Way(ConsumerSession session, int partition) {
    static Way of(Receipt receipt) {
      return new Way(receipt.session, MessageId.partition(receipt.id));
    }
  }

  /** For each publish time, the first arrival of a message published at or after it. */
  private final Map<Way, NavigableMap<Long, Long>> arrivals = new HashMap<>();

  Echoes(History history) {
    for (ChannelHistory channel : history.channels()) {
      for (Receipt receipt : channel.receipts) {
        arrivals
            .computeIfAbsent(Way.of(receipt), way -> new TreeMap<>())
            .merge(receipt.message.publish.begin, receipt.receivedAt, Math::min);
      }
    }
    for (NavigableMap<Long, Long> times : arrivals.values()) {
      long first = Long.MAX_VALUE;
      for (Map.Entry<Long, Long> each : times.descendingMap().entrySet()) {
        first = Math.min(first, each.getValue());
        each.setValue(first);
      }
    }
  }

  /**
   * The first arrival, on the receipt's route, of a message published after this time; the maximum
   * value if there was none.
   */
  long after(long time, Receipt receipt) {
    Map.Entry<Long, Long> first = arrivals.get(Way.of(receipt)).higherEntry(time);
    return first == null ? Long.MAX_VALUE : first.getValue();
  }

  /**
   * The time by which the channel must have processed the consumer's reply to a delivery. The first
   * echo shows that the consumer sent it, and the second that the node read it.
   */
  long heardAt(Receipt receipt) {
    return after(after(receipt.saidAt, receipt), receipt);
  }
}
