package io.herald.persistence.replicated.disk;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.raft.DamagedException;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.replica.LocalReplica;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restarts a replica from its files after a write to them has failed, or after Raft has closed it.
 * The replica first discards everything after its last successful fsync, because a retried fsync
 * may succeed without writing anything. Its files are then checked as at startup. One thread calls
 * {@link #maintain}; {@link #failure} is thread-safe.
 */
public final class ReplicaRestarter {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaRestarter.class);
  private static final Backoff BACKOFF = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(10));

  /** The backoff starts over once a replica has run for this long. */
  private static final Duration STABLE_AFTER = Duration.ofMinutes(1);

  private final RaftLogFiles raftFiles;
  private final Map<LocalReplica, Restarts> restarts = new ConcurrentHashMap<>();
  private final LogLimit diskErrorLog = new LogLimit(Duration.ofMinutes(1));
  private final LogLimit otherErrorLog = new LogLimit(Duration.ofMinutes(1));

  private static final class Restarts {
    volatile Optional<String> error = Optional.empty(); // set if the last failure was a disk error
    long syncedIndex;
    int attempts;
    long nextNanos = NodeClock.monotonicNanos();
  }

  public ReplicaRestarter(RaftLogFiles raftFiles) {
    this.raftFiles = raftFiles;
  }

  /** The disk error that keeps a replica stopped; empty if there is none. */
  public Optional<String> failure() {
    return restarts.entrySet().stream()
        .filter(replica -> replica.getKey().isSuspended())
        .flatMap(replica -> replica.getValue().error.stream())
        .findAny();
  }

  /** Stops a replica that has failed, and restarts it when that is due. Blocks on the disk. */
  public void maintain(LocalReplica replica) throws IOException {
    if (!replica.isSuspended() && !replica.hasFailed()) {
      return;
    }
    Restarts state = restarts.computeIfAbsent(replica, first -> new Restarts());
    if (!replica.isSuspended()) {
      suspend(replica, state);
    } else if (NodeClock.monotonicNanos() - state.nextNanos >= 0) {
      state.nextNanos = NodeClock.monotonicNanos() + BACKOFF.delay(state.attempts++).toNanos();
      try {
        restart(replica, state);
      } catch (IOException | RuntimeException e) {
        onError(replica, state, e);
      }
    }
  }

  private void suspend(LocalReplica replica, Restarts state) throws IOException {
    if (NodeClock.monotonicNanos() - state.nextNanos > STABLE_AFTER.toNanos()) {
      state.attempts = 0;
    }
    state.error = Optional.empty();
    replica
        .writeFailure()
        .ifPresentOrElse(
            error -> onError(replica, state, error),
            () ->
                LOG.info(
                    "Raft has closed this node's replica of group {}; restarting it from its files",
                    replica.number()));
    state.syncedIndex = replica.suspend();
  }

  private void restart(LocalReplica replica, Restarts state) throws IOException {
    Path files = replica.files();
    // If all reads fail, this fails first, so that the replica is not taken for damaged.
    var unusedIdentity = DiskIdentity.read(files.getParent());
    try {
      raftFiles.prepareRestart(files, state.syncedIndex);
      var unused = StartupDiskCheck.checkFiles(raftFiles, files, entry -> {});
    } catch (DamagedException damaged) {
      StartupDiskCheck.quarantine(replica.number(), files, damaged.getMessage());
      replica.onQuarantined();
      return;
    }
    replica.resume();
    LOG.debug("Restarted this node's replica of Raft group {}", replica.number());
  }

  private void onError(LocalReplica replica, Restarts state, Throwable error) {
    Failure failure = Failure.of(error);
    state.error = failure.diskError();
    LOG.debug("This node's replica of Raft group {} has failed", replica.number(), error);
    if (failure.isDiskError() && diskErrorLog.allows(NodeClock.monotonicNanos())) {
      LOG.warn(
          "This node's replica of Raft group {} has stopped after a disk error ({}). It restarts"
              + " from its files as soon as the disk works. If this continues, free up space or"
              + " replace the disk",
          replica.number(),
          failure.text());
    } else if (!failure.isDiskError() && otherErrorLog.allows(NodeClock.monotonicNanos())) {
      LOG.warn(
          "This node's replica of Raft group {} has stopped ({}); restarting it from its files."
              + " If this continues, restart the node and keep its data directory",
          replica.number(),
          failure.text());
    }
  }
}
