package io.herald.persistence.lease;

import akka.Done;
import io.herald.persistence.leadership.Ownership;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** Acquires and releases ownership in a store that all nodes share. */
public interface Leases {
  /**
   * Acquires ownership. Completes when no other node can still be the owner, which may mean waiting
   * for a dead node's lease to expire. Retries instead of failing while the store is unavailable.
   *
   * @param key the resource to own, such as {@code partition|orders/0}; the same on all nodes
   * @return cancel the future to abandon the attempt and release anything already acquired
   */
  CompletionStage<Ownership> acquire(String key);

  /** Acquires ownership with an epoch higher than {@code above}. */
  default CompletionStage<Ownership> acquire(String key, long above) {
    return acquire(key);
  }

  /** Releases ownership so that the next owner need not wait. Nothing may be written afterward. */
  CompletionStage<Done> release(String key, Ownership ownership);

  /** Removes the entry of a topic or partition that has been deleted. */
  CompletionStage<Done> forget(String key);

  /** Lease metrics; empty if leases cannot be lost in this store. Thread-safe. */
  default Optional<LeaseMetrics> metrics() {
    return Optional.empty();
  }
}
