package io.herald.broker.reminder;

import static io.herald.persistence.partition.SealedMarks.isRetired;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.part.BlockStore;
import io.herald.broker.part.PartitionHost;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyBlocks.Block;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent.MarkersMoved;
import io.herald.persistence.partition.SealedMarks;
import io.herald.protocol.message.DedupKey;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Moves markers from the manifest, which must stay small, to blocks, and loads them from there.
 *
 * <p>A block is retired when its markers have expired, or when most stored markers have been
 * superseded and its remaining ones have been written again. One step runs at a time, and repeating
 * its event changes nothing.
 */
final class MarkerBlocks {
  /** Fewer markers are not worth a separate log. */
  static final int MARKERS_MIN = 1024;

  /** A block takes the markers of further segments up to this number. */
  private static final int MARKERS_MAX = 65_536;

  /** A backup copies the blocks after the manifest, and must still find those that it lists. */
  private static final long RETIRED_MILLIS = Duration.ofMinutes(10).toMillis();

  private final PartitionHost.Log log;
  private final BlockStore store;
  private final CanceledKeys table;
  private final Map<Long, Integer> sizes = new HashMap<>(); // of the blocks that are in the table
  private long expiredTo; // markers up to this offset are no longer needed

  MarkerBlocks(PartitionHost.Log log, BlockStore store, CanceledKeys table) {
    this.log = log;
    this.store = store;
    this.table = table;
  }

  private SealedMarks sealed() {
    return log.manifest().marks();
  }

  private Stream<Block> inUse() {
    return sealed().blocks().all().stream().filter(each -> !isRetired(each));
  }

  /** Adds the blocks to the table that are not in it yet. */
  void load(Runnable loaded, Consumer<String> unreadable) {
    Predicate<Block> isNew = each -> !sizes.containsKey(each.number());
    store.load(() -> inUse().filter(isNew).findFirst(), this::add, loaded, unreadable);
  }

  private void add(Block block, KeyLog markers) {
    if (markers.size() == 0) {
      log.logger()
          .error(
              "partition {}: the markers in {} are missing or damaged;"
                  + " messages that they canceled will be delivered",
              log.id(),
              log.id().markersPersistenceId(block.number()));
    }
    table.addAll(markers);
    sizes.put(block.number(), markers.size());
  }

  /** Whether a marker has neither expired nor been superseded. */
  boolean isNeeded(long offset, long millis, DedupKey key) {
    return table.before(key) == offset;
  }

  /** Drops the markers up to an offset from the table. Later steps drop them from the store. */
  void expire(long offset) {
    expiredTo = offset;
    table.removeUpTo(offset);
  }

  /** Starts the next step, if there is one and none is in progress. */
  void proceed() {
    if (log.isDown() || !store.mayChange()) {
      return;
    }
    long stored = inUse().mapToLong(each -> sizes.getOrDefault(each.number(), 0)).sum();
    List<Block> deletable = sealed().blocks().all().stream().filter(this::isDeletable).toList();
    if (sealed().markerCount() >= MARKERS_MIN) {
      move(KeyLog.EMPTY, sealed().blocks());
    } else if (inUse().anyMatch(this::hasExpired)) {
      move(KeyLog.EMPTY, retired(this::hasExpired));
    } else if (stored > 2L * table.size() + MARKERS_MAX) {
      Block oldest = inUse().findFirst().orElseThrow();
      store.read(oldest, markers -> move(markers, retired(oldest::equals)));
    } else if (!deletable.isEmpty()) {
      store.delete(deletable, () -> deleted(deletable));
    }
  }

  private boolean hasExpired(Block block) {
    return !isRetired(block) && block.endOffset() - 1 <= expiredTo;
  }

  private boolean isDeletable(Block block) {
    return isRetired(block) && Math.abs(NodeClock.millis() - block.lastMillis()) >= RETIRED_MILLIS;
  }

  private KeyBlocks retired(Predicate<Block> isSelected) {
    KeyBlocks blocks = sealed().blocks();
    long now = NodeClock.millis();
    return new KeyBlocks(
        blocks.next(),
        blocks.all().stream()
            .map(each -> isSelected.test(each) ? new Block(each.number(), 0, now) : each)
            .toList());
  }

  /**
   * Stores the needed ones among these markers and the manifest's oldest, with a list of blocks.
   */
  private void move(KeyLog others, KeyBlocks blocks) {
    KeyLog all = others;
    long lastSegment = SealedMarks.MERGED;
    for (Map.Entry<Long, KeyLog> each : sealed().markers().entrySet()) {
      boolean isSmall = each.getKey() == SealedMarks.MERGED || all.size() < MARKERS_MIN;
      if (!isSmall && all.size() + each.getValue().size() > MARKERS_MAX) {
        break;
      }
      all = all.mergedWith(each.getValue());
      lastSegment = each.getKey();
    }
    KeyLog needed = all.where(this::isNeeded);
    if (needed.size() < MARKERS_MIN) {
      list(new MarkersMoved(blocks, lastSegment, needed));
      return;
    }
    var moved = new MarkersMoved(blocks.with(needed), lastSegment, KeyLog.EMPTY);
    store.write(
        blocks,
        needed,
        () -> {
          sizes.put(blocks.next(), needed.size());
          list(moved);
        });
  }

  private void list(MarkersMoved event) {
    store.list(() -> List.of(event), this::proceed);
  }

  private void deleted(List<Block> blocks) {
    blocks.forEach(each -> sizes.remove(each.number()));
    move(KeyLog.EMPTY, sealed().blocks().without(blocks));
  }
}
