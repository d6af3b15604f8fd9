package io.herald.multijvm.faults.history;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * When the nodes are known to have been at work. FIN, REQ and TOUCH have no answer, and on a busy
 * machine the time that has passed says little. But if a message is published after a moment and
 * comes to a consumer, then the store, the partition and the connection have all had their turn.
 */
final class Echoes {
  private static final int OFFSET_DIGITS = 12;

  private record Way(ConsumerSession session, String partition) {
    static Way of(Receipt receipt) {
      String id = receipt.messageId();
      return new Way(receipt.session(), id.substring(0, Math.max(0, id.length() - OFFSET_DIGITS)));
    }
  }

  /** By the time of a publish: when the first message came that was published then or later. */
  private final Map<Way, NavigableMap<Long, Long>> arrivals = new HashMap<>();

  Echoes(History history) {
    for (ChannelHistory channel : history.channels()) {
      for (List<Receipt> same : channel.receipts().values()) {
        for (Receipt receipt : same) {
          arrivals
              .computeIfAbsent(Way.of(receipt), way -> new TreeMap<>())
              .merge(history.sendOf(receipt.id()).invokedAt(), receipt.receivedAt(), Math::min);
        }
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
   * When the first message that was published after this time came the same way as the receipt; as
   * late as can be if none did.
   */
  long after(long time, Receipt receipt) {
    Map.Entry<Long, Long> first = arrivals.get(Way.of(receipt)).higherEntry(time);
    return first == null ? Long.MAX_VALUE : first.getValue();
  }

  /**
   * When the channel had heard the answer to a receipt, at the latest. The first echo shows that
   * the consumer has sent it, the second one that the node has read it.
   */
  long heardAt(Receipt receipt) {
    return after(after(receipt.saidAt(), receipt), receipt);
  }
}
