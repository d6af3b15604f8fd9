package io.herald.broker.dedup;

import io.herald.broker.delivery.DedupWindow;
import io.herald.broker.part.BlockStore;
import io.herald.broker.part.PartitionHost;
import io.herald.broker.part.PartitionPart;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.BrokerSettings;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyBlocks.Block;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.PublishMetadata;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Keeps a partition's deduplication keys in the store, and recovers them into its {@link
 * DedupWindow}.
 *
 * <pre>
 * batch ─► state of the open segment ─► manifest ─► key block ─► deleted when all have expired
 * </pre>
 *
 * <p>The first two are snapshotted as a whole, so they must stay small. The number of automatic
 * keys is limited. Publishers' own keys move on to blocks, in the background. The others drop a key
 * only once the manifest lists its block.
 */
public final class StoredKeys implements PartitionPart {
  /** Fewer keys are not worth a separate log. */
  private static final int BLOCK_KEYS_MIN = 1024;

  private static final int BLOCK_KEYS_MAX = 65_536;

  /** Between those limits, a block has this fraction of the keys, which are in memory twice. */
  private static final int BLOCKS_PER_WINDOW = 8;

  private final PartitionHost.Log log;
  private final BlockStore store;
  private final DedupWindow window;
  private final DedupMemory memory;
  private long evictedTo; // automatic keys below this offset were evicted to save memory
  private long loadedTo; // the blocks that end at or below this offset need not be read
  private long earliestMillis = Long.MAX_VALUE; // startup time, or earlier if the clock went back

  private boolean isBehind; // new keys wait for a block, and no more would fit in the manifest

  public StoredKeys(PartitionHost host, DedupWindow window) {
    this.log = host.log();
    this.store = new BlockStore(host, log.id()::keysPersistenceId);
    this.window = window;
    this.memory = new DedupMemory(log.id(), window, HeapBudget.KEYS, HeapBudget.AUTOMATIC_KEYS);
  }

  private KeyBlocks blocks() {
    return log.manifest().keyBlocks();
  }

  // ---- recovery

  @Override
  public void load(long tail, Runnable loaded, Consumer<String> unreadable) {
    window.removeFrom(tail);
    loadedTo = Math.min(loadedTo, tail);
    KeyLog listed = log.manifest().keys();
    Runnable loadBlocks = () -> store.load(this::nextToLoad, this::add, loaded, unreadable);
    if (log.findsOpenSegmentMissing()) {
      loaded.run();
    } else if (Math.max(blocks().endOffset(), listed.endOffset()) > tail) {
      // The log has lost its end, so the keys of those messages must not count as duplicates.
      list(
          blocks().below(tail),
          () -> listed.where((offset, millis, key) -> offset < tail),
          loadBlocks);
    } else {
      loadBlocks.run();
    }
  }

  private Optional<Block> nextToLoad() {
    long fromMillis = window.fromMillis(NodeClock.millis());
    return blocks().all().stream()
        .filter(each -> each.endOffset() > loadedTo && each.lastMillis() >= fromMillis)
        .findFirst();
  }

  private void add(Block block, KeyLog keys) {
    if (keys.size() == 0) {
      log.logger()
          .warn(
              "partition {}: the deduplication keys in {} are missing or damaged;"
                  + " a retry of their messages would be stored again",
              log.id(),
              log.id().keysPersistenceId(block.number()));
    }
    add(keys.where((offset, millis, key) -> offset < block.endOffset()));
    loadedTo = block.endOffset();
  }

