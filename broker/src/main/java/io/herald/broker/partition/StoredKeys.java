package io.herald.broker.partition;

import io.herald.broker.delivery.DedupWindow;
import io.herald.broker.keeper.EventKeeper;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.BrokerSettings;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyBlocks.Block;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import io.herald.protocol.message.DedupKey;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Keeps a partition's deduplication keys in the store, and recovers them into its {@link
 * DedupWindow}. Part of the actor {@link TopicPartition}.
 *
 * <pre>
 * batch ─► state of the open segment ─► manifest ─► key block ─► deleted when all have expired
 * </pre>
 *
 * <p>The first two are snapshotted as a whole, so they must stay small. The number of automatic
 * keys is limited. Publishers' own keys move on to blocks, in the background. A block is fsynced
 * before the manifest lists it, and only then do the others drop its keys.
 */
final class StoredKeys {
  /** Fewer keys are not worth a separate log. */
  private static final int BLOCK_KEYS_MIN = 1024;

  private static final int BLOCK_KEYS_MAX = 65_536;

  /** Between those limits, a block has this fraction of the keys, which are in memory twice. */
  private static final int BLOCKS_PER_WINDOW = 8;

  private final PartitionLog log;
  private final DedupWindow window;
  private final DedupMemory memory;
  private long evictedTo; // automatic keys below this offset were evicted to save memory
  private long loadedTo; // the blocks that end at or below this offset need not be read
  private long earliestMillis = Long.MAX_VALUE; // startup time, or earlier if the clock went back
  private int tasks;
  private boolean isBehind; // new keys wait for a block, and no more would fit in the manifest
  private boolean isStopped;

  StoredKeys(PartitionLog log, DedupWindow window) {
    this.log = log;
    this.window = window;
    this.memory = new DedupMemory(log.id, window, HeapBudget.KEYS, HeapBudget.AUTOMATIC_KEYS);
  }

  private KeyBlocks blocks() {
    return log.manifest().keyBlocks();
  }

  // ---- recovery

  /**
   * Reads the blocks that are not in memory yet. Call {@link #recovered} afterward.
   *
   * @param tail where the recovered log ends
   * @param unreadable gets the reason after each failed attempt
   */
  void load(long tail, boolean isTailKnown, Runnable loaded, Consumer<String> unreadable) {
    window.removeFrom(tail);
    loadedTo = Math.min(loadedTo, tail);
    KeyLog listed = log.manifest().keys();
    if (!isTailKnown) {
      loaded.run();
    } else if (Math.max(blocks().endOffset(), listed.endOffset()) > tail) {
      // The log has lost its end, so the keys of those messages must not count as duplicates.
      store(
          blocks().below(tail),
          () -> listed.where((offset, millis, key) -> offset < tail),
          () -> loadNext(loaded, unreadable));
    } else {
      loadNext(loaded, unreadable);
    }
  }

  private void loadNext(Runnable loaded, Consumer<String> unreadable) {
    Block block =
        blocks().all().stream()
            .filter(each -> each.endOffset() > loadedTo && !hasExpired(each))
            .findFirst()
            .orElse(null);
    if (block == null) {
      loaded.run();
      return;
    }
    open(
        block.number(),
        (task, reply) -> {
          if (reply instanceof EventKeeper.Recovered<PublishKeysKept> found) {
            add(block, found.state().keys());
          } else if (reply instanceof EventKeeper.Unreadable<PublishKeysKept> failed
              && !hasExpired(block)) {
            unreadable.accept(failed.reason());
            return; // the keeper tries again
          }
          task.end();
          loadNext(loaded, unreadable);
        });
  }

  private boolean hasExpired(Block block) {
    return block.lastMillis() < window.fromMillis(NodeClock.millis());
  }

  private void add(Block block, KeyLog keys) {
    if (keys.size() == 0) {
      log.context
          .getLog()
          .warn(
              "partition {}: the deduplication keys in {} are missing or damaged;"
                  + " a retry of their messages would be stored again",
              log.id,
              log.id.keysPersistenceId(block.number()));
    }
    add(keys.where((offset, millis, key) -> offset < block.endOffset()));
    loadedTo = block.endOffset();
  }

