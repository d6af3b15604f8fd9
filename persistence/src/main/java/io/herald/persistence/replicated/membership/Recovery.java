package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.RecoveryReport.Source;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.GroupStatus.Content;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The rules for {@code herald cluster recover}. Each group without a quorum is replaced by a new
 * one, whose only member has the best surviving replica. The lost disks are removed, because they
 * would otherwise continue the old groups.
 *
 * @param map the result, which takes effect as the nodes merge it
 */
public record Recovery(ClusterMap map, List<Restart> restarts) {
  /** Where a group restarts, and from what. */
  public record Restart(int group, RaftMember founder, Source source) {}

  private record Candidate(
      RaftMember member, Source source, int heldBy, Content content, int replicas) {
    /** An ancestor's replica is older than any of the group itself. */
    static final Comparator<Candidate> BEST_LAST =
        Comparator.comparing(Candidate::source, Comparator.reverseOrder())
            .thenComparingInt(Candidate::heldBy)
            .thenComparingInt(each -> each.content().copiedPercent())
            .thenComparing(Candidate::content, Content.BY_RECENCY)
            .thenComparingInt(each -> -each.replicas())
            .thenComparing(each -> each.member().node(), Placement.BY_NAME);
  }

  /**
   * Plans a recovery.
   *
   * @param survey of all nodes, which have the same map
   * @param responding the nodes that respond in any way, even with an empty disk
   * @param nowMillis in epoch milliseconds
   * @throws IllegalStateException with a message for the operator, if a recovery is unsafe or
   *     needless
   */
  public static Recovery of(
      Survey survey, Set<Endpoint> lost, Set<Endpoint> responding, long nowMillis) {
    Set<RaftMember> disks = new HashSet<>();
    survey.map().nodes().forEach(node -> disks.add(node.member()));
    survey.groups().forEach(group -> disks.addAll(survey.members(group)));
    check(survey, disks, lost, responding);
    ClusterMap next =
        survey.map().without(disks.stream().filter(disk -> lost.contains(disk.node())).toList());
    List<Restart> restarts = new ArrayList<>();
    for (int group : survey.groups().filter(each -> !survey.hasQuorum(each)).toArray()) {
      Candidate best =
          survey.statuses().values().stream()
              .map(node -> candidate(survey, node, group))
              .max(Candidate.BEST_LAST)
              .orElseThrow();
      restarts.add(new Restart(group, best.member(), best.source()));
      List<RaftMember> replaced =
          survey.members(group).stream().filter(member -> !isPresent(survey, member)).toList();
      next = next.recovered(group, best.member(), nowMillis).without(replaced);
    }
    if (restarts.isEmpty()) {
      throw new IllegalStateException(
          "every Raft group has a quorum, so there is nothing to recover. To rebuild the"
              + " replicas of a lost node now, use herald cluster remove");
    }
    return new Recovery(next, List.copyOf(restarts));
  }

  private static boolean isPresent(Survey survey, RaftMember member) {
    NodeStatus status = survey.statuses().get(member.node());
    return status != null && status.self().equals(member);
  }

  private static void check(
      Survey survey, Set<RaftMember> disks, Set<Endpoint> lost, Set<Endpoint> responding) {
    List<RaftMember> removed = survey.map().removed();
    Set<Endpoint> known =
        Stream.concat(disks.stream(), removed.stream())
            .map(RaftMember::node)
            .collect(Collectors.toSet());
    refuse(
        lost.stream().filter(node -> !known.contains(node)),
        "not a member: %s. herald cluster status lists the nodes");
    refuse(
        lost.stream().filter(responding::contains),
        "named as lost, but responding: %s. Leave such a node out of --lost, even if its disk is new, or stop it first");
    refuse(
        disks.stream()
            .filter(disk -> !removed.contains(disk))
            .map(RaftMember::node)
            .filter(node -> !lost.contains(node) && !responding.contains(node)),
        "no response from %s, which may have newer data. Restart each such node, or add it to --lost if it is lost permanently");
    refuse(
        survey.statuses().keySet().stream().filter(node -> !survey.isUp(node)),
        "replication has stopped on %s, which may have newer data. Restart each such node, or stop it and add it to --lost");
  }

  private static void refuse(Stream<Endpoint> culprits, String message) {
    List<Endpoint> nodes = culprits.distinct().sorted(Placement.BY_NAME).toList();
    if (!nodes.isEmpty()) {
      throw new IllegalStateException(message.replace("%s", Admission.names(nodes, " and ")));
    }
  }

  private static Candidate candidate(Survey survey, NodeStatus node, int group) {
    int heldBy = Claim.covering(node.claims(), survey.map().keys(), group).orElse(group);
    Content content =
        survey.parts(heldBy).stream()
            .filter(part -> part.self().equals(node.self()))
            .map(GroupStatus::content)
            .findFirst()
            .orElse(Content.UNKNOWN);
    Source source = Source.NONE;
    if (content.complete()
        && content.lastIndex() >= 0
        && survey.members(heldBy).contains(node.self())) {
      source = Source.COMPLETE;
    } else if (node.claims().containsKey(heldBy) || survey.members(group).contains(node.self())) {
      source = Source.INCOMPLETE;
    }
    return new Candidate(node.self(), source, heldBy, content, node.claims().size());
  }
}
