package io.herald.cluster.lease;

import akka.Done;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletionStage;

/**
 * The two tables that all nodes share: the sessions and the shard map. Every change is a
 * compare-and-set, and all nodes see the changes in the same order. If a stage fails, the change
 * may or may not have been applied.
 */
public interface LeaseTable {
  /** A renewal's result: whether it was applied, and the session's renewal count (−1 if ended). */
  record Renewal(boolean isApplied, long renewals) {
    boolean isEnded() {
      return renewals < 0;
    }
  }

  /** Adds a session with 0 renewals. */
  CompletionStage<Done> begin(String session, String node);

  /** Increments a session's renewal count if it equals {@code renewals}. */
  CompletionStage<Renewal> renew(String session, long renewals);

  /** All sessions with their renewal counts. */
  CompletionStage<Map<String, Long>> sessions();

  /** A session's renewal count; empty if the session has ended. */
  CompletionStage<OptionalLong> renewals(String session);

  /** Ends a session if its renewal count matches. Returns whether it has ended, now or earlier. */
  CompletionStage<Boolean> end(String session, long renewals);

  /** The shard map; empty until it has been created. */
  CompletionStage<Optional<ShardMap>> shards();

  /** Stores the first shard map, unless there already is one. */
  CompletionStage<Done> create(ShardMap first);

  /** Stores a shard map if the stored map has the preceding version. Returns whether it did so. */
  CompletionStage<Boolean> replace(ShardMap next);
}
