package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.replicated.raft.LogPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Fsyncs the store, and records in the {@link AppliedState} which entries it then contains. After a
 * crash, the Raft log is replayed from there. Thread-safe; this object's lock guards the file.
 */
public final class Checkpoints {
  /** For how many terms a replica remembers the first entry. */
  private static final int TERMS_MAX = 1000;

  private final RunningReplica replica;
  private final EntryApplier applier;
  private final DeletedMessages deleted;
  private final NavigableMap<Long, Long> termStarts = new ConcurrentSkipListMap<>();
  private volatile Optional<LogPosition> durable = Optional.empty();
  private volatile long bytesDurable;
  private volatile long catchUpIndex;

  Checkpoints(RunningReplica replica, EntryApplier applier, DeletedMessages deleted) {
    this.replica = replica;
    this.applier = applier;
    this.deleted = deleted;
  }

  /** The last entry that is durable in the store; empty if there is none. */
  Optional<LogPosition> durable() {
    return durable;
  }

  /** The value of {@link EntryApplier#bytes} at the last checkpoint. */
  long bytesDurable() {
    return bytesDurable;
  }

  /** See {@link AppliedState#catchUpIndex}. */
  long catchUpIndex() {
    return catchUpIndex;
  }

  /** See {@link AppliedState#termStarts}. */
  Map<Long, Long> termStarts() {
    return Map.copyOf(termStarts);
  }

  void rememberTerm(long term, long index) {
    termStarts.merge(term, index, Math::min);
    if (termStarts.size() > TERMS_MAX) {
      termStarts.pollFirstEntry();
    }
  }

  /**
   * Whether a catch-up has copied the leader's store, but Raft has not continued from there yet.
   */
  boolean awaitsReload() {
    return durable.filter(copied -> copied.compareTo(applier.position()) > 0).isPresent();
  }

  /**
   * Starts a new group's Raft log after the data that is already in the store, so that other nodes
   * fetch that data in a catch-up.
   */
  void inheritStore() throws IOException {
    if (AppliedState.read(replica.directory()).index() < 0) {
      Map<String, Long> lengths = replica.lengths();
      replica.damaged().forEach((id, highest) -> lengths.merge(id, highest, Math::max));
      new AppliedState(0, 0, lengths, -1, Map.of()).write(replica.directory());
    }
  }

  /** Continues from the last checkpoint, after a start or a catch-up. */
  synchronized void load() throws IOException {
    AppliedState stored = AppliedState.read(replica.directory());
    catchUpIndex = stored.catchUpIndex();
    stored.termStarts().forEach(this::rememberTerm);
    deleted.resume(stored.index(), replica.log().eraseIndex());
    if (stored.index() >= 0) {
      durable = Optional.of(new LogPosition(stored.term(), stored.index()));
      durable.ifPresent(applier::moveTo);
    }
  }

  /** Fsyncs the store and records the last entry that it contains. */
  public void makeDurable() throws IOException {
    long before;
    synchronized (this) {
      before = catchUpIndex;
    }
    EntryApplier.State now = applier.state();
    LogPosition applied = now.applied();
    if (applied.index() < 0 || durable.equals(Optional.of(applied)) || !isComplete()) {
      return;
    }
    NodeRuntime.current().await(now.applying());
    Map<String, Long> lengths = replica.lengths();
    replica.store().syncAll();
    replica.group().keys().identity().flush();
    // A leader may have applied entries that only its followers have fsynced.
    boolean isInLog = replica.state().flushed() >= applied.index();
    synchronized (this) {
      // Record nothing if a catch-up began during the fsync. It may have deleted logs.
      if (isInLog && !replica.isClosed() && isComplete() && catchUpIndex == before) {
        replica.log().mustErase(deleted.lastIndex()); // the deletions will not be replayed
        write(applied, lengths);
        bytesDurable = now.bytes();
      }
    }
  }

  private boolean isComplete() {
    return !replica.isCopying() && replica.isIntact();
  }

  /** Records that a catch-up to an index begins, which deletes the {@code obsolete} logs. */
  synchronized void beginCatchUp(long index, Collection<String> obsolete) throws IOException {
    replica.checkIsOpen();
    AppliedState.read(replica.directory()).catchingUp(index, obsolete).write(replica.directory());
    catchUpIndex = index;
  }

  /** Records that the store is fsynced up to this entry. The position never moves back. */
  synchronized void write(LogPosition applied, Map<String, Long> lengths) throws IOException {
    if (applied.compareTo(durable.orElse(LogPosition.NONE)) >= 0) {
      var state =
          new AppliedState(applied.term(), applied.index(), lengths, catchUpIndex, termStarts());
      Path directory = replica.directory();
      replica
          .store()
          .diskTimer()
          .run("writing the applied state in", directory, () -> state.write(directory));
      durable = Optional.of(applied);
    }
  }

  /** Waits for a write of the file that is in progress, and then for the store. */
  synchronized void awaitIdle() {
    applier.awaitStore();
  }
}
