package io.herald.tools.source;

import io.herald.client.Message;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Keeps a broken connection to the source from causing duplicates. The broker redelivers every
 * message whose FIN it has not received, although the pipe may have stored it or may still be
 * writing it. Such a redelivery is not passed on, but finished together with the first delivery.
 *
 * <p>A connection can lose at most as many FINs as its ready count, so that many stored messages
 * are remembered for each. Only redeliveries are looked up: first deliveries cost no hashing, and a
 * replay is passed on. Thread-safe.
 */
final class Deliveries {
  /** About 20 MB. Beyond it, the connections that have been idle longest are forgotten. */
  private static final int REMEMBERED_MAX = 400_000;

  private final Map<ConnectionId, History> histories = new LinkedHashMap<>(16, 0.75f, true);
  private int remembered;

  private record ConnectionId(String topic, long number) {}

  /** The timestamp tells apart the messages of independent brokers, whose IDs can coincide. */
  private record MessageKey(long id, long timestampNanos) {
    static MessageKey of(Message message) {
      return new MessageKey(HexFormat.fromHexDigitsToLong(message.id()), message.timestampNanos());
    }
  }

  /** The deliveries of one connection that the broker may repeat. */
  private static final class History {
    private final ArrayDeque<Delivery> deliveries = new ArrayDeque<>();
    private long finishes;
    private int readyCountMax;
    private int pruneAtSize;

    /** Returns how many deliveries were forgotten. */
    int pruneIfDue() {
      int before = deliveries.size();
      if (before > pruneAtSize) {
        deliveries.removeIf(
            each ->
                each.message == null
                    && (each.finishNumber == 0 || finishes - each.finishNumber >= readyCountMax));
        pruneAtSize = deliveries.size() + readyCountMax / 2;
      }
      return before - deliveries.size();
    }
  }

  /** A message that was passed on. Its fields are guarded by the {@link Deliveries}. */
  static final class Delivery {
    private final long id;
    private final long timestampNanos;
    private History history;
    private Message message; // the latest delivery; null once it has an outcome
    private List<Message> earlier = List.of(); // those that timed out on other open connections
    private long finishNumber; // among the FINs of its connection, from 1; 0 unless stored

    private Delivery(Message message) {
      MessageKey key = MessageKey.of(message);
      this.id = key.id();
      this.timestampNanos = key.timestampNanos();
      this.message = message;
    }
  }

  /**
   * Records messages of one topic.
   *
   * @param readyCount the current ready count of each connection
   * @return an element for each message: its delivery, or null if it must not be passed on
   */
  synchronized List<Delivery> add(List<Message> messages, int readyCount) {
    Map<MessageKey, Delivery> repeated = removeRepeated(messages);
    List<Delivery> added = new ArrayList<>(messages.size());
    History history = null;
    long connection = 0;
    for (Message message : messages) {
      if (history == null || message.connectionNumber() != connection) {
        connection = message.connectionNumber();
        history = history(new ConnectionId(message.topic(), connection), readyCount);
      }
      boolean mayRepeat = message.attempts() > 1;
      Delivery first = mayRepeat ? repeated.get(MessageKey.of(message)) : null;
      Delivery delivery = first == null ? new Delivery(message) : first;
      if (delivery.history != history) {
        delivery.history = history;
        history.deliveries.add(delivery);
        remembered++;
      }
      if (first != null) {
        repeat(first, message);
      } else if (mayRepeat) {
        repeated.put(MessageKey.of(message), delivery);
      }
      added.add(first == null ? delivery : null);
    }
    forgetIdlest();
    return added;
  }

  private History history(ConnectionId connection, int readyCount) {
    History history = histories.computeIfAbsent(connection, any -> new History());
    history.readyCountMax = Math.max(history.readyCountMax, readyCount);
    remembered -= history.pruneIfDue();
    return history;
  }

  /** Takes the earlier deliveries of these messages out of their histories. */
  private Map<MessageKey, Delivery> removeRepeated(List<Message> messages) {
    Map<MessageKey, Delivery> found = new HashMap<>();
    long lowest = Long.MAX_VALUE;
    long highest = Long.MIN_VALUE;
    for (Message message : messages) {
      if (message.attempts() > 1) {
        MessageKey key = MessageKey.of(message);
        found.put(key, null);
        lowest = Math.min(lowest, key.id());
        highest = Math.max(highest, key.id());
      }
    }
    if (found.isEmpty()) {
      return found;
    }
    for (Map.Entry<ConnectionId, History> each : histories.entrySet()) {
      if (each.getKey().topic().equals(messages.get(0).topic())) {
        moveWanted(each.getValue(), found, lowest, highest);
      }
    }
    return found;
  }

  /** The range of the wanted IDs spares most deliveries the lookup. */
  private void moveWanted(History from, Map<MessageKey, Delivery> wanted, long low, long high) {
    int before = from.deliveries.size();
    for (Delivery each : from.deliveries) {
      boolean wasGivenBack = each.message == null && each.finishNumber == 0;
      if (each.id >= low && each.id <= high && !wasGivenBack) {
        MessageKey key = new MessageKey(each.id, each.timestampNanos);
        if (wanted.containsKey(key)) {
          Delivery displaced = wanted.put(key, each);
          each.history = null;
          if (displaced != null) { // a replay has passed it on twice, and both must be finished
            displaced.history = from;
          }
        }
      }
    }
    from.deliveries.removeIf(each -> each.history != from);
    remembered -= before - from.deliveries.size();
  }

  private static void repeat(Delivery first, Message again) {
    if (first.message == null) {
      first.finishNumber = ++first.history.finishes;
      again.finish();
      return;
    }
    List<Message> open = new ArrayList<>(first.earlier);
    open.add(first.message);
    open.removeIf(Message::isConnectionLost);
    first.earlier = List.copyOf(open);
    first.message = again;
  }

  private void forgetIdlest() {
    Iterator<History> idlest = histories.values().iterator();
    while (remembered > REMEMBERED_MAX && histories.size() > 1) {
      History history = idlest.next();
      remembered -= history.deliveries.size();
      history.deliveries.clear();
      idlest.remove();
    }
  }

  /** Finishes a message that the output has stored, and any redelivery of it. */
  synchronized void finish(Delivery delivery) {
    delivery.finishNumber = ++delivery.history.finishes;
    giveBack(delivery, Message::finish);
  }

  /** Ends a delivery with this outcome. Unless it was stored, a redelivery is passed on. */
  synchronized void giveBack(Delivery delivery, Consumer<Message> outcome) {
    outcome.accept(delivery.message);
    delivery.earlier.forEach(outcome);
    delivery.message = null;
    delivery.earlier = List.of();
  }
}
