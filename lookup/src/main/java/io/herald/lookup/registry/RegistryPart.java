package io.herald.lookup.registry;

import io.herald.cluster.node.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * One hash partition of the registry, called a part (see the package description). Immutable.
 *
 * @param horizon missing entries up to this stamp have been removed permanently; 0 in a delta
 * @param topics by topic name
 * @param producers by owning node
 */
record RegistryPart(
    long horizon, Map<String, TopicRows> topics, Map<NodeId, ProducerSlot> producers) {
  static final RegistryPart EMPTY = new RegistryPart(0, Map.of(), Map.of());

  static RegistryPart change(String topic, TopicRows change) {
    return new RegistryPart(0, Map.of(topic, change), Map.of());
  }

  static RegistryPart change(NodeId owner, ProducerSlot slot) {
    return new RegistryPart(0, Map.of(), Map.of(owner, slot));
  }

  TopicRows topic(String name) {
    return topics.getOrDefault(name, TopicRows.NONE);
  }

  ProducerSlot slot(NodeId owner) {
    return producers.getOrDefault(owner, ProducerSlot.NONE);
  }

  long stampSum() {
    long sum = 0;
    for (TopicRows topic : topics.values()) {
      sum += topic.rows().values().stream().mapToLong(TopicRows.RowLife::latest).sum();
      sum += topic.slots().values().stream().mapToLong(TopicRows.OwnerSlot::version).sum();
      sum += topic.tombstones().values().stream().mapToLong(TopicRows.Tombstone::stamp).sum();
    }
    return sum + producers.values().stream().mapToLong(ProducerSlot::version).sum();
  }

  /** The number of topics and channels listed. */
  int rowCount() {
    return count(TopicRows.RowLife::isLive);
  }

  /** The number of listed topics and channels that a broker has deleted. */
  int retiredCount() {
    return count(TopicRows.RowLife::isRetired);
  }

  private int count(Predicate<TopicRows.RowLife> isCounted) {
    int count = 0;
    for (TopicRows topic : topics.values()) {
      for (TopicRows.RowLife life : topic.rows().values()) {
        count += isCounted.test(life) ? 1 : 0;
      }
    }
    return count;
  }

  /** The number of tombstones and markers of removed rows that have not been dropped yet. */
  int markerCount() {
    int count = 0;
    for (TopicRows topic : topics.values()) {
      count += topic.rows().size() + topic.tombstones().size();
    }
    return count - rowCount();
  }

  /** The most markers of removed rows that any topic other than this one has. */
  long markersOfLargestOther(String topic) {
    return topics.entrySet().stream()
        .filter(other -> !other.getKey().equals(topic))
        .mapToLong(
            other ->
                other.getValue().rows().values().stream().filter(life -> !life.isLive()).count())
        .max()
        .orElse(0);
  }

  /** The number of registrations, counted per producer and topic or channel. */
  int registrationCount() {
    int count = 0;
    for (TopicRows topic : topics.values()) {
      for (TopicRows.OwnerSlot slot : topic.slots().values()) {
        for (Map<Long, Long> registered : slot.rows().values()) {
          count += registered.size();
        }
      }
    }
    return count;
  }

  RegistryPart join(RegistryPart other) {
    Map<String, TopicRows> joined = new HashMap<>();
    topics.forEach(
        (name, mine) -> {
          TopicRows theirs = other.topic(name);
          boolean settled = theirs.isEmpty() && other.horizon == 0;
          joined.put(name, settled ? mine : mine.join(horizon, theirs, other.horizon));
        });
    other.topics.forEach(
        (name, theirs) -> {
          if (!topics.containsKey(name)) {
            joined.put(name, TopicRows.NONE.join(horizon, theirs, other.horizon));
          }
        });
    joined.values().removeIf(TopicRows::isEmpty);
    return new RegistryPart(
        Math.max(horizon, other.horizon),
        TopicRows.frozen(joined),
        TopicRows.union(
            producers,
            horizon,
            other.producers,
            other.horizon,
            ProducerSlot::join,
            ProducerSlot::version));
  }

  /**
   * Drops removed rows, empty slots, expired tombstones and slots of departed nodes, once they are
   * old enough for every node to have seen them. A removed row stays while a slot still has
   * registrations from before its removal; otherwise they would reappear with the row.
   *
   * @param expiredTo the stamp up to which tombstones have expired
   */
  RegistryPart settled(long upTo, long expiredTo, Predicate<NodeId> gone) {
    Map<String, TopicRows> kept = new HashMap<>();
    topics.forEach((name, rows) -> kept.put(name, settled(rows, upTo, expiredTo, gone)));
    kept.values().removeIf(TopicRows::isEmpty);
    Map<NodeId, ProducerSlot> slots = new HashMap<>(producers);
    slots
        .entrySet()
        .removeIf(
            slot ->
                slot.getValue().version() <= upTo
                    && (slot.getValue().producers().isEmpty() || gone.test(slot.getKey())));
    if (kept.equals(topics) && slots.equals(producers)) {
      return this;
    }
    return new RegistryPart(Math.max(horizon, upTo), TopicRows.frozen(kept), Map.copyOf(slots));
  }

  private static TopicRows settled(
      TopicRows topic, long upTo, long expiredTo, Predicate<NodeId> gone) {
    Map<String, TopicRows.RowLife> rows = new HashMap<>(topic.rows());
    rows.entrySet()
        .removeIf(
            row ->
                !row.getValue().isLive()
                    && row.getValue().latest() <= upTo
                    && topic.slots().values().stream()
                        .allMatch(slot -> slot.producers(row.getKey()).isEmpty()));
    Map<NodeId, TopicRows.OwnerSlot> slots = new HashMap<>(topic.slots());
    slots
        .entrySet()
        .removeIf(
            slot ->
                slot.getValue().version() <= upTo
                    && (slot.getValue().isEmpty() || gone.test(slot.getKey())));
    Map<ProducerId, TopicRows.Tombstone> tombstones = new HashMap<>(topic.tombstones());
    tombstones.values().removeIf(tombstone -> tombstone.stamp() <= expiredTo);
    return new TopicRows(TopicRows.frozen(rows), Map.copyOf(slots), Map.copyOf(tombstones));
  }
}
