package io.herald.persistence.replicated.status;

import io.herald.config.Endpoint;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * What the other nodes of a replicated store report about their archives, every few seconds.
 * Thread-safe and non-blocking.
 */
public interface PeerArchives {
  /** For unreplicated stores. */
  PeerArchives NONE = (proof, archiveId) -> Map.of();

  /**
   * Shares this node's proof of which archive it can read, and returns the other nodes' proofs. An
   * empty proof means that the node cannot read its archive.
   *
   * @param archiveId the ID of the archive that this node last read; 0 if it has read none
   * @return the latest proof of each other node that stores replicas. A node that has been down for
   *     a while is omitted, so that it does not block the remaining nodes
   */
  Map<Endpoint, String> exchange(String ownProof, int archiveId);

  /** The nodes that store a replica of a log, which may include this one. */
  default Collection<Endpoint> replicasOf(String persistenceId) {
    return List.of();
  }
}
