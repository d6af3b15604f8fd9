package io.herald.lookup.registry;

import java.util.HashMap;
import java.util.Map;

/** The connected producers of one node, by serial; only that node writes them. */
record ProducerSlot(long version, Map<Long, ProducerState> producers) {
  static final ProducerSlot NONE = new ProducerSlot(0, Map.of());

  ProducerSlot join(ProducerSlot other) {
    return other.version > version ? other : this;
  }

  ProducerSlot with(long serial, ProducerState state, long stamp) {
    Map<Long, ProducerState> changed = new HashMap<>(producers);
    changed.put(serial, state);
    return new ProducerSlot(stamp, Map.copyOf(changed));
  }

  ProducerSlot without(long serial, long stamp) {
    Map<Long, ProducerState> changed = new HashMap<>(producers);
    changed.remove(serial);
    return new ProducerSlot(stamp, Map.copyOf(changed));
  }

  /**
   * The replicated state of a connected producer.
   *
   * @param producer the nsqd
   * @param lastSeenMillis approximate time of the last PING, in epoch milliseconds; only the owner
   *     has the exact value
   * @param silent whether it has sent no PING for the inactive-producer timeout
   */
  record ProducerState(ProducerInfo producer, long lastSeenMillis, boolean silent) {}
}
