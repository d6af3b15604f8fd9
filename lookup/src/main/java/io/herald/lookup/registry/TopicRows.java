package io.herald.lookup.registry;

import io.herald.cluster.node.NodeId;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * All registry data of one topic. Immutable; a change is another {@code TopicRows} that contains
 * only the changes and is merged into this one.
 *
 * @param rows the topic and its channels; any node may write them, and the later stamp wins
 * @param slots registrations by owning node; each node writes only its own
 * @param tombstones by producer; any node may write them
 */
record TopicRows(
    Map<String, RowLife> rows,
    Map<NodeId, OwnerSlot> slots,
    Map<ProducerId, Tombstone> tombstones) {
  /** The key of the topic's own row; the key of a channel's row is its name. */
  static final String TOPIC = "";

  static final TopicRows NONE = new TopicRows(Map.of(), Map.of(), Map.of());

  private static final String EPHEMERAL = "#ephemeral";
  private static final int COMPACT_ENTRIES_MAX = 16;

  static boolean isEphemeral(String topic, String row) {
    return (row.isEmpty() ? topic : row).endsWith(EPHEMERAL);
  }

  /**
   * Makes a map immutable; the caller must not keep it. {@link Map#copyOf} is more compact, but
   * takes quadratic time if clients choose names with equal hash codes.
   */
  static <K, V> Map<K, V> frozen(Map<K, V> map) {
    return map.size() <= COMPACT_ENTRIES_MAX ? Map.copyOf(map) : Collections.unmodifiableMap(map);
  }

  boolean isEmpty() {
    return rows.isEmpty() && slots.isEmpty() && tombstones.isEmpty();
  }

  RowLife life(String row) {
    return rows.getOrDefault(row, RowLife.NONE);
  }

  boolean isListed(String row) {
    return life(row).isLive();
  }

  /**
   * Whether queries show a row. A retired row is hidden unless a producer still has it. Removing it
   * instead would also remove registrations that have not been replicated here yet, and would keep
   * a row that two nodes delete at the same time, because each still sees the other.
   */
  boolean isShown(String row, Predicate<ProducerId> present) {
    return isListed(row) && !(life(row).isRetired() && producers(row, present).isEmpty());
  }

  /** Whether the topic is in the shared store. */
  boolean isStored() {
    return life(TOPIC).isStored();
  }

  TopicLayout layout() {
    return life(TOPIC).layout();
  }

  OwnerSlot slot(NodeId owner) {
    return slots.getOrDefault(owner, OwnerSlot.NONE);
  }

  /** Whether a producer is registered in a row that has not been removed since. */
  boolean isRegistered(ProducerId id, String row) {
    Long registered = slot(id.owner()).producers(row).get(id.serial());
    return registered != null && registered > life(row).removed();
  }

  /** The newest stamp. A change must have a later stamp to override the existing entries. */
  long latest() {
    long latest = 0;
    for (RowLife life : rows.values()) {
      latest = Math.max(latest, life.latest());
    }
    for (OwnerSlot slot : slots.values()) {
      latest = Math.max(latest, slot.version());
    }
    for (Tombstone tombstone : tombstones.values()) {
      latest = Math.max(latest, tombstone.stamp());
    }
    return latest;
  }

  /** The producers in a row that satisfy {@code present}, with their registrations' stamps. */
  Map<ProducerId, Long> producers(String row, Predicate<ProducerId> present) {
    RowLife life = life(row);
    Map<ProducerId, Long> found = new HashMap<>();
    slots.forEach(
        (owner, slot) ->
            slot.producers(row)
                .forEach(
                    (serial, stamp) -> {
                      ProducerId id = new ProducerId(owner, serial);
                      if (stamp > life.removed() && present.test(id)) {
                        found.put(id, stamp);
                      }
                    }));
    return found;
  }

  /** The tombstone of a producer that registered the topic at {@code registered}, or null. */
  Tombstone tombstone(ProducerId id, long registered) {
    Tombstone tombstone = tombstones.get(id);
    return tombstone != null && tombstone.stamp() > registered ? tombstone : null;
  }

  TopicRows join(long horizon, TopicRows other, long otherHorizon) {
    return new TopicRows(
        union(rows, horizon, other.rows, otherHorizon, RowLife::join, RowLife::latest),
        union(slots, horizon, other.slots, otherHorizon, OwnerSlot::join, OwnerSlot::version),
        union(
            tombstones,
            horizon,
            other.tombstones,
            otherHorizon,
            Tombstone::join,
            Tombstone::stamp));
  }

  /**
   * The union of two replicas' maps. An entry that only one side has is dropped if it is not newer
   * than the other side's horizon, because the other side has seen it and removed it permanently.
   */
  static <K, V> Map<K, V> union(
      Map<K, V> left,
      long leftHorizon,
      Map<K, V> right,
      long rightHorizon,
      BinaryOperator<V> both,
      ToLongFunction<V> stamp) {
    Map<K, V> joined = new HashMap<>();
    left.forEach(
        (key, mine) -> {
          V theirs = right.get(key);
          if (theirs != null) {
            joined.put(key, both.apply(mine, theirs));
          } else if (stamp.applyAsLong(mine) > rightHorizon) {
            joined.put(key, mine);
          }
        });
    right.forEach(
        (key, theirs) -> {
          if (!left.containsKey(key) && stamp.applyAsLong(theirs) > leftHorizon) {
            joined.put(key, theirs);
          }
        });
    return frozen(joined);
  }

  /**
   * When a row was last added and removed. The later stamp wins, and a removal wins a tie. Merging
   * takes the later of each, so replicas agree regardless of the order of updates.
   *
   * @param added stamp, 0 if never
   * @param removed stamp, 0 if never; registrations up to it were removed with the row
   * @param retired stamp of the last deletion that applied to one broker only, 0 if never
   * @param stored stamp at which a broker last found it in the shared store, 0 if never
   * @param defined stamp of the layout, which outlives a removal; 0 if never
   * @param layout unknown except for a topic in the shared store
   */
  record RowLife(
      long added, long removed, long retired, long stored, long defined, TopicLayout layout) {
    static final RowLife NONE = new RowLife(0, 0, 0, 0, 0, TopicLayout.UNKNOWN);

    private static final Comparator<RowLife> BY_LAYOUT =
        Comparator.comparingLong(RowLife::defined)
            .thenComparing(RowLife::layout, TopicLayout.ORDER);

    boolean isStored() {
      return stored > Math.max(removed, retired);
    }

    RowLife with(long addedAt, long removedAt, long retiredAt) {
      return new RowLife(addedAt, removedAt, retiredAt, stored, defined, layout);
    }

    /** Whether a broker has deleted the row's topic or channel since the row was last added. */
    boolean isRetired() {
      return isLive() && retired >= added;
    }

    boolean isLive() {
      return added > removed;
    }

    long latest() {
      return Math.max(added, Math.max(removed, retired));
    }

    RowLife join(RowLife other) {
      return new RowLife(
          Math.max(added, other.added),
          Math.max(removed, other.removed),
          Math.max(retired, other.retired),
          Math.max(stored, other.stored),
          Math.max(defined, other.defined),
          BY_LAYOUT.compare(this, other) >= 0 ? layout : other.layout);
    }
  }

  /**
   * Hides a producer from consumers of a topic temporarily ({@code /topic/tombstone}).
   *
   * @param stamp orders it relative to registrations; registering again lifts the tombstone
   * @param atMillis when it was set, epoch milliseconds; the lifetime counts from here
   */
  record Tombstone(long stamp, long atMillis) {

    Tombstone join(Tombstone other) {
      return other.stamp > stamp ? other : this;
    }
  }

  /**
   * The registrations of one node's producers in a topic. Only that node writes its slot, each time
   * with a higher version. Merging keeps the higher version, so removals need no tombstone.
   *
   * @param version stamp of the last write
   * @param rows by row and producer serial, the stamp of the registration
   */
  record OwnerSlot(long version, Map<String, Map<Long, Long>> rows) {
    static final OwnerSlot NONE = new OwnerSlot(0, Map.of());

    OwnerSlot join(OwnerSlot other) {
      return other.version > version ? other : this;
    }

    boolean isEmpty() {
      return rows.isEmpty();
    }

    Map<Long, Long> producers(String row) {
      return rows.getOrDefault(row, Map.of());
    }

    /** The rows a producer is registered in. */
    Set<String> rowsOf(long serial) {
      Set<String> found = new HashSet<>();
      rows.forEach(
          (row, producers) -> {
            if (producers.containsKey(serial)) {
              found.add(row);
            }
          });
      return found;
    }
  }

  /** Collects the writes from one change to a topic, in the form that is merged and replicated. */
  static final class TopicChange {
    private final TopicRows before;
    private final long stamp;
    private final Map<String, RowLife> rows = new HashMap<>();
    private final Map<NodeId, Map<String, Map<Long, Long>>> slots = new HashMap<>();
    private final Map<ProducerId, Tombstone> tombstones = new HashMap<>();

    TopicChange(TopicRows before, long stamp) {
      this.before = before;
      this.stamp = stamp;
    }

    /** Lists a row. An existing row gets a new stamp, to override a concurrent removal. */
    void addRow(String row) {
      RowLife life = before.life(row);
      rows.put(row, life.with(stamp, life.removed(), life.retired()));
    }

    /** Lists a row as stored. Writes nothing if it already is, unless the layout is a new one. */
    void storeRow(String row, TopicLayout layout) {
      RowLife life = before.life(row);
      if (!life.isStored() || (layout.isKnown() && !layout.equals(life.layout()))) {
        rows.put(
            row, life.join(new RowLife(stamp, 0, 0, stamp, layout.isKnown() ? stamp : 0, layout)));
      }
    }

    /** Removes a row with all its known registrations. */
    void removeRow(String row) {
      RowLife life = before.life(row);
      if (life.isLive()) {
        rows.put(row, life.with(life.added(), stamp, life.retired()));
      }
    }

    /** Records that this node's broker has deleted a row, but keeps the row's registrations. */
    void retireRow(String row) {
      RowLife life = before.life(row);
      if (life.isLive()) {
        rows.put(row, life.with(life.added(), life.removed(), stamp));
      }
    }

    /** Registers a producer in a row, unless it already is. */
    void register(ProducerId id, String row) {
      if (!before.isRegistered(id, row)) {
        addRow(row);
        edit(id.owner(), row, producers -> producers.put(id.serial(), stamp));
      }
    }

    /** Removes a producer's registration from a row, but keeps the row. */
    void unregister(ProducerId id, String row) {
      if (before.slot(id.owner()).producers(row).containsKey(id.serial())) {
        edit(id.owner(), row, producers -> producers.remove(id.serial()));
      }
    }

    /** Changes the producers of a row. A slot is copied once, however many of its rows change. */
    private void edit(NodeId owner, String row, Consumer<Map<Long, Long>> change) {
      Map<String, Map<Long, Long>> slot =
          slots.computeIfAbsent(owner, any -> new HashMap<>(before.slot(owner).rows()));
      Map<Long, Long> producers = new HashMap<>(slot.getOrDefault(row, Map.of()));
      change.accept(producers);
      if (producers.isEmpty()) {
        slot.remove(row);
      } else {
        slot.put(row, Map.copyOf(producers));
      }
    }

    /** Drops an owner's registrations that were invalidated by the removal of their row. */
    void forgetCovered(NodeId owner) {
      before
          .slot(owner)
          .rows()
          .forEach(
              (row, producers) ->
                  producers.forEach(
                      (serial, registered) -> {
                        if (registered <= before.life(row).removed()) {
                          unregister(new ProducerId(owner, serial), row);
                        }
                      }));
    }

    void tombstone(Collection<ProducerId> ids, long atMillis) {
      ids.forEach(id -> tombstones.put(id, new Tombstone(stamp, atMillis)));
    }

    /** The result; this object must not be changed afterward. */
    TopicRows written() {
      Map<NodeId, OwnerSlot> owners = new HashMap<>();
      slots.forEach((owner, slot) -> owners.put(owner, new OwnerSlot(stamp, frozen(slot))));
      return new TopicRows(frozen(rows), frozen(owners), frozen(tombstones));
    }
  }
}
