package io.herald.lookup.registry;

import io.herald.cluster.node.NodeId;
import io.herald.lookup.registry.TopicRows.TopicChange;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * This node's replica of the registry and the rules for changing it (nsqlookupd's RegistrationDB).
 * It collects the parts that changed, for the other nodes to merge into theirs. Not thread-safe;
 * owned by the {@link Registry} actor.
 *
 * <p>Stamps are epoch milliseconds, adjusted to exceed every existing stamp in the topic. A change
 * therefore overrides all changes already in this replica, and concurrent changes are ordered by
 * wall clock time.
 */
final class Replica {
  /** Registrations are limited to this multiple of the row limit; each uses about 60 bytes. */
  static final int REGISTRATIONS_PER_ROW = 5;

  /**
   * The limit for the rows of one part, and for its markers. A change copies its part, and clients
   * can put any number of rows into the same part.
   */
  static final int PART_ENTRIES_MAX = 2048;

  /** The number of retired rows above which a deletion removes its rows immediately. */
  static final int RETIRED_MAX = 1000;

  private final NodeId self;
  private final Map<Integer, RegistryPart> written = new HashMap<>();
  private RegistryParts parts;
  private Set<NodeId> members = Set.of();
  private final int rowsMax;
  private int rowCount;
  private int retiredCount;
  private int markerCount;
  private int registrationCount;

  /** Starts with {@link RegistryParts#EMPTY}, or resumes from the parts of an earlier replica. */
  Replica(NodeId self, int rowsMax, RegistryParts parts) {
    this.self = self;
    this.rowsMax = rowsMax;
    this.parts = parts;
    this.rowCount = parts.all().stream().mapToInt(RegistryPart::rowCount).sum();
    this.retiredCount = parts.all().stream().mapToInt(RegistryPart::retiredCount).sum();
    this.markerCount = parts.all().stream().mapToInt(RegistryPart::markerCount).sum();
    this.registrationCount = parts.all().stream().mapToInt(RegistryPart::registrationCount).sum();
  }

  RegistryParts parts() {
    return parts;
  }

  /** Sets the members of the cluster; entries of other nodes are hidden. */
  void members(Set<NodeId> nodes) {
    this.members = Set.copyOf(nodes);
  }

  /**
   * Removes and returns the changes since the last call, by part, for the other replicas to merge.
   */
  Map<Integer, RegistryPart> takeWritten() {
    Map<Integer, RegistryPart> taken = Map.copyOf(written);
    written.clear();
    return taken;
  }

  /** Merges another replica's version of a part; returns whether anything changed. */
  boolean merge(int index, RegistryPart part) {
    RegistryPart mine = parts.part(index);
    if (mine.equals(part)) {
      parts = parts.with(index, part); // share the equal object to save memory
      return false;
    }
    RegistryPart joined = mine.join(part);
    replace(index, joined.equals(part) ? part : joined);
    return !joined.equals(mine);
  }

  /**
   * Writes this node's producers and registrations again if a merge has dropped them from a part.
   * Nodes that were cut off from this one for a long time raise the horizon above entries that they
   * have never seen, or that they took for those of a departed node.
   *
   * @param before the part before the merge
   */
  void restoreOwn(int index, RegistryPart before, Instant now) {
    if (parts.part(index).horizon() == 0) {
      return;
    }
    ProducerSlot slot = before.slot(self);
    if (!slot.producers().isEmpty() && !parts.part(index).producers().containsKey(self)) {
      write(index, new ProducerSlot(stamp(index, slot.version(), now), slot.producers()));
    }
    before.topics().forEach((topic, rows) -> restoreOwn(topic, rows, now));
  }

  private void restoreOwn(String topic, TopicRows before, Instant now) {
    TopicRows merged = parts.topic(topic);
    TopicChange change = change(topic, now);
    for (String row : before.slot(self).rows().keySet()) {
      before
          .producers(row, id -> id.owner().equals(self))
          .forEach(
              (id, registered) -> {
                boolean isIntact = merged.isListed(row) && merged.isRegistered(id, row);
                if (!isIntact && registered > merged.life(row).removed()) {
                  change.addRow(row);
                  change.register(id, row);
                }
              });
    }
    write(topic, change);
  }

