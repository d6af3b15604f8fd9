package io.herald.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The unsettled messages of one connection, in the order in which they time out. The list is linked
 * through the messages, so it allocates nothing for them. Times are monotonic nanoseconds. Not
 * thread-safe.
 */
final class InFlightMessages {

  /** The 16 bytes of a message ID. */
  private record Id(long head, long tail) {
    static Id of(Message message) {
      return new Id(message.idHead, message.idTail);
    }
  }

  private Message oldest;
  private Message newest;
  private int size;

  int size() {
    return size;
  }

  /** The message that has gone untouched the longest; null if there is none. */
  Message oldest() {
    return oldest;
  }

  List<Message> all() {
    List<Message> all = new ArrayList<>(size);
    for (Message each = oldest; each != null; each = each.newer) {
      all.add(each);
    }
    return all;
  }

  /** Adds the messages that are not in flight yet, and removes the others from {@code arrived}. */
  void addNew(List<Message> arrived, long now) {
    dropRedelivered(arrived, now);
    for (Message message : arrived) {
      append(message, now);
    }
  }

  /**
   * Drops redeliveries of messages that are still in flight, which happen because TOUCH only works
   * up to the broker's max-msg-timeout. Acknowledging the first delivery settles both.
   */
  private void dropRedelivered(List<Message> arrived, long now) {
    Set<Id> repeated = new HashSet<>();
    arrived.stream().filter(each -> each.attempts() > 1).map(Id::of).forEach(repeated::add);
    if (repeated.isEmpty()) {
      return;
    }
    Map<Id, Message> inFlight = new HashMap<>();
    for (Message each = oldest; each != null; each = each.newer) {
      if (repeated.contains(Id.of(each))) {
        inFlight.put(Id.of(each), each);
      }
    }
    for (Message each : inFlight.values()) {
      touch(each, now);
    }
    arrived.removeIf(each -> each.attempts() > 1 && inFlight.containsKey(Id.of(each)));
  }

  void touch(Message message, long now) {
    remove(message);
    append(message, now);
  }

  private void append(Message message, long now) {
    size++;
    message.touchedAt = now;
    message.older = newest;
    message.newer = null;
    if (newest == null) {
      oldest = message;
    } else {
      newest.newer = message;
    }
    newest = message;
  }

  void remove(Message message) {
    size--;
    if (message.older == null) {
      oldest = message.newer;
    } else {
      message.older.newer = message.newer;
    }
    if (message.newer == null) {
      newest = message.older;
    } else {
      message.newer.older = message.older;
    }
  }

  void clear() {
    size = 0;
    oldest = null;
    newest = null;
  }
}
