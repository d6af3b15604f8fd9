package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.replica.RemoteReplica.BehindException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies committed entries to the store. Raft's thread calls {@link #apply} and {@link #moveTo};
 * the other methods are thread-safe. The store writes in the background, so it reaches {@link
 * #position} only when {@link #applied} completes.
 */
final class EntryApplier {
  private static final Logger LOG = LoggerFactory.getLogger(EntryApplier.class);

  /** The state after a Raft log entry. The store reaches it when {@code applying} completes. */
  record State(LogPosition applied, CompletableFuture<?> applying, long bytes) {}

  private final RunningReplica replica;
  private final EmbeddedStore store;
  private final ReplicaGroup group;
  private final GroupKeys isMine;
  private final DeletedMessages deleted;
  private final Consumer<LaterFormatException> onHalt;
  private final Object order = new Object(); // held while changes are applied or logs are copied
  private final AtomicLong bytes = new AtomicLong(); // of all applied entries, uncompressed
  private final AtomicLong expandedBytes = new AtomicLong(); // decompressed, but not yet stored
  private volatile LogPosition position = LogPosition.NONE;
  private volatile boolean isHalted;
  private volatile long rolledIndex = -1;
  private CompletableFuture<?> applying =
      CompletableFuture.completedFuture(null); // guarded by this

  /** {@code onHalt} learns of an entry from a later release; nothing is applied from there on. */
  EntryApplier(
      RunningReplica replica, DeletedMessages deleted, Consumer<LaterFormatException> onHalt) {
    this.onHalt = onHalt;
    this.replica = replica;
    this.store = replica.store();
    this.group = replica.group();
    this.isMine = group.keys();
    this.deleted = deleted;
  }

  /** The last entry that was applied. Does not block. */
  LogPosition position() {
    return position;
  }

  /** Continues after an entry that has no changes, or whose changes are already in the store. */
  void moveTo(LogPosition next) {
    if (!isHalted) {
      position = next;
    }
  }

  /** Whether an entry from a later release keeps this replica from reaching its group's state. */
  boolean isHalted() {
    return isHalted;
  }

  /** The last entry that has started a new segment of the Raft log; −1 if there is none. */
  long rolledIndex() {
    return rolledIndex;
  }

  /** The uncompressed size of all entries that were applied in this run. Does not block. */
  long bytes() {
    return bytes.get();
  }

  /** Completes normally when the store has handled the entry, even if it has rejected changes. */
  CompletableFuture<?> apply(LogPosition entry, ByteBuffer content) {
    BusyTime time = group.busyTimes().applying();
    time.busy(true);
    try {
      synchronized (order) {
        if (expandedBytes.get() > RaftBudget.expandedBytesMax(NodeRuntime.current().heapBytes())) {
          awaitStore(); // or decompressed entries could fill the heap
        }
        return isHalted ? applied() : applyWhole(entry, content);
      }
    } catch (LaterFormatException later) {
      isHalted = true; // if the entry were skipped, this replica would differ from the others
      onHalt.accept(later);
      return applied();
    } finally {
      time.busy(false);
    }
  }

  /** Synchronized, so that an fsync or a snapshot never sees a partly applied entry. */
  private synchronized CompletableFuture<?> applyWhole(LogPosition entry, ByteBuffer content)
      throws LaterFormatException {
    long index = entry.index();
    if (Proposal.isEmpty(content)) {
      rolledIndex = index;
    }
    Proposal own = null;
    List<CompletableFuture<?>> all = List.of();
    try {
      own = group.queue().proposalOf(content);
      all =
          Proposal.apply(
              entry.term(), content, change -> onChange(index, change), map -> onMap(index, map));
      for (int i = 0; i < all.size(); i++) {
        var unused = all.get(i).whenComplete(this::logUnreadable);
        if (own != null) {
          own.complete(i, all.get(i));
        }
      }
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      skipped(malformed);
      if (own != null) {
        own.failed(malformed);
      }
    }
    CompletableFuture<?> whole =
        CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new))
            .exceptionally(failure -> null); // the proposing node handles the failure
    count(content, whole);
    applying = applying.isDone() ? whole : applying.thenCombine(whole, (one, other) -> null);
    position = entry;
    return whole;
  }

  private CompletableFuture<?> onChange(long index, ByteBuffer change) {
    try {
      deleted.onChange(index, StoreChange.persistenceId(change), StoreChange.isPurge(change));
    } catch (RuntimeException malformed) {
      return CompletableFuture.failedFuture(new UnreadableException(malformed));
    }
    return isMine.apply(store, change);
  }

  private void count(ByteBuffer entry, CompletableFuture<?> written) {
    int size = Proposal.bytes(entry);
    bytes.addAndGet(size);
    if (size > entry.limit()) {
      expandedBytes.addAndGet(size);
      var unused = written.thenRun(() -> expandedBytes.addAndGet(-size));
    }
  }

  private void logUnreadable(Object done, Throwable failure) {
    if (failure instanceof UnreadableException) {
      skipped(failure);
    }
  }

  private void skipped(Throwable malformed) {
    LOG.error(
        "Skipped a malformed change in the log of Raft group {}, as all replicas do: {}",
        group.number(),
        malformed.toString());
  }

  /**
   * Applies a new cluster map. If the map splits this group, the store is fsynced first. After the
   * split, this group's Raft log can no longer be replayed to recover the data that has moved.
   */
  private void onMap(long index, ClusterMap map) {
    StoredIdentity identity = isMine.identity();
    if (!identity.current().splits(group.number(), map)) {
      identity.learn(map);
      return;
    }
    int child = map.groups().size() - 1;
    awaitStore();
    store.syncAll();
    // A failed write or fsync marks a log as damaged, so check the new group's logs. The
    // store's health check would be too strict, because it also fails on a slow fsync.
    boolean hasData =
        replica.damaged().keySet().stream().noneMatch(id -> map.keys().groupOf(id) == child);
    Map<String, Long> lengths = replica.lengths();
    lengths.keySet().removeIf(id -> map.keys().groupOf(id) != child);
    try {
      store
          .diskTimer()
          .run(
              "recording a split in",
              replica.directory(),
              () -> {
                // Until the new group has a checkpoint, only this reveals a truncated log.
                AppliedState.writeSplit(replica.directory(), map.group(child).id(), lengths);
                identity.update(own -> own.splitting(group.number(), map, hasData));
              });
    } catch (IOException e) {
      replica.onDiskError(e);
      throw new UncheckedIOException(e);
    }
    deleted.onSplit(index);
    LOG.info("Raft group {} has split off group {}", group.number(), child);
  }

  /** Completes when the store has written all entries applied so far, including actor snapshots. */
  synchronized CompletableFuture<?> applied() {
    return applying;
  }

  /** Blocks until {@link #applied} completes. */
  void awaitStore() {
    NodeRuntime.current().await(applied());
  }

  synchronized State state() {
    return new State(position, applying, bytes.get());
  }

  /**
   * Waits until the store has written all applied entries, and returns the last applied Raft index.
   * Fails if entry {@code index} has not been applied yet.
   */
  long appliedTo(long index) throws BehindException {
    State now = state();
    if (now.applied().index() < index) {
      throw new BehindException();
    }
    NodeRuntime.current().await(now.applying());
    return now.applied().index();
  }

  /** The lock that keeps entries from being applied while its holder changes the group's logs. */
  Object order() {
    return order;
  }
}