  /**
   * Lists topics and channels again that a merge has dropped although this node never saw their
   * deletion. Independent nodes can run apart indefinitely, and a channel that is missing from the
   * registry is not created with its topic, so it would miss messages.
   *
   * @param before the part before the merge
   */
  void restoreRows(int index, RegistryPart before, Instant now) {
    if (parts.part(index).horizon() == 0) {
      return;
    }
    writeAll(
        index,
        before.topics().keySet(),
        now,
        (topic, change) -> {
          for (var row : before.topic(topic).rows().entrySet()) {
            boolean isDropped = !parts.topic(topic).rows().containsKey(row.getKey());
            if (isDropped && row.getValue().isLive() && !row.getValue().isRetired()) {
              change.addRow(row.getKey());
            }
          }
        });
  }

  /**
   * Like {@link #restoreRows}, for a shared store. Only a topic's leader is sure to have seen its
   * deletions.
   *
   * @param isLed whether this node leads a topic
   */
  void restoreStored(int index, RegistryPart before, Predicate<String> isLed, Instant now) {
    if (parts.part(index).horizon() == 0) {
      return;
    }
    writeAll(
        index,
        before.topics().keySet(),
        now,
        (topic, change) -> {
          for (var row : before.topic(topic).rows().entrySet()) {
            boolean isDropped = !parts.topic(topic).rows().containsKey(row.getKey());
            if (isDropped && row.getValue().isStored() && isLed.test(topic)) {
              change.storeRow(row.getKey(), row.getValue().layout());
            }
          }
        });
  }

  /**
   * Removes this node's registrations in deleted rows, and ephemeral rows that have been empty
   * since before {@code upTo}. Such rows remain when the last two producers leave on different
   * nodes at the same time.
   */
  void tidy(long upTo, Instant now) {
    for (RegistryPart part : parts.all()) {
      part.topics().forEach((topic, rows) -> tidy(topic, rows, upTo, now));
    }
  }

  private void tidy(String topic, TopicRows rows, long upTo, Instant now) {
    TopicChange change = change(topic, now);
    change.forgetCovered(self);
    rows.rows().keySet().stream()
        .filter(row -> rows.life(row).added() <= upTo && isEmptyEphemeral(topic, row))
        .forEach(change::removeRow);
    write(topic, change);
  }

  /**
   * Removes the hidden rows that were retired up to this stamp. Call it only if all members have
   * been reachable since then, so that no registration is still on its way.
   */
  void removeRetired(long upTo, Instant now) {
    for (RegistryPart part : parts.all()) {
      part.topics().forEach((topic, rows) -> removeRetired(topic, rows, upTo, now));
    }
  }

  private void removeRetired(String topic, TopicRows rows, long upTo, Instant now) {
    TopicChange change = change(topic, now);
    rows.rows().keySet().stream()
        .filter(row -> rows.life(row).retired() <= upTo && !rows.isShown(row, this::isPresent))
        .forEach(change::removeRow);
    write(topic, change);
  }

  /** Drops removal markers older than {@code upTo}; returns the parts that changed. */
  List<Integer> settle(long upTo) {
    return settle(upTo, upTo);
  }

  /**
   * Like {@link #settle(long)}, but keeps the tombstones after the earlier stamp {@code expiredTo}.
   */
  List<Integer> settle(long upTo, long expiredTo) {
    List<Integer> changed = new ArrayList<>();
    for (int index = 0; index < RegistryParts.COUNT; index++) {
      RegistryPart settled = parts.part(index).settled(upTo, expiredTo, this::isGone);
      if (!settled.equals(parts.part(index))) {
        replace(index, settled);
        changed.add(index);
      }
    }
    return changed;
  }

  /** Whether a node has left the cluster. */
  boolean isGone(NodeId node) {
    return !node.equals(self) && !members.contains(node);
  }

