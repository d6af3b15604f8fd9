package io.herald.persistence.journal;

import akka.Done;
import io.herald.common.file.IoCallable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Replicates a store's changes to all of its replicas. */
public interface Replication {
  /**
   * Replicates a change to a majority of nodes, including this one. Fails immediately unless this
   * node leads the shard of the persistence ID.
   *
   * @param persistenceId the persistence ID to change; its changes are applied in call order
   * @param change for {@link EmbeddedStore#apply}
   * @return completes when the change is durable on a majority and applied locally. After a
   *     failure, the change may still be applied
   */
  CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change);

  /**
   * Like {@link #replicate}, but passes a write through {@link StoreChange#compress} on another
   * thread first. The write has its place in the order of changes when this method returns.
   */
  default CompletableFuture<Done> replicateCompressed(String persistenceId, ByteBuffer write) {
    return replicate(persistenceId, write);
  }

  /** The largest change to a persistence ID that all nodes currently accept, in bytes. */
  default int changeBytesMax(String persistenceId) {
    return Integer.MAX_VALUE;
  }

  /**
   * Lists the persistence IDs on all nodes. Blocks until the other nodes have responded.
   *
   * @param here lists the persistence IDs on this node
   */
  List<String> allIds(IoCallable<List<String>> here) throws IOException;
}
