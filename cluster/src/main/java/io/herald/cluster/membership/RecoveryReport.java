package io.herald.cluster.membership;

import java.util.List;

/**
 * What {@code herald cluster recover} has done, or would do in a dry run. Addresses are cluster
 * addresses.
 *
 * @param groups the groups without a quorum; never empty
 * @param remainingNodes the number of nodes that can hold replicas. A recovered group serves
 *     requests only once it has a second replica
 */
public record RecoveryReport(List<Group> groups, int remainingNodes) {
  /** The quality of a group's best surviving replica. */
  public enum Source {
    /** Only the newest changes may be missing. */
    COMPLETE,
    /** It is damaged or was still being copied, so older data may be missing too. */
    INCOMPLETE,
    /** No replica has survived, and the group restarts without its topics. */
    NONE
  }

  /**
   * One recovered group.
   *
   * @param holdsMessages false for the metadata group
   * @param address the node on which the group restarts
   * @param topics those of which that node has data in this group, sorted
   */
  public record Group(
      int number, boolean holdsMessages, String address, Source source, List<String> topics) {}
}