  /** Applies a change; returns whether its target existed and there was capacity. */
  boolean apply(RegistryChange change, Instant now) {
    if (change instanceof RegistryChange.Register register) {
      return register(register.serial(), register.registration(), now);
    } else if (change instanceof RegistryChange.Unregister unregister) {
      return unregister(unregister.serial(), unregister.registration(), now);
    } else if (change instanceof RegistryChange.Retire retire) {
      return retire(retire.registration(), now);
    } else if (change instanceof RegistryChange.Connect connect) {
      ProducerSlot.ProducerState state =
          new ProducerSlot.ProducerState(connect.producer(), now.toEpochMilli(), false);
      return write(connect.serial(), state, now);
    } else if (change instanceof RegistryChange.Disconnect disconnect) {
      return disconnect(disconnect.serial(), now);
    } else if (change instanceof RegistryChange.Create create) {
      return create(create.registration(), now);
    } else if (change instanceof RegistryChange.Purge purge) {
      return purge(purge.registration(), now);
    } else if (change instanceof RegistryChange.Store store) {
      return store(store.registration(), store.layout(), now);
    } else if (change instanceof RegistryChange.Found found) {
      return found(found.topic(), now);
    } else if (change instanceof RegistryChange.Absent absent) {
      return parts.topic(absent.topic()).isStored()
          && purge(new Registration(absent.topic(), TopicRows.TOPIC), now);
    } else if (change instanceof RegistryChange.DeleteTopic delete) {
      return deleteTopic(delete.topic(), now);
    } else if (change instanceof RegistryChange.DeleteChannel delete) {
      return deleteRow(delete.topic(), delete.channel(), now);
    } else if (change instanceof RegistryChange.TombstoneTopic tombstone) {
      return tombstone(tombstone.topic(), tombstone.node(), now);
    }
    throw new AssertionError("unhandled " + change);
  }

  /** Writes a producer's state, which also replicates the time of its last PING. */
  boolean write(long serial, ProducerSlot.ProducerState state, Instant now) {
    int index = RegistryParts.index(id(serial));
    ProducerSlot slot = parts.part(index).slot(self);
    write(index, slot.with(serial, state, stamp(index, slot.version(), now)));
    return true;
  }

  private boolean disconnect(long serial, Instant now) {
    int index = RegistryParts.index(id(serial));
    ProducerSlot slot = parts.part(index).slot(self);
    if (!slot.producers().containsKey(serial)) {
      return false;
    }
    write(index, slot.without(serial, stamp(index, slot.version(), now)));
    for (int part = 0; part < RegistryParts.COUNT; part++) {
      Map<String, Set<String>> registered = new HashMap<>();
      parts
          .part(part)
          .topics()
          .forEach((topic, rows) -> registered.put(topic, rows.slot(self).rowsOf(serial)));
      registered.values().removeIf(Set::isEmpty);
      unregister(serial, part, registered, now);
    }
    return true;
  }

  private boolean register(long serial, Registration registration, Instant now) {
    // This node's broker may exceed the limit, because its topics exist anyway.
    boolean isOwn = serial == ProducerId.OWN_BROKER;
    if (!isOwn && (parts.producer(id(serial)) == null || isFullFor(serial, registration))) {
      return false;
    }

    // Clients can create and delete names faster than their markers expire. Durable ones have twice
    // the room, so that churn of other names does not hide them.
    if (isBlockedByMarkers(registration, registration.isEphemeral() ? 1 : 2)) {
      return false;
    }
    TopicChange change = change(registration.topic(), now);
    change.register(id(serial), TopicRows.TOPIC);
    if (registration.isChannel()) {
      change.register(id(serial), registration.channel());
    }
    write(registration.topic(), change);
    return true;
  }

  private boolean store(Registration registration, TopicLayout layout, Instant now) {
    if (isBlockedByMarkers(registration, 2)) {
      return false;
    }
    TopicChange change = change(registration.topic(), now);
    change.storeRow(TopicRows.TOPIC, layout);
    if (registration.isChannel()) {
      change.storeRow(registration.channel(), TopicLayout.UNKNOWN);
    }
    write(registration.topic(), change);
    return true;
  }

  private boolean found(String topic, Instant now) {
    TopicRows.RowLife life = parts.topic(topic).life(TopicRows.TOPIC);
    return life.stored() == 0
        && life.removed() == 0
        && store(new Registration(topic, TopicRows.TOPIC), TopicLayout.UNKNOWN, now);
  }

  private boolean unregister(long serial, Registration registration, Instant now) {
    String topic = registration.topic();
    unregister(
        serial, RegistryParts.index(topic), Map.of(topic, rowsOf(serial, registration)), now);
    dropIfEmptyEphemeral(
        topic, registration.channel(), now); // even if the producer was never registered there
    return true;
  }

