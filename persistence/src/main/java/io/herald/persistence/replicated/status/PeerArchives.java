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
   * Publishes this node's proof that it can read its archive; an empty string means that it cannot.
   *
   * @param archiveId the ID of the archive that this node last read; 0 if it has read none
   * @return the latest proofs of the other nodes that store replicas. A node that has been down for
   *     a while is left out, so that it does not block the others
   */
  Map<Endpoint, String> exchange(String ownProof, int archiveId);

  /** The nodes that store a replica of a log, which may include this one. */
  default Collection<Endpoint> replicasOf(String persistenceId) {
    return List.of();
  }
}
