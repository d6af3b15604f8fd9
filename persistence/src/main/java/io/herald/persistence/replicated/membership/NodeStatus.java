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
 * The status that a node reports. See {@link DiskIdentity} for {@code claims}, {@code recovering},
 * {@code contactedBy}, {@code copiedMillis} and {@code restored}.
 *
 * @param name the configured cluster name
 * @param zone the node's failure domain; empty if it has none
 * @param disk empty if the node's data directory is missing
 * @param cluster empty unless the node has data from a cluster or is registered in one
 * @param clusterId the ID of the cluster that the node has joined; empty if it has joined none
 * @param map the node's cluster map; omitted if the requesting node has an identical copy
 * @param claims the topics and partitions that each local replica may change
 * @param replicas the statuses of the node's running replicas
 * @param quarantined the groups whose replica on this node is damaged and has no vote
 * @param contactedBy cluster nodes that contacted this node before it joined, or under an old ID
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
    List<ReplicaStatus> replicas,
    Set<Integer> quarantined,
    Activity activity,
    Optional<Set<Endpoint>> contactedBy,
    long copiedMillis,
    Optional<DiskIdentity.Restored> restored) {

  /**
   * The part of a node's status that exists only while the node is running.
   *
   * @param leaders the leader of each Raft group, as far as the node knows
   * @param unstable the peers to which the node's connections keep breaking
   * @param archiveProof evidence of which archive the node can read; empty if it can read none
   * @param archiveId the ID of the archive that the node last read; 0 if it has read none
   * @param suspectTails the groups whose Raft log on this node may have lost its last entries. Such
   *     a replica votes only once all members have reported their logs
   * @param stopping whether the node is stopping, or has been asked to drain
   */
  public record Activity(
      Map<Integer, KnownLeader> leaders,
      NodeHealth health,
      Set<Endpoint> unstable,
      String archiveProof,
      int archiveId,
      Set<Integer> suspectTails,
      boolean stopping) {
    static final Activity NONE =
        new Activity(Map.of(), NodeHealth.INITIAL, Set.of(), "", 0, Set.of(), false);
  }

  /** Whether the node responds, but does not replicate. */
  public boolean isDown() {
    return activity.health().condition().isDown();
  }

  /**
   * Whether the node works and is not stopping. Release 1.1 reports a stop only as its condition.
   */
  public boolean stays() {
    return !activity.stopping() && activity.health().condition().canLead();
  }

  /** The node's health as a member of a group, which includes damage to that replica. */
  public NodeHealth healthIn(ClusterMap.Group group) {
    boolean isDamaged =
        quarantined.contains(group.number())
            || replicas.stream()
                .anyMatch(
                    replica -> replica.id().equals(group.id()) && !replica.content().complete());
    return isDamaged ? activity.health().damaged() : activity.health();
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
        replicas,
        quarantined,
        now,
        contactedBy,
        copiedMillis,
        restored);
  }

  public NodeStatus withoutMap() {
    return withoutMap(disk);
  }

  public NodeStatus withoutMap(Optional<DiskStatus> measured) {
    return with(measured, Optional.empty(), activity);
  }

  /** The addresses of all nodes that appear in this status, with duplicates. */
  public Stream<Endpoint> nodes() {
    return Stream.of(
            replicas.stream().flatMap(replica -> replica.members().stream()).map(RaftMember::node),
            map.stream().flatMap(ClusterMap::addresses),
            contactedBy.stream().flatMap(Set::stream))
        .flatMap(nodes -> nodes);
  }

  public static List<ReplicaStatus> replicas(Map<Endpoint, NodeStatus> answers, UUID group) {
    return answers.values().stream()
        .flatMap(answer -> answer.replicas().stream())
        .filter(replica -> replica.id().equals(group))
        .toList();
  }
}
