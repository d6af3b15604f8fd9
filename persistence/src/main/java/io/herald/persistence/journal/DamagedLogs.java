package io.herald.persistence.journal;

import io.herald.cluster.runtime.Incident;
import io.herald.common.format.LaterFormatException;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.util.Collection;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the persistence IDs whose local replica is damaged or has missed a change. They cannot be
 * read until they have been copied from another node, because a reader would not notice the missing
 * events. A store without {@link Replication} has no other replica, so it records nothing here and
 * uses the intact part of a damaged log.
 */
final class DamagedLogs {
  private static final Logger LOG = LoggerFactory.getLogger(DamagedLogs.class);

  private final boolean isReplicated;
  private final Map<String, Long> highest = new ConcurrentHashMap<>();
  private final Map<String, String> unreported =
      new ConcurrentHashMap<>(); // descriptions of the damage
  private final Set<String> accepted = ConcurrentHashMap.newKeySet();

  /** The logs that are known to lack data. The other damaged logs have only had an I/O error. */
  private final Set<String> incomplete = ConcurrentHashMap.newKeySet();

  /** The logs whose purge has failed, so that their local length means nothing. */
  private final Set<String> obsolete = ConcurrentHashMap.newKeySet();

  /** The logs from a backup that have not been opened yet. No Raft log has their events. */
  private final Set<String> restored = ConcurrentHashMap.newKeySet();

  /**
   * The logs with a file of a later release. They miss changes, so they count as damaged, but they
   * are neither replaced nor accepted.
   */
  private final Map<String, LaterFormatException> later = new ConcurrentHashMap<>();

  DamagedLogs(boolean isReplicated) {
    this.isReplicated = isReplicated;
  }

  /**
   * Records damage for a later {@link #report}.
   *
   * @param sequenceNr the highest sequence number known to exist on other nodes; 0 if unknown
   */
  void add(String persistenceId, long sequenceNr, String what) {
    add(persistenceId, sequenceNr, what, true);
  }

  /** Records an I/O error. */
  void add(String persistenceId, long sequenceNr, Throwable cause) {
    if (isReplicated) {
      LaterFormatException.in(cause).ifPresent(found -> later.put(persistenceId, found));
    }
    if (!(cause instanceof ClosedChannelException)) { // that only means the store is closing
      add(persistenceId, sequenceNr, FileErrors.describe(cause), false);
    }
  }

  private void add(String persistenceId, long sequenceNr, String what, boolean lacksData) {
    if (!isReplicated || accepted.contains(persistenceId)) {
      return;
    }
    if (lacksData) {
      incomplete.add(persistenceId);
    }
    if (!contains(persistenceId)) {
      unreported.putIfAbsent(persistenceId, what);
    }
    highest.merge(persistenceId, sequenceNr, Math::max);
  }

  void report(String persistenceId) {
    String what = unreported.remove(persistenceId);
    if (what != null && isLater(persistenceId)) {
      LOG.error("This node cannot use its replica of {}: {}", persistenceId, what);
    } else if (what != null) {
      Incident.DISK_DAMAGE.report();
      LOG.error(
          "This node's replica of {} is damaged: {}; copying it from another node",
          persistenceId,
          what);
    }
  }

  boolean isReplicated() {
    return isReplicated;
  }

  boolean contains(String persistenceId) {
    return highest.containsKey(persistenceId);
  }

  void onPurgeFailed(String persistenceId) {
    if (isReplicated) {
      obsolete.add(persistenceId);
    }
  }

  boolean isObsolete(String persistenceId) {
    return obsolete.contains(persistenceId);
  }

  boolean hasOnlyFailed(String persistenceId) {
    return contains(persistenceId) && !incomplete.contains(persistenceId);
  }

  void onRestored(Collection<String> persistenceIds) {
    restored.addAll(persistenceIds);
  }

  void onOpened(String persistenceId) {
    restored.remove(persistenceId);
  }

  /** Whether the Raft log or another replica restores what recovery cuts off a log. */
  boolean isReplayed(String persistenceId) {
    return isReplicated && !restored.contains(persistenceId);
  }

  boolean isLater(String persistenceId) {
    return later.containsKey(persistenceId);
  }

  /** Fails if a log is known to have a file of a later release. */
  void checkFormat(String persistenceId) throws IOException {
    LaterFormatException found = later.get(persistenceId);
    if (found != null) {
      throw new IOException(found.getMessage(), found);
    }
  }

  /** Fails if a log must not be read. */
  void check(String persistenceId) throws IOException {
    checkFormat(persistenceId);
    if (contains(persistenceId)) {
      throw new IOException(
          "this node's replica of " + persistenceId + " is damaged; copying it from another node");
    }
  }

  void remove(String persistenceId) {
    unreported.remove(persistenceId);
    later.remove(persistenceId);
    highest.remove(persistenceId);
    incomplete.remove(persistenceId);
    obsolete.remove(persistenceId);
    accepted.remove(persistenceId);
  }

  /** Allows reading a damaged log, because no node has a better replica. */
  void accept(String persistenceId) {
    accepted.add(persistenceId);
    highest.remove(persistenceId);
    incomplete.remove(persistenceId);
    obsolete.remove(persistenceId);
  }

  boolean isAccepted(String persistenceId) {
    return accepted.contains(persistenceId);
  }

  /** Reverses {@link #accept}, because another node now has a better replica of the log. */
  void reject(String persistenceId) {
    accepted.remove(persistenceId);
  }

  /** The damaged logs, each with the highest sequence number that other nodes are known to have. */
  Map<String, Long> all() {
    return Map.copyOf(highest);
  }
}
