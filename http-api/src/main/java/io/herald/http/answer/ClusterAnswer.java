package io.herald.http.answer;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;

/**
 * The cluster as a node sees it.
 *
 * @param self address of the node that answers; empty if it is on its own
 * @param leader address of the node that admits others; empty while there is none
 */
public record ClusterAnswer(
    String cluster, String self, String leader, List<MemberAnswer> members) {
  private static final int COPIES = 3;
  private static final int STALLED_SECONDS = 60;

  public ClusterAnswer {
    members = List.copyOf(members);
  }

  /**
   * Adds the nodes that hold replicas but have left the cluster for a planned stop, and omits lost
   * nodes that hold none, such as a removed node that was powered off.
   *
   * @param replicaNodes empty if the store is not replicated, or if they are unknown
   */
  public ClusterAnswer withAway(List<String> replicaNodes) {
    if (replicaNodes.isEmpty()) {
      return this;
    }
    Stream<MemberAnswer> relevant =
        members.stream()
            .filter(node -> !node.status().equals("lost") || replicaNodes.contains(node.address()));
    List<String> present = members.stream().map(MemberAnswer::address).toList();
    Stream<MemberAnswer> away =
        replicaNodes.stream().filter(node -> !present.contains(node)).map(MemberAnswer::away);
    return new ClusterAnswer(cluster, self, leader, Stream.concat(relevant, away).toList());
  }

  /**
   * How many complete copies every message has, at least; empty if the store does not keep copies
   * on several nodes. A node whose replicas are incomplete may be one of a message's three.
   */
  public OptionalInt completeCopies() {
    int complete = (int) members.stream().filter(MemberAnswer::allReplicasInSync).count();
    return members.stream().allMatch(member -> member.replicas().isEmpty())
        ? OptionalInt.empty()
        : OptionalInt.of(Math.max(0, Math.min(complete, COPIES - (members.size() - complete))));
  }

  /** A warning while some messages may have fewer copies than they should. */
  public Optional<String> copyWarning() {
    OptionalInt complete = completeCopies();
    return complete.isEmpty() || complete.getAsInt() >= COPIES
        ? Optional.empty()
        : Optional.of(
            "Some messages may have only %d of %d copies: do not stop another node."
                .formatted(complete.getAsInt(), COPIES));
  }

  /** A warning for each replica that has made no progress for a minute although it should. */
  public List<String> stallWarnings() {
    List<String> warnings = new ArrayList<>();
    for (MemberAnswer member : members) {
      for (ReplicaAnswer replica : member.replicas()) {
        if (member.reachable() && replica.stalledSeconds() >= STALLED_SECONDS) {
          warnings.add(
              "The replica of Raft group %d on node %s has made no progress for %d s (%s): see its log."
                  .formatted(
                      replica.group(),
                      member.displayName(),
                      replica.stalledSeconds(),
                      replica.leader().isEmpty()
                          ? "no leader"
                          : "lag: " + replica.lag() + " entries"));
        }
      }
    }
    return warnings;
  }
}
