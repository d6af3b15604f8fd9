package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.StatusExchange.GroupStatus;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** How complete this node's replicas are. One thread measures that; all may ask. */
final class CopyProgress {
  private static final Logger LOG = LoggerFactory.getLogger(CopyProgress.class);
  private static final int COMPLETE = 100;
  private static final int LOGGED_STEP = 10;

  private final Endpoint self;
  private final List<Membership> groups;
  private final Map<Integer, Integer> inSyncPercent = new ConcurrentHashMap<>(); // by group
  private final Map<Integer, Long> committed = new HashMap<>(); // indexes, at the last check
  private int loggedPercent;

  CopyProgress(Endpoint self, List<Membership> groups) {
    this.self = self;
    this.groups = groups;
  }

  /** Logs each tenth that a new node has copied. */
  void log() {
    int copied = percent();
    boolean isCopying = groups.stream().anyMatch(group -> !group.isMember() && !isSpare(group));
    if (isCopying && copied >= loggedPercent + LOGGED_STEP) {
      loggedPercent = copied;
      LOG.info("Copying from the other nodes: {} % complete", copied);
    }
  }

  /** That of the replica which is least complete. */
  int percent() {
    return groups.stream()
        .filter(group -> group.number() == 0 || !isSpare(group))
        .mapToInt(
            group ->
                group.isMember()
                    ? inSyncPercent.getOrDefault(group.number(), 0)
                    : group.machine().map(ReplicaMachine::copiedPercent).orElse(0))
        .min()
        .orElse(0);
  }

  /** Whether a group has enough replicas without this node, which may be making another one. */
  private boolean isSpare(Membership group) {
    List<Endpoint> nodes = group.nodes();
    return group.isElsewhere() || (nodes.size() >= Placement.COPIES && !nodes.contains(self));
  }

  /**
   * Measures how far this member lags behind the leader: 100 % if it has applied what was committed
   * at the last check. Without a leader, the lag is unknown.
   */
  void compareWithLeader(Membership group, Map<Endpoint, NodeStatus> answers) throws IOException {
    int number = group.number();
    long applied = group.division().getInfo().getLastAppliedIndex();
    Optional<Long> leading =
        group.leads()
            ? Optional.of(applied)
            : Admission.leader(StatusExchange.parts(answers, number)).map(GroupStatus::committed);
    if (leading.isEmpty()) {
      if (!group.hasLeader()) {
        inSyncPercent.computeIfPresent(number, (same, last) -> Math.min(last, COMPLETE - 1));
      }
      return;
    }
    long now = leading.get();
    boolean isIntact = group.machine().filter(ReplicaMachine::isIntact).isPresent();
    Long before = committed.put(number, now);
    inSyncPercent.put(
        number, isIntact ? percent(applied, before == null ? now : before, now) : COMPLETE - 1);
  }

  /** A node that lacks only entries committed since the last check counts as in sync. */
  static int percent(long applied, long committedBefore, long committed) {
    return applied >= committedBefore
        ? COMPLETE
        : (int) ((COMPLETE - 1) * applied / Math.max(1, committed));
  }
}
