package io.herald.http.answer;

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
  private static final int COMPLETE = 100;

  public ClusterAnswer {
    members = List.copyOf(members);
  }

  /** Adds the nodes that hold replicas but have left the cluster for a planned stop. */
  public ClusterAnswer withAway(List<String> replicaNodes) {
    List<String> present = members.stream().map(MemberAnswer::address).toList();
    Stream<MemberAnswer> away =
        replicaNodes.stream().filter(node -> !present.contains(node)).map(MemberAnswer::away);
    return new ClusterAnswer(cluster, self, leader, Stream.concat(members.stream(), away).toList());
  }

  /**
   * How many complete copies every message has, at least; empty if the store does not keep copies
   * on several nodes. A node whose replicas are incomplete may be one of a message's three.
   */
  public OptionalInt completeCopies() {
    int complete =
        (int)
            members.stream()
                .filter(member -> member.reachable() && member.copyPercent() == COMPLETE)
                .count();
    return members.stream().allMatch(member -> member.copyPercent() < 0)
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
}
