package io.herald.multijvm.faults.history;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * I8: each sequence number of a segment has only one writer, and leadership never reverts to an
 * earlier leader. Records leadership changes in the history. Not thread-safe.
 */
public final class Fencing {
  private static final String PARTITION = "partition|";

  private record Seen(long epoch, long lookedAt) {}

  private final History history;
  private final Map<String, String> writers = new HashMap<>();
  private final Map<String, Seen> leaderships = new HashMap<>();
  private final Set<String> changed = new HashSet<>();

  public Fencing(History history) {
    this.history = history;
  }

  /** Records a stored segment event. */
  public void stored(String persistenceId, long sequenceNr, String writer) {
    String before = writers.putIfAbsent(persistenceId + " " + sequenceNr, writer);
    if (before != null && !before.equals(writer)) {
      history.found(
          Invariant.I8_FENCED,
          "number " + sequenceNr + " of " + persistenceId + " is by " + before + " and " + writer);
    }
  }

  /**
   * Records the leader epoch of a topic or partition.
   *
   * @param key {@code partition|topic/index}, or {@code topic|topic}
   * @param lookedAt the query time, in epoch milliseconds
   */
  public void leaderEpoch(String key, long epoch, long lookedAt) {
    Seen before = leaderships.put(key, new Seen(epoch, lookedAt));
    if (before != null && before.epoch > epoch) {
      history.found(
          Invariant.I8_FENCED, "epoch of " + key + " fell from " + before.epoch + " to " + epoch);
    }
    if (before != null && before.epoch < epoch) {
      changed.add(key);
      if (key.startsWith(PARTITION)) {
        history.handedOver(
            key.substring(PARTITION.length(), key.lastIndexOf('/')), before.lookedAt);
      }
    }
  }

  /** Summarizes how much was checked. */
  @Override
  public String toString() {
    return writers.size()
        + " events of segments, "
        + leaderships.size()
        + " leaderships of which "
        + changed.size()
        + " have had another leader";
  }
}
