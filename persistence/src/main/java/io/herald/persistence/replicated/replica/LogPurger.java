package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.raft.RaftLog;
import java.io.IOException;
import java.util.Optional;
import java.util.OptionalLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Purges the entries of a Raft log that are durable in the store, when the log is large, has too
 * many entries, contains deleted messages or is unreadable. The node's sync thread calls it, and
 * its methods block.
 */
public final class LogPurger {
  private static final Logger LOG = LoggerFactory.getLogger(LogPurger.class);

  /** The minimum amount of the Raft log to retain, unless a lower limit is configured. */
  private static final long LOG_BYTES_MIN = 4 << 20;

  /** The Raft log's size limit is recalculated once in this many calls of {@code purgeIfLong}. */
  private static final int CHECKS_PER_RESIZE = 60;

  /**
   * The pause between measurements of the store's size, as a multiple of the time that one takes.
   */
  private static final int MEASUREMENT_REST_FACTOR = 500;

  private final RunningReplica replica;
  private final EntryApplier applier;
  private final Checkpoints checkpoints;
  private final ReplicaQueries queries;
  private final DeletedMessages deleted;
  private final RaftBudget budget;

  // The following fields are guarded by this object's lock, because a shutdown purges too.
  private long nextPurgeIndex = -1;
  private long bytesAtNextPurge; // bytes applied up to the index nextPurgeIndex
  private long bytesPurged;
  private int checks;
  private long settledIndex = -1; // durable at the last call of eraseDeleted
  private long purgedBefore = -1; // the start of the log at the last call of deleteLeftovers
  private long measureAtNanos = NodeClock.monotonicNanos();
  private long usefulLogBytes;

  LogPurger(
      RunningReplica replica,
      EntryApplier applier,
      Checkpoints checkpoints,
      ReplicaQueries queries,
      DeletedMessages deleted,
      RaftBudget budget) {
    this.replica = replica;
    this.applier = applier;
    this.checkpoints = checkpoints;
    this.queries = queries;
    this.deleted = deleted;
    this.budget = budget;
  }

  /**
   * Whether the Raft log may grow. It cannot be purged beyond the checkpoint, which waits while the
   * store is damaged or slow. Uncommitted entries do not count, because it may take another entry
   * to commit them. Thread-safe, and does not block.
   */
  boolean hasRoom() {
    long fullAt = durableIndex() + replica.log().share().entriesMax(0);
    // A repair begins only after the replay, which needs the leader's commit index.
    return replica.state().committed() < Math.max(fullAt, replica.lastIndexAtStart())
        && (replica.isIntact()
            || applier.bytes() - checkpoints.bytesDurable()
                < Math.max(LOG_BYTES_MIN, 2 * budget.keptLogBytes()));
  }

  private long durableIndex() {
    return checkpoints.durable().orElse(LogPosition.NONE).index();
  }

  /** Shortens a log that an earlier release or a larger heap has left, before Raft reads it. */
  void onOpen() throws IOException {
    RaftLog log = replica.log();
    OptionalLong end = endOfExcess(log.syncedIndex(), log.share().entriesMax(log.cachedBytes()));
    if (end.isPresent()) {
      log.deleteBefore(end.getAsLong() + 1);
    }
  }

  /**
   * Purges the entries that do not fit in the log's share of the heap, even if another replica
   * needs them after its catch-up. Makes a checkpoint early if the next one would be too late.
   */
  public synchronized void limitEntries() throws IOException {
    RaftLog log = replica.log();
    long last = log.nextIndex() - 1;
    if (last - log.firstIndex() < log.share().entriesMax(Long.MAX_VALUE)) {
      return; // they fit whatever their size
    }
    long entriesMax = log.share().entriesMax(log.cachedBytes());
    OptionalLong end = endOfExcess(last, entriesMax);
    if (end.isPresent() && purgeableIndex().isPresent()) {
      log.purge(end.getAsLong());
    }
    if (applier.position().index() - durableIndex() >= entriesMax / 2) {
      checkpoints.makeDurable();
    }
  }

  /** The end of the last segment that has an entry too many, and that recovery does not need. */
  private OptionalLong endOfExcess(long lastIndex, long entriesMax) throws IOException {
    long durable = durableIndex();
    return replica.log().segmentEnds(lastIndex - entriesMax).filter(end -> end < durable).max();
  }

