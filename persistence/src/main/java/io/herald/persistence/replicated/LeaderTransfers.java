package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LocalReplica;
import io.herald.persistence.replicated.raft.RemoteReplica.Fitness;
import io.herald.persistence.replicated.raft.ReplicaGroup;
import io.herald.persistence.replicated.raft.transport.RaftConnections;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * Decides when this node transfers the leadership of a Raft group, and to which member. It does so
 * if it is unhealthy, if another member would be a better leader, or to spread the leaders evenly.
 * Thread-safe.
 */
record LeaderTransfers(
    Endpoint self, RaftLeadership leadership, Contacts contacts, RaftConnections connections) {
  /**
   * Transfers leadership if the local replica is slow or unfit. Runs in the background, because a
   * transfer takes seconds if the disk is stalled.
   */
  void resignIfUnfit(LocalReplica replica) {
    ReplicaGroup group = replica.group();
    Fitness fitness = group.fitness();
    boolean isStarting = fitness == Fitness.SLOW && !group.health().hasBadDisk();
    if (fitness != Fitness.FIT
        && group.hasLedFor(isStarting ? StartupProgress.BALANCING_NANOS_MAX : 0)) {
      String reason = group.handicap();
      // Only an unfit node may transfer to a slow member. Otherwise, two slow nodes
      // would pass the leadership back and forth.
      var unused = connections.async(() -> resign(replica, fitness == Fitness.UNFIT, reason));
    }
  }

  /** Transfers a group to its preferred leader. Returns false if the caller should retry later. */
  boolean balance(LocalReplica group, List<LocalReplica> all) throws IOException {
    RaftMember preferred = preferredLeader(group, all);
    return preferred.node().equals(self)
        || !contacts.isAsWellConnected(preferred.node())
        || (!group.group().isAddingMember() // do not interrupt a new member's catch-up
            && leadership.tryTransfer(
                group.number(), List.of(preferred), false, "that balances the leaders"))
        || !group.group().isResponsive(preferred);
  }

  /** Chooses a group's leader so that leaders are spread evenly. All nodes get the same result. */
  private static RaftMember preferredLeader(LocalReplica group, List<LocalReplica> all) {
    List<RaftMember> leaders = new ArrayList<>();
    for (int number = all.size() - 1; number >= group.number(); number--) {
      all.get(number).members().stream()
          .min(Comparator.comparingInt(member -> Collections.frequency(leaders, member)))
          .ifPresent(leaders::add);
    }
    return leaders.get(leaders.size() - 1);
  }

  private boolean resign(LocalReplica group, boolean acceptsSlow, String reason) {
    return leadership.tryTransfer(group.number(), group.others(), acceptsSlow, reason);
  }

  /**
   * Transfers a group's leadership to another member, if this node leads it. Does not block.
   *
   * @param better the candidates, best first
   * @param advantage the text that follows "because" in the log message
   */
  void yieldTo(LocalReplica group, List<Endpoint> better, String advantage) {
    if (group.leads()) {
      List<RaftMember> targets =
          better.stream().filter(group.nodes()::contains).map(group::member).toList();
      boolean isStarting = contacts.isStarting();
      String reason = isStarting ? "this node is still starting" : advantage;
      var unused =
          connections
              .async(() -> leadership.tryTransfer(group.number(), targets, false, reason))
              .thenAccept(
                  hasMoved -> {
                    if (hasMoved && !isStarting) {
                      leadership.damper().onShardLost();
                    }
                  });
    }
  }

  /** Transfers leadership if the local replica is damaged. Blocks during the transfer. */
  void resignIfDamaged(LocalReplica group) {
    if (group.leads() && group.machine().filter(own -> !own.isIntact()).isPresent()) {
      var unused = resign(group, true, "this node's replica is damaged");
    }
  }
}
