package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.RecoveryReport.Source;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.ReplicaStatus.Content;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The rules for {@code herald cluster recover}. Each Raft group without a quorum is replaced by a
 * new group, whose only member is the node with the best surviving replica. The lost nodes' disks
 * are removed from the cluster map, so that they cannot revive the old groups if they return.
 *
 * @param map the new cluster map, which takes effect on each node when that node merges it
 */
public record Recovery(ClusterMap map, List<Restart> restarts) {
  /** The node on which a recovered group restarts, and the surviving replicas, best first. */
  public record Restart(
      int group, RaftMember founder, Source source, List<RecoveryReport.Replica> survivors) {}

  private record Candidate(
      RaftMember member, Source source, long bytes, int storedIn, Content content, int replicas) {
    /**
     * Orders the surviving replicas from worst to best. Complete replicas are compared by their
     * Raft logs. An incomplete replica may lack data that its Raft log lists, so incomplete
     * replicas are compared by stored bytes. A replica that has missed a split of its group ranks
     * below one that has applied the split.
     */
    static final Comparator<Candidate> BEST_LAST =
        Comparator.comparing(Candidate::source, Comparator.reverseOrder())
            .thenComparingLong(each -> each.source() == Source.COMPLETE ? 0 : each.bytes())
            .thenComparingInt(Candidate::storedIn)
            .thenComparing(Candidate::content, Content.BY_RECENCY)
            .thenComparingInt(each -> -each.replicas())
            .thenComparing(each -> each.member().node(), Placement.BY_NAME);

    RecoveryReport.Replica describe() {
      return new RecoveryReport.Replica(
          member.node().toString(), source, bytes, content.lastTerm(), content.lastIndex());
    }
  }

  /**
   * Plans a recovery.
   *
   * @param survey the statuses of all nodes, which must have the same cluster map
   * @param responding the nodes that respond in any way, even with an empty disk
   * @param stored the bytes that each node of the survey stores, by group
   * @param nowMillis in epoch milliseconds
   * @throws IllegalStateException with a message for the operator, if a recovery is unsafe or
   *     unnecessary
   */
  public static Recovery of(
      Survey survey,
      Set<Endpoint> lost,
      Set<Endpoint> responding,
      Map<Endpoint, long[]> stored,
      long nowMillis) {
    Set<RaftMember> disks = new HashSet<>();
    survey.map().nodes().forEach(node -> disks.add(node.member()));
    survey.groups().forEach(group -> disks.addAll(survey.presumedMembers(group)));
    check(survey, disks, lost, responding);
    ClusterMap next =
        survey.map().without(disks.stream().filter(disk -> lost.contains(disk.node())).toList());
    List<Restart> restarts = new ArrayList<>();
    for (int group : survey.groups().filter(each -> !survey.hasQuorum(each)).toArray()) {
      List<Candidate> ranked =
          survey.statuses().values().stream()
              .map(node -> candidate(survey, node, group, stored.get(node.self().node())[group]))
              .sorted(Candidate.BEST_LAST.reversed())
              .toList();
      Candidate best = ranked.get(0);
      restarts.add(
          new Restart(
              group,
              best.member(),
              best.source(),
              ranked.stream()
                  .filter(each -> each.source() != Source.NONE)
                  .map(Candidate::describe)
                  .toList()));
      List<RaftMember> replaced =
          survey.presumedMembers(group).stream()
              .filter(member -> !survey.responds(member))
              .toList();
      next = next.recovered(group, best.member(), nowMillis).without(replaced);
    }
    if (restarts.isEmpty()) {
      throw new IllegalStateException(
          "every Raft group has a quorum, so there is nothing to recover. To rebuild the"
              + " replicas of a lost node now, use herald cluster remove");
    }
    return new Recovery(next, List.copyOf(restarts));
  }

  private static void check(
      Survey survey, Set<RaftMember> disks, Set<Endpoint> lost, Set<Endpoint> responding) {
    List<RaftMember> removed = survey.map().removed();
    Set<Endpoint> known =
        Stream.concat(disks.stream(), removed.stream())
            .map(RaftMember::node)
            .collect(Collectors.toSet());
    reject(
        lost.stream().filter(node -> !known.contains(node)),
        "not a member: %s. herald cluster status lists the nodes");
    reject(
        lost.stream().filter(responding::contains),
        "listed in --lost, but still responding: %s."
            + " Leave such a node out of --lost, even if its disk is new, or stop it first");
    reject(
        disks.stream()
            .filter(disk -> !removed.contains(disk))
            .map(RaftMember::node)
            .filter(node -> !lost.contains(node) && !responding.contains(node)),
        "no response from %s, which may have newer data. Restart each such node, or add it to --lost if it is lost permanently");
    reject(
        survey.statuses().keySet().stream().filter(node -> !survey.isUp(node)),
        "replication has stopped on %s, which may have newer data. Restart each such node, or stop it and add it to --lost");
  }

  private static void reject(Stream<Endpoint> culprits, String message) {
    List<Endpoint> nodes = culprits.distinct().sorted(Placement.BY_NAME).toList();
    if (!nodes.isEmpty()) {
      throw new IllegalStateException(message.replace("%s", Admission.names(nodes, " and ")));
    }
  }

  private static Candidate candidate(Survey survey, NodeStatus node, int group, long bytes) {
    int storedIn = Claim.covering(node.claims(), survey.map().keys(), group).orElse(group);
    Content content =
        survey.replicas(storedIn).stream()
            .filter(replica -> replica.self().equals(node.self()))
            .map(ReplicaStatus::content)
            .findFirst()
            .orElse(Content.UNKNOWN);
    Source source = Source.NONE;
    if (content.complete()
        && content.lastIndex() >= 0
        && survey.members(storedIn).orElse(List.of()).contains(node.self())) {
      source = Source.COMPLETE;
    } else if (bytes > 0) {
      source = Source.INCOMPLETE;
    }
    return new Candidate(node.self(), source, bytes, storedIn, content, node.claims().size());
  }
}