  /** The row of a registration and, for a topic, the producer's channels. */
  private Set<String> rowsOf(long serial, Registration registration) {
    Set<String> rows = new TreeSet<>(Set.of(registration.channel()));
    if (!registration.isChannel()) {
      rows.addAll(parts.topic(registration.topic()).slot(self).rowsOf(serial));
    }
    return rows;
  }

  private boolean retire(Registration registration, Instant now) {
    String topic = registration.topic();
    Set<String> rows = rowsOf(ProducerId.OWN_BROKER, registration);
    unregister(ProducerId.OWN_BROKER, registration, now);
    boolean isFull = isFull(topic);
    boolean needsRoom = isFull || retiredCount >= RETIRED_MAX;
    // Anyone can register as an nsqd, so nsqds cannot keep a row in a full registry.
    Predicate<ProducerId> keeps = id -> id.isBroker() || !isFull;
    TopicChange change = change(topic, now);
    for (String row : rows) {
      if (needsRoom && parts.topic(topic).producers(row, keeps).isEmpty()) {
        change.removeRow(row);
      } else {
        change.retireRow(row);
      }
    }
    write(topic, change);
    return true;
  }

  /** Unregisters rows by topic. They are written together, because each write copies the part. */
  private void unregister(long serial, int index, Map<String, Set<String>> rows, Instant now) {
    RegistryPart before = parts.part(index);
    writeAll(
        index,
        rows.keySet(),
        now,
        (topic, change) -> rows.get(topic).forEach(row -> change.unregister(id(serial), row)));
    writeAll(
        index,
        rows.keySet(),
        now,
        (topic, change) -> {
          for (String row : rows.get(topic)) {
            if (before.topic(topic).isRegistered(id(serial), row) && isEmptyEphemeral(topic, row)) {
              change.removeRow(row);
            }
          }
        });
  }

  private void writeAll(
      int index, Set<String> topics, Instant now, BiConsumer<String, TopicChange> edit) {
    Map<String, TopicRows> changes = new HashMap<>();
    for (String topic : topics) {
      TopicChange change = change(topic, now);
      edit.accept(topic, change);
      changes.put(topic, change.written());
    }
    changes.values().removeIf(TopicRows::isEmpty);
    if (!changes.isEmpty()) {
      write(index, new RegistryPart(0, TopicRows.frozen(changes), Map.of()));
    }
  }

  private boolean isEmptyEphemeral(String topic, String row) {
    return TopicRows.isEphemeral(topic, row) && producersOf(topic, row).isEmpty();
  }

  private void dropIfEmptyEphemeral(String topic, String row, Instant now) {
    if (isEmptyEphemeral(topic, row)) {
      deleteRow(topic, row, now);
    }
  }

  private boolean isFullFor(Registration registration) {
    return isBlockedByMarkers(registration, 1)
        || (!parts.topic(registration.topic()).isListed(registration.channel())
            && isFull(registration.topic()));
  }

  /** Whether the removal markers have reached their limit, which is half the row limit. */
  boolean hasTooManyMarkers() {
    return markerCount >= rowsMax / 2;
  }

  /** Whether the removal markers have reached half of a limit. */
  boolean hasManyMarkers() {
    int half = PART_ENTRIES_MAX / 2;
    return markerCount >= rowsMax / 4
        || (markerCount >= half
            && parts.all().stream().anyMatch(part -> part.markerCount() >= half));
  }

  /** As in a memory budget, what another topic of the part uses beyond an eighth does not count. */
  private boolean hasTooManyMarkers(String topic, int factor) {
    RegistryPart part = partOf(topic);
    long excess = Math.max(0, part.markersOfLargestOther(topic) - PART_ENTRIES_MAX / 8);
    return markerCount >= rowsMax / 2 * factor
        || part.markerCount() - excess >= (long) PART_ENTRIES_MAX * factor;
  }

  private boolean isFull(String topic) {
    return rowCount >= rowsMax || partOf(topic).rowCount() >= PART_ENTRIES_MAX;
  }

  private RegistryPart partOf(String topic) {
    return parts.part(RegistryParts.index(topic));
  }