  private void add(KeyLog keys) {
    long now = NodeClock.millis();
    earliestMillis = Math.min(earliestMillis, now);
    var absent = log.lost().union(log.restores().gaps());
    for (int n = 0; n < keys.size(); n++) {
      if (absent.isEmpty() || !absent.contains(keys.offset(n))) {
        window.add(keys.key(n), keys.offset(n), plausible(keys.millis(n), now));
      }
    }
  }

  /** If an incorrect clock gave a key a future timestamp, its age is counted from startup. */
  private long plausible(long millis, long nowMillis) {
    return NodeClock.isFuture(millis, nowMillis) ? earliestMillis : millis;
  }

  /** Adds the keys of the manifest and of the open segment, which has just been recovered. */
  void recovered() {
    add(forManifest());
    count();
  }

  void clockStepped() {
    long now = NodeClock.millis();
    earliestMillis = Math.min(earliestMillis, now);
    window.changeTimes(millis -> plausible(millis, now));
  }

  /** The offset to pass to {@link #resume} after a passivation. */
  long evictedTo() {
    return evictedTo;
  }

  void resume(long offset) {
    evictedTo = offset;
  }

  // ---- admission

  /** Why a publish with this key cannot be stored now, or null. */
  String rejection(DedupKey key) {
    if (key.isAutomatic() || !window.isOn()) {
      return null;
    } else if (isBehind) {
      return "the store is behind with the deduplication keys of topic %s,"
              .formatted(log.id.topic())
          + " so this message is not stored; retry later";
    } else if (!memory.hasRoom() && !log.isDown()) {
      window.evict(NodeClock.millis());
      count();
    }
    return memory.hasRoom() ? null : memory.rejection();
  }

  /** Charges the keys to the memory budgets, and evicts automatic ones if theirs is full. */
  private void count() {
    window.movedTo(Math.max(blocks().endOffset(), log.manifest().keys().endOffset()));
    recount();
    if (memory.evict()) {
      evictedTo = window.automatic().firstOffset(log.tail());
      recount();
    }
  }

  private void recount() {
    log.dropOpenKeysBelow(window.keptFrom(log.tail()));
    long stored = (long) log.manifest().keys().size() + log.openKeys().size();
    long chosen = Math.min(stored, outsideBlocks());
    memory.recount(chosen, stored - chosen);
  }

  private int outsideBlocks() {
    return window.chosen().countFrom(blocks().endOffset());
  }

  // ---- moving keys

  /** The keys of the manifest and the open segment that are still needed and are in no block. */
  KeyLog forManifest() {
    return outside(blocks());
  }

  private KeyLog outside(KeyBlocks blocks) {
    long fromMillis = window.fromMillis(NodeClock.millis());
    KeyLog listed = log.manifest().keys();
    KeyLog all =
        listed
            .and(log.openKeys().from(listed.endOffset()))
            .where(
                (offset, millis, key) ->
                    millis >= fromMillis
                        && offset >= (key.isAutomatic() ? evictedTo : blocks.endOffset()));
    KeyLog automatic = all.where((offset, millis, key) -> key.isAutomatic());
    // Another node may have raised the limit beyond what this node can store.
    int room = Math.max(0, keysPerWrite() - (all.size() - automatic.size()));
    KeyLog kept = automatic.newest(Math.min(window.automaticMax(), room));
    long keptFrom = kept.size() == 0 ? Long.MAX_VALUE : kept.offset(0);
    return all.where((offset, millis, key) -> offset >= keptFrom || !key.isAutomatic());
  }

  private int keysPerWrite() {
    return log.eventBytesMax() / BrokerSettings.DEDUP_KEY_BYTES;
  }

