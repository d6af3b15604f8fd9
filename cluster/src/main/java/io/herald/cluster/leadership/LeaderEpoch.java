package io.herald.cluster.leadership;

import akka.Done;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** This node's leadership of a shard in one epoch, which may end at any time. */
public interface LeaderEpoch {
  /** Higher than the epochs of the shard's earlier leaders; 0 if its leader can never change. */
  long epoch();

  /**
   * When an operator last recovered the shard after it lost a majority of its replicas, in Unix
   * milliseconds; 0 if never. Such a recovery can lose the newest writes.
   */
  default long recoveredMillis() {
    return 0;
  }

  /**
   * Whether the store itself rejects the writes of a former leader. If not, events are stamped with
   * the epoch so that readers can skip late ones.
   */
  default boolean isFencedByStore() {
    return epoch() == 0;
  }

  /**
   * Whether this node may act as the leader right now. Thread-safe and cheap, because it is checked
   * between each write and its OK. After a missed lease renewal, this can become true again, but
   * only if no other node has been the leader in the meantime. If the store {@linkplain
   * #isFencedByStore fences} writes, it can be true for a moment after another node was elected.
   */
  boolean isValid();

  /**
   * Completes when none of this node's earlier writes to the shard is still in progress, so that a
   * restarted topic or partition reads all of them. Never fails, but may never complete if the
   * leadership ends.
   */
  default CompletionStage<Done> awaitWrites() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }
}