  private void add(KeyLog keys) {
    long now = NodeClock.millis();
    earliestMillis = Math.min(earliestMillis, now);
    var absent = log.manifest().lostOffsets().union(log.manifest().restores().gaps());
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

  @Override
  public void recovered() {
    if (!log.findsOpenSegmentMissing()) {
      add(outside(blocks()));
      count();
    }
  }

  @Override
  public void clockStepped() {
    long now = NodeClock.millis();
    earliestMillis = Math.min(earliestMillis, now);
    window.changeTimes(millis -> plausible(millis, now));
  }

  @Override
  public long idleState() {
    return evictedTo;
  }

  @Override
  public void resume(long offset) {
    evictedTo = offset;
  }

  // ---- admission

  @Override
  public String rejection(PublishMetadata publish) {
    if (publish.key().isEmpty() || publish.key().get().isAutomatic() || !window.isOn()) {
      return null;
    } else if (isBehind) {
      return "the store is behind with the deduplication keys of topic %s,"
              .formatted(log.id().topic())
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
    long stored = (long) log.manifest().keys().size() + log.segmentState().keys().size();
    long chosen = Math.min(stored, outsideBlocks());
    memory.recount(chosen, stored - chosen);
  }

  private int outsideBlocks() {
    return window.chosen().countFrom(blocks().endOffset());
  }

  // ---- moving keys

  @Override
  public void sealing(Deque<ManifestEvent> events) {
    KeyLog kept = outside(blocks());
    if (kept.size() > 0 || log.manifest().keys().size() > 0) {
      events.addLast(new PublishKeysKept(kept));
    }
  }

  /** The keys of the manifest and the open segment that are still needed and are in no block. */
  private KeyLog outside(KeyBlocks blocks) {
    long fromMillis = window.fromMillis(NodeClock.millis());
    KeyLog listed = log.manifest().keys();
    KeyLog all =
        listed
            .and(log.segmentState().keys().from(listed.endOffset()))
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

  @Override
  public void acknowledged(MessageBatch batch) {
    if (!batch.metadata().keys().isEmpty()) {
      added();
    }
  }

  /** Counts the keys that are new in the window, and moves older ones on if there are many. */
  private void added() {
    count();
    if (log.id().topic().isEphemeral()) {
      return;
    }
    int waiting = outsideBlocks();
    int automatic = window.automatic().size();
    // A publisher's key keeps all later keys in the open segment's state, even evicted ones.
    int evicted = log.segmentState().keys().size() - waiting - automatic;
    if (waiting < BLOCK_KEYS_MIN && evicted < BLOCK_KEYS_MIN) {
      isBehind = false;
      return;
    }
    int most = Math.min(BLOCK_KEYS_MAX, keysPerWrite() / 2);
    isBehind = waiting >= Math.min(4 * BLOCK_KEYS_MAX, keysPerWrite() / 4 * 3);
    if (!store.mayChange()) {
      return;
    }
    if (waiting >= Math.min(most, Math.max(BLOCK_KEYS_MIN, window.size() / BLOCKS_PER_WINDOW))) {
      writeBlock(outside(blocks()).where((offset, millis, key) -> !key.isAutomatic()).oldest(most));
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
      store.write(blocks(), keys, written);
    }
  }

  private void moveToManifest(KeyBlocks blocks) {
    list(blocks, () -> outside(blocks), this::added);
  }

  private void list(KeyBlocks blocks, Supplier<KeyLog> keys, Runnable stored) {
    var changed = new ManifestEvent.KeyBlocksChanged(blocks);
    store.list(() -> List.of(changed, new PublishKeysKept(keys.get())), stored);
  }

  /** Forgets the expired keys, and deletes the blocks that have no others. */
  @Override
  public void housekeep(long nowMillis) {
    window.evict(nowMillis);
    if (log.isDown()) {
      return; // the window may be incomplete
    }
    count();
    isBehind &= store.isBusy();
    long firstNeeded = window.chosen().firstOffset(Long.MAX_VALUE);
    List<Block> expired =
        blocks().all().stream().filter(each -> each.endOffset() <= firstNeeded).toList();
    if (!expired.isEmpty() && store.mayChange()) {
      store.delete(expired, () -> moveToManifest(blocks().without(expired)));
    }
  }

  // ---- stopping

  /** Passivated keys are not charged, and could exceed the budget later, so they must be few. */
  @Override
  public Activity activity() {
    if (store.isBusy()) {
      return Activity.WRITING;
    }
    return !log.isDown() && blocks().all().isEmpty() ? Activity.IDLE : Activity.RESIDENT;
  }

  @Override
  public long nextWorkMillis() {
    return Long.MAX_VALUE;
  }

  @Override
  public void stop() {
    store.stop();
  }

  @Override
  public List<String> persistenceIds() {
    return store.persistenceIds(blocks());
  }

  @Override
  public void release() {
    memory.release();
  }
}
