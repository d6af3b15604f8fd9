package io.herald.cluster.membership;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntFunction;

/**
 * What {@code herald cluster recover} has done, or would do in a dry run.
 *
 * @param groups the groups without a quorum; never empty
 * @param remainingNodes the number of nodes that can store replicas. A recovered group serves
 *     requests only once it has a second replica
 */
public record RecoveryReport(List<Group> groups, int remainingNodes) {
  /**
   * Adds the topics that {@code known} lists for each group, since a surviving replica may lack
   * some.
   */
  public RecoveryReport withTopics(IntFunction<List<String>> known) {
    List<Group> merged = new ArrayList<>();
    for (Group group : groups) {
      Set<String> topics = new TreeSet<>(group.topics());
      topics.addAll(known.apply(group.number()));
      merged.add(
          new Group(
              group.number(),
              group.hasMessages(),
              group.address(),
              group.source(),
              List.copyOf(topics),
              group.replicas()));
    }
    return new RecoveryReport(merged, remainingNodes);
  }

  /** The quality of a group's best surviving replica. */
  public enum Source {
    /** Only the newest changes may be missing. */
    COMPLETE,
    /** The replica is damaged or was still being copied, so older data may be missing too. */
    INCOMPLETE,
    /** No replica has survived, and the group restarts without its topics. */
    NONE
  }

  /**
   * One recovered group.
   *
   * @param hasMessages false for the metadata group
   * @param address the node on which the group restarts
   * @param topics the topics that have data in that node's replica, sorted
   * @param replicas the surviving replicas, best first
   */
  public record Group(
      int number,
      boolean hasMessages,
      String address,
      Source source,
      List<String> topics,
      List<Replica> replicas) {}

  /**
   * A replica that has survived the loss of its group's quorum. Recovery keeps the best replica and
   * overwrites the others.
   *
   * @param bytes the size of its data before sealed segments are compressed
   * @param lastTerm the term of its newest Raft log entry
   * @param lastIndex the index of that entry; −1 if its log is empty or damaged
   */
  public record Replica(String address, Source source, long bytes, long lastTerm, long lastIndex) {}
}
