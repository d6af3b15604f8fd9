package io.herald.persistence.replicated.replica;

import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.NotRunningException;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.raft.RaftState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * What the parts of a {@link ReplicaStateMachine} share during one run of a replica: the group's
 * logs in the store, its Raft log, and whether it is copying or has closed. Thread-safe.
 */
public final class RunningReplica {
  private final EmbeddedStore store;
  private final ReplicaGroup group;
  private final GroupKeys isMine;
  private final Path directory;
  private volatile RaftGroup raft; // null until Raft has opened the replica's files
  private volatile Optional<Throwable> diskError = Optional.empty();
  private volatile long lastIndexAtStart = -1;
  private volatile long storeBytes;
  private volatile boolean isCopying;
  private volatile boolean isClosed;

  RunningReplica(EmbeddedStore store, ReplicaGroup group, Path directory) {
    this.store = store;
    this.group = group;
    this.isMine = group.keys();
    this.directory = directory;
    this.storeBytes = store.scanDelayNanos() > 0 ? ReplicaStatus.Content.UNMEASURED : 0;
  }

  EmbeddedStore store() {
    return store;
  }

  ReplicaGroup group() {
    return group;
  }

  /** The directory of the replica's Raft files. */
  Path directory() {
    return directory;
  }

  void onOpen(RaftGroup opened) {
    lastIndexAtStart = opened.log().syncedIndex();
    raft = opened;
  }

  /** The last entry that may have been applied before this replica started. */
  long lastIndexAtStart() {
    return lastIndexAtStart;
  }

  /** Empty until Raft has opened the replica's files, which may fail. */
  Optional<RaftGroup> opened() {
    return Optional.ofNullable(raft);
  }

  RaftGroup raft() {
    return opened()
        .orElseThrow(
            () -> new IllegalStateException("Raft has not started group " + group.number()));
  }

  RaftState state() {
    return opened().map(RaftGroup::state).orElse(RaftState.LOADING);
  }

  /** Whether Raft has read the replica's log. Does not block. */
  public boolean isLoaded() {
    return state().phase() != RaftState.Phase.LOADING;
  }

  RaftLog log() {
    return raft().log();
  }

  /** The first disk error after which this replica must restart from its files, if any. */
  Optional<Throwable> diskError() {
    return diskError;
  }

  void onDiskError(Throwable error) {
    if (diskError.isEmpty() && !isClosed) {
      diskError = Optional.of(error);
    }
  }

  /** The size of the group's data on disk, as last measured. */
  long storeBytes() {
    return storeBytes;
  }

  void measureStore(Collection<String> ids) throws IOException {
    storeBytes = StoreCopy.diskBytes(store, ids);
  }

  List<String> ids() throws IOException {
    return store.ids().stream().filter(isMine).toList();
  }

  /** The logs of a group that a store has, or should have. */
  public static Set<String> allIds(EmbeddedStore store, Predicate<String> isMine)
      throws IOException {
    Set<String> all = new HashSet<>(store.ids());
    all.addAll(store.idsWithSnapshots()); // a crash may leave a snapshot without its log
    all.addAll(store.damaged().keySet());
    all.addAll(store.highestSequenceNrs().keySet());
    all.removeIf(isMine.negate());
    return all;
  }

  /** The highest sequence number of each log, used to detect a truncated log after a crash. */
  Map<String, Long> lengths() {
    Map<String, Long> byId = store.highestSequenceNrs();
    byId.keySet().removeIf(isMine.negate());
    return byId;
  }

  /** Whether all of the group's logs on this node are complete and undamaged. */
  public boolean isIntact() {
    return damaged().isEmpty();
  }

  public void reportDamage() {
    damaged().keySet().forEach(store::reportDamage);
  }

  Map<String, Long> damaged() {
    Map<String, Long> damaged = store.damaged();
    damaged.keySet().removeIf(isMine.negate());
    return damaged;
  }

  /** Whether a snapshot is being fetched, during which this replica cannot accept entries. */
  public boolean isCopying() {
    return isCopying;
  }

  void onCatchUpStarted() {
    isCopying = true;
  }

  void onCatchUpEnded() {
    isCopying = false;
  }

  boolean isClosed() {
    return isClosed;
  }

  void close() {
    isClosed = true;
  }

  void checkIsOpen() throws IOException {
    if (isClosed) {
      throw new NotRunningException("Raft group " + group.number() + " has stopped on this node");
    }
  }

  /**
   * Verifies that a completed read has missed no data. Fails if the replica is closed or catching
   * up, or has split. {@code groups} is the number of Raft groups that the reader knows of.
   */
  public void checkHasAll(int groups) throws IOException {
    checkIsOpen(); // a node that has left the group deletes its logs
    isMine.checkHasKeysOf(groups);
    if (isCopying) {
      throw new IOException("Raft group " + group.number() + " is catching up on this node");
    }
  }
}
