package io.herald.persistence.replicated;

import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.status.PeerArchives;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * Exchanges the nodes' proofs that they can read the archive, through their statuses. Thread-safe;
 * never blocks.
 */
final class ArchiveExchange implements PeerArchives {
  /** What this node reports. */
  record Own(String proof, int id) {}

  private final Endpoint self;
  private final List<LocalReplica> groups;
  private final Leadership leadership;
  private final ArchiveProofs proofs = new ArchiveProofs();
  private volatile Own own = new Own("", 0);

  ArchiveExchange(Endpoint self, List<LocalReplica> groups, Leadership leadership) {
    this.self = self;
    this.groups = groups;
    this.leadership = leadership;
  }

  Own own() {
    return own;
  }

  void onStatus(NodeStatus other) {
    proofs.received(
        other.self().node(), other.activity().archiveProof(), NodeClock.monotonicNanos());
  }

  @Override
  public Map<Endpoint, String> exchange(String ownProof, int ownArchiveId) {
    own = new Own(ownProof, ownArchiveId);
    List<Endpoint> others =
        groups.stream()
            .flatMap(group -> group.nodes().stream())
            .distinct()
            .filter(node -> !node.equals(self))
            .toList();
    return proofs.of(others, NodeClock.monotonicNanos());
  }

  @Override
  public Collection<Endpoint> replicasOf(String persistenceId) {
    return groups.get(leadership.shardOf(TopicOrPartition.of(persistenceId))).nodes();
  }
}
