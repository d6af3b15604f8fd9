package io.herald.persistence.journal;

import akka.Done;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Makes the changes of a store on all nodes that have a copy of it. */
public interface Replication {
  /**
   * Makes a change on most nodes, this one included.
   *
   * @param persistenceId the persistence id to change; its changes are made in the order of the
   *     calls
   * @param change for {@link EmbeddedStore#apply}
   * @return completes when the change is durable on most nodes and made on this one. If it fails,
   *     the change may still be made
   */
  CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change);

  /** The largest change of a persistence id that all nodes accept now, in bytes. */
  default int changeBytesMax(String persistenceId) {
    return Integer.MAX_VALUE;
  }

  /**
   * All persistence ids of the store, of which this node may have only some. Waits for other nodes.
   *
   * @param here the persistence ids on this node
   */
  List<String> allIds(List<String> here) throws IOException;
}
