package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The status that a node reports.
 *
 * @param name the configured cluster name
 * @param zone its failure domain; empty if it has none
 * @param disk empty if its data directory is missing
 * @param cluster empty until the node has data from a cluster
 * @param parts the statuses of its replicas
 * @param quarantined the groups whose replica on this node is damaged and has no vote
 * @param leaders the leaders that its replicas know of, by group
 * @param contacts the number of nodes that it reaches on both ports
 * @param unstable the nodes to which its connections keep breaking
 * @param archiveProof shows which archive it can read; empty if it has none or cannot read it
 */
public record NodeStatus(
    String name,
    RaftMember self,
    String zone,
    int changeBytesMax,
    Optional<DiskStatus> disk,
    Optional<Cluster> cluster,
    List<GroupStatus> parts,
    Set<Integer> quarantined,
    Map<Integer, KnownLeader> leaders,
    int contacts,
    Set<Endpoint> unstable,
    String archiveProof) {
  /** Accepts the status of a node that does not report unstable links or its archive. */
  public NodeStatus {
    unstable = unstable == null ? Set.of() : unstable;
    archiveProof = archiveProof == null ? "" : archiveProof;
  }

  public NodeStatus with(
      Map<Integer, KnownLeader> known, int count, Set<Endpoint> breaking, String proof) {
    return new NodeStatus(
        name,
        self,
        zone,
        changeBytesMax,
        disk,
        cluster,
        parts,
        quarantined,
        known,
        count,
        breaking,
        proof);
  }

  /** The statuses of the replicas of one group. */
  public static List<GroupStatus> parts(Map<Endpoint, NodeStatus> answers, int number) {
    return answers.values().stream()
        .flatMap(answer -> answer.parts().stream())
        .filter(part -> part.number() == number)
        .toList();
  }
}
