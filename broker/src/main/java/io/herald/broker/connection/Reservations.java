package io.herald.broker.connection;

import io.herald.broker.delivery.Isolation;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The partitions that want a connection for themselves, to retry a message alone ({@link
 * Isolation}). They get it one after another, in the order of their requests.
 */
final class Reservations {
  private final Map<Integer, Long> numbers = new LinkedHashMap<>(); // by partition
  private boolean isConfirmed; // whether the first one has been

  /** Replaces a partition's reservation; {@link Isolation#NONE} ends it. */
  void set(int partition, long number) {
    isConfirmed &= !isEmpty() && holder() != partition;
    numbers.remove(partition);
    if (number != Isolation.NONE) {
      numbers.put(partition, number);
    }
  }

  boolean isEmpty() {
    return numbers.isEmpty();
  }

  /** The partition whose turn it is. There must be one. */
  int holder() {
    return numbers.keySet().iterator().next();
  }

  boolean awaitsConfirmation() {
    return !isEmpty() && !isConfirmed;
  }

  /** Marks the holder's reservation as confirmed, and returns its number. */
  long confirm() {
    isConfirmed = true;
    return numbers.get(holder());
  }
}