  private boolean isBlockedByMarkers(Registration registration, int factor) {
    return !parts.topic(registration.topic()).rows().containsKey(registration.channel())
        && hasTooManyMarkers(registration.topic(), factor); // last, because it counts a whole part
  }

  private boolean isFullFor(long serial, Registration registration) {
    return isFullFor(registration)
        || (registrationCount >= (long) REGISTRATIONS_PER_ROW * rowsMax
            && !parts.topic(registration.topic()).isRegistered(id(serial), registration.channel()));
  }

  private boolean create(Registration registration, Instant now) {
    if (isFullFor(registration)) {
      return false;
    }
    TopicChange change = change(registration.topic(), now);
    change.addRow(TopicRows.TOPIC);
    if (registration.isChannel()) {
      change.addRow(registration.channel());
    }
    write(registration.topic(), change);
    return true;
  }

  private boolean deleteTopic(String topic, Instant now) {
    TopicChange change = change(topic, now);
    parts.topic(topic).rows().keySet().forEach(change::removeRow);
    write(topic, change);
    return true;
  }

  private boolean purge(Registration registration, Instant now) {
    String topic = registration.topic();
    TopicChange change = change(topic, now);
    for (String row : parts.topic(topic).rows().keySet()) {
      if (registration.isChannel() && !row.equals(registration.channel())) {
        continue;
      }
      if (producersOf(topic, row).keySet().stream().allMatch(ProducerId::isBroker)) {
        change.removeRow(row);
      } else if (parts.topic(topic).life(row).isStored()) {
        change.retireRow(row);
      }
    }
    write(topic, change);
    return true;
  }

  private boolean deleteRow(String topic, String row, Instant now) {
    if (!parts.topic(topic).isListed(row)) {
      return false;
    }
    TopicChange change = change(topic, now);
    change.removeRow(row);
    write(topic, change);
    return true;
  }

  private boolean tombstone(String topic, String node, Instant now) {
    if (!TopicName.isValid(topic)) {
      return true; // nothing can be listed under this name, which may be very long
    }
    if (hasTooManyMarkers(topic, 1)) {
      return false;
    }
    TopicChange change = change(topic, now);
    Stream<ProducerId> brokers = // they can be listed without being registered
        members.stream().map(ProducerId::broker).filter(this::isPresent);
    List<ProducerId> meant =
        Stream.concat(brokers, producersOf(topic, TopicRows.TOPIC).keySet().stream())
            .filter(id -> parts.producer(id).producer().isNode(node))
            .toList();
    change.tombstone(meant, now.toEpochMilli());
    write(topic, change);
    return true;
  }

  /** The connected producers in a row, with the stamps of their registrations. */
  Map<ProducerId, Long> producersOf(String topic, String row) {
    return parts.topic(topic).producers(row, this::isPresent);
  }

  private boolean isPresent(ProducerId id) {
    return !isGone(id.owner()) && parts.producer(id) != null;
  }

  private ProducerId id(long serial) {
    return new ProducerId(self, serial);
  }

  private TopicChange change(String topic, Instant now) {
    TopicRows rows = parts.topic(topic);
    return new TopicChange(rows, stamp(RegistryParts.index(topic), rows.latest(), now));
  }

  private long stamp(int index, long latest, Instant now) {
    long horizon = parts.part(index).horizon();
    return Math.max(now.toEpochMilli(), Math.max(latest, horizon) + 1);
  }

  private void write(String topic, TopicChange change) {
    TopicRows rows = change.written();
    if (!rows.isEmpty()) {
      write(RegistryParts.index(topic), RegistryPart.change(topic, rows));
    }
  }

  private void write(int index, ProducerSlot slot) {
    write(index, RegistryPart.change(self, slot));
  }

  private void write(int index, RegistryPart change) {
    replace(index, parts.part(index).join(change));
    written.merge(index, change, RegistryPart::join);
  }

  private void replace(int index, RegistryPart part) {
    rowCount += part.rowCount() - parts.part(index).rowCount();
    retiredCount += part.retiredCount() - parts.part(index).retiredCount();
    markerCount += part.markerCount() - parts.part(index).markerCount();
    registrationCount += part.registrationCount() - parts.part(index).registrationCount();
    parts = parts.with(index, part);
  }
}
