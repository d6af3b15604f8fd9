package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The status that a node reports.
 *
 * @param name the configured cluster name
 * @param zone its failure domain; empty if it has none
 * @param disk empty if its data directory is missing
 * @param cluster empty unless the node has data from a cluster or is registered in it
 * @param clusterId the cluster that it has joined, even without data; otherwise empty
 * @param map its cluster map; omitted if the requesting node has an identical copy
 * @param claims see {@link DiskIdentity}, which also describes {@code recovering}
 * @param parts the statuses of its running replicas
 * @param quarantined the groups whose replica on this node is damaged and has no vote
 * @param contactedBy see {@link DiskIdentity}, which also describes {@code copiedMillis}
 */
public record NodeStatus(
    String name,
    RaftMember self,
    String zone,
    int changeBytesMax,
    Optional<DiskStatus> disk,
    Optional<Cluster> cluster,
    String clusterId,
    Optional<ClusterMap> map,
    Map<Integer, Claim> claims,
    Set<Integer> recovering,
    List<GroupStatus> parts,
    Set<Integer> quarantined,
    Activity activity,
    Optional<Set<Endpoint>> contactedBy,
    long copiedMillis) {

  /**
   * The part of a node's status that exists only while the node is running.
   *
   * @param leaders the leaders that its replicas know of, by group
   * @param contacts the number of nodes that it reaches on both the Raft port and the cluster port
   * @param unstable the nodes to which its connections keep breaking
   * @param archiveProof shows which archive it can read; empty if it has none or cannot read it
   * @param stopped whether it has stopped replicating until its next restart
   * @param archiveId the ID of the archive that it last read; 0 if it has read none
   */
  public record Activity(
      Map<Integer, KnownLeader> leaders,
      int contacts,
      Set<Endpoint> unstable,
      String archiveProof,
      boolean stopped,
      int archiveId) {
    static final Activity NONE = new Activity(Map.of(), 0, Set.of(), "", false, 0);
  }

  public NodeStatus with(Activity now) {
    return with(disk, map, now);
  }

  private NodeStatus with(Optional<DiskStatus> measured, Optional<ClusterMap> known, Activity now) {
    return new NodeStatus(
        name,
        self,
        zone,
        changeBytesMax,
        measured,
        cluster,
        clusterId,
        known,
        claims,
        recovering,
        parts,
        quarantined,
        now,
        contactedBy,
        copiedMillis);
  }

  public NodeStatus withoutMap() {
    return withoutMap(disk);
  }

  /** This status without its map, and with another measurement of the disk. */
  public NodeStatus withoutMap(Optional<DiskStatus> measured) {
    return with(measured, Optional.empty(), activity);
  }

  /** The nodes that this status mentions, with duplicates. */
  public Stream<Endpoint> nodes() {
    return Stream.of(
            parts.stream().flatMap(part -> part.members().stream()).map(RaftMember::node),
            map.stream().flatMap(ClusterMap::addresses),
            contactedBy.stream().flatMap(Set::stream))
        .flatMap(nodes -> nodes);
  }

  /** The statuses of the replicas of one group. */
  public static List<GroupStatus> parts(Map<Endpoint, NodeStatus> answers, UUID group) {
    return answers.values().stream()
        .flatMap(answer -> answer.parts().stream())
        .filter(part -> part.id().equals(group))
        .toList();
  }
}