  /** Purges entries that recovery no longer needs, if the log has grown large. */
  public synchronized void purgeIfLong() throws IOException {
    boolean mayMeasure = replica.store().scanDelayNanos() <= 0 || queries.isServingCatchUp();
    boolean isResizing = mayMeasure && checks++ % CHECKS_PER_RESIZE == 0;
    long kept = mayMeasure ? keptLogBytes(isResizing) : budget.keptLogBytes();
    long bytes = applier.bytes();
    boolean isLong =
        bytes - bytesAtNextPurge >= kept || (isResizing && bytes - bytesPurged >= 2 * kept);
    OptionalLong durable = purgeableIndex();
    if (isLong && durable.isPresent()) {
      long end = nextPurgeIndex;
      bytesPurged = bytesAtNextPurge;
      bytesAtNextPurge = checkpoints.bytesDurable();
      nextPurgeIndex = durable.getAsLong();
      replica.log().purge(end);
    }
  }

  /**
   * The last durable entry. Empty during and right after a catch-up, until replication has resumed.
   * Ratis would treat the copied state as committed, and search the log forever for entries that it
   * never received.
   */
  private OptionalLong purgeableIndex() {
    Optional<LogPosition> durable = checkpoints.durable();
    return durable.isEmpty()
            || replica.isClosed()
            || replica.isCopying()
            || checkpoints.awaitsReload()
        ? OptionalLong.empty()
        : OptionalLong.of(durable.get().index());
  }

  /**
   * Purges the entries that contain deleted messages. That takes up to three calls: the leader
   * makes all replicas close the file with those entries, and each replica then purges only entries
   * that were durable at its previous call, so that the followers have had time to receive them.
   */
  public synchronized void eraseDeleted() throws IOException {
    long last = deleted.lastIndex();
    OptionalLong durable = purgeableIndex();
    if (last < 0 || durable.isEmpty()) {
      return;
    }
    long before = Math.min(settledIndex + 1, durable.getAsLong()); // the log keeps one entry
    settledIndex = durable.getAsLong();
    // Raft itself starts a new file in each term.
    if (last > applier.rolledIndex()
        && checkpoints.termStarts().values().stream().allMatch(first -> first <= last)) {
      replica.group().rollLogs();
    }
    RaftLog log = replica.log();
    if (last >= log.firstIndex()) {
      OptionalLong end = log.segmentEnds(last).filter(index -> index < before).max();
      if (end.isPresent() && !isNeededAfterCatchUp(end.getAsLong())) {
        log.purge(end.getAsLong() + 1);
      }
    }
  }

  /**
   * Deletes the files of entries that had been purged by the previous call. Raft ignores an error
   * when it deletes them, and never tries again, but they may contain deleted messages.
   */
  public synchronized void deleteLeftovers() throws IOException {
    OptionalLong durable = purgeableIndex();
    if (durable.isPresent()) {
      long before = purgedBefore;
      long first = replica.log().firstIndex();
      purgedBefore = first < 0 ? durable.getAsLong() + 1 : first;
      replica.log().deleteBefore(before);
    }
  }

  /** Whether a follower that is catching up would have to start again if an entry were purged. */
  private boolean isNeededAfterCatchUp(long index) {
    return queries.isServingCatchUp()
        && replica.raft().followers().stream().anyMatch(each -> each.matchIndex() <= index);
  }

  /**
   * Purges the Raft log if this leader cannot read the entries that a follower needs. The store has
   * them too, so the follower then catches up from the store.
   */
  void purgeIfUnreadable(long unsentIndex) throws IOException {
    RaftLog log = replica.log();
    if (log.isReadable(unsentIndex)) {
      return;
    }
    checkpoints.makeDurable();
    long start = log.firstIndex();
    OptionalLong durable = purgeableIndex();
    if (durable.isPresent()) {
      log.purge(durable.getAsLong());
    }
    if (log.firstIndex() != start) {
      Incident.DISK_DAMAGE.report();
      LOG.warn(
          "The log of Raft group {} is damaged after entry {} on this node; deleted its old"
              + " segments. No data is lost, and followers catch up from the store",
          replica.group().number(),
          unsentIndex - 1);
    }
  }

  private long keptLogBytes(boolean isResizing) throws IOException {
    long begun = NodeClock.monotonicNanos();
    if (isResizing || begun - measureAtNanos >= 0) {
      replica.measureStore(replica.ids());
      measureAtNanos = begun + MEASUREMENT_REST_FACTOR * (NodeClock.monotonicNanos() - begun);
    }
    if (isResizing) { // a Raft log larger than the store costs more to send than a snapshot
      usefulLogBytes = Math.max(LOG_BYTES_MIN, replica.storeBytes());
    }
    long enough = Math.min(budget.keptLogBytes(), usefulLogBytes);
    if (!queries.isServingCatchUp()) {
      return enough;
    }
    // Retain more of the Raft log while another replica is catching up from this one. That
    // replica needs the entries written since its catch-up began, or it must catch up again.
    return Math.max(
        enough, Math.min(replica.storeBytes(), DiskSpace.of(replica.store()).freeBytes() / 4));
  }
}