  /** Call this after keys have been added to the window. Moves older ones on, if there are many. */
  void added() {
    count();
    if (log.id.topic().isEphemeral() || isStopped) {
      return;
    }
    int waiting = outsideBlocks();
    int automatic = window.automatic().size();
    // A publisher's key keeps all later keys in the open segment's state, even evicted ones.
    int evicted = log.openKeys().size() - waiting - automatic;
    if (waiting < BLOCK_KEYS_MIN && evicted < BLOCK_KEYS_MIN) {
      isBehind = false;
      return;
    }
    int most = Math.min(BLOCK_KEYS_MAX, keysPerWrite() / 2);
    isBehind = waiting >= Math.min(4 * BLOCK_KEYS_MAX, keysPerWrite() / 4 * 3);
    if (tasks > 0) {
      return;
    }
    if (waiting >= Math.min(most, Math.max(BLOCK_KEYS_MIN, window.size() / BLOCKS_PER_WINDOW))) {
      writeBlock(forManifest().where((offset, millis, key) -> !key.isAutomatic()).oldest(most));
    } else if (evicted >= Math.min(most, Math.max(BLOCK_KEYS_MIN, automatic))) {
      moveToManifest(blocks());
    }
  }

  private void writeBlock(KeyLog keys) {
    if (keys.size() > 0) {
      Runnable written =
          () -> {
            loadedTo = Math.max(loadedTo, keys.endOffset());
            moveToManifest(blocks().with(keys));
          };
      open(blocks().next(), (task, reply) -> {}).write(keys, written);
    }
  }

  private void moveToManifest(KeyBlocks blocks) {
    store(blocks, () -> outside(blocks), this::added);
  }

  /** Retries until it succeeds, each time with the current keys, because a seal may intervene. */
  private void store(KeyBlocks blocks, Supplier<KeyLog> keys, Runnable stored) {
    tasks++;
    log.persist(
        List.of(new ManifestEvent.KeyBlocksChanged(blocks), new PublishKeysKept(keys.get())),
        () -> {
          tasks--;
          stored.run();
        },
        () -> {
          tasks--;
          if (!isStopped) {
            store(blocks, keys, stored);
          }
        });
  }

  /** Forgets the expired keys, and deletes the blocks that have no others if {@code mayWrite}. */
  void housekeep(boolean mayWrite) {
    window.evict(NodeClock.millis());
    if (log.isDown()) {
      return; // the window may be incomplete
    }
    count();
    isBehind &= tasks > 0;
    long firstNeeded = window.chosen().firstOffset(Long.MAX_VALUE);
    List<Block> expired =
        blocks().all().stream().filter(each -> each.endOffset() <= firstNeeded).toList();
    if (mayWrite && !expired.isEmpty() && tasks == 0 && !isStopped) {
      tasks++;
      log.cleaner()
          .purge(
              expired.stream().map(each -> log.id.keysPersistenceId(each.number())).toList(),
              () -> {
                tasks--;
                moveToManifest(blocks().without(expired));
              });
    }
  }

  // ---- stopping

  /** Whether a block or the list of blocks is being read or written. */
  boolean isBusy() {
    return tasks > 0;
  }

  /**
   * Whether the partition may be passivated. Its keys would then not count toward the budget, and
   * would exceed it when they are loaded again, so there must be few.
   */
  boolean isQuiet() {
    return tasks == 0 && blocks().all().isEmpty();
  }

  /** Gives up after the next failure, because the partition is being deleted. */
  void stop() {
    isStopped = true;
  }

  /** The logs of all blocks that may exist. */
  List<String> persistenceIds() {
    Stream<Long> listed = blocks().all().stream().map(Block::number);
    return Stream.concat(listed, Stream.of(blocks().next()))
        .map(log.id::keysPersistenceId)
        .toList();
  }

  void release() {
    memory.release();
  }

  private KeyBlock open(
      long number, BiConsumer<KeyBlock, EventKeeper.Reply<PublishKeysKept>> replied) {
    tasks++;
    return new KeyBlock(
        log, log.id.keysPersistenceId(number), () -> isStopped, () -> tasks--, replied);
  }
}
