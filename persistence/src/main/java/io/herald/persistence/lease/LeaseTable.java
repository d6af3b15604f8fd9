package io.herald.persistence.lease;

import akka.Done;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletionStage;

/**
 * The two tables that all nodes share: sessions and owners. Every change is a compare-and-set, and
 * all nodes see the changes in the same order. If a stage fails, the change may or may not have
 * been applied.
 */
public interface LeaseTable {
  /**
   * The owner of a key.
   *
   * @param epoch increases with each new owner
   * @param session the owner's session; empty if the key has been released
   */
  record Owner(long epoch, String session) {
    boolean isReleased() {
      return session.isEmpty();
    }
  }

  /**
   * The result of a renewal.
   *
   * @param isApplied whether this request incremented the renewal count
   * @param renewals the current renewal count; −1 if the session has ended
   */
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

  /**
   * Like {@link #sessions}, but possibly stale, and available even while the table is not accepting
   * writes.
   */
  default CompletionStage<Map<String, Long>> recentSessions() {
    return sessions();
  }

  /** A session's renewal count; empty if the session has ended. */
  CompletionStage<OptionalLong> renewals(String session);

  /**
   * Ends a session if its renewal count equals {@code renewals}.
   *
   * @return whether the session has ended, now or earlier
   */
  CompletionStage<Boolean> end(String session, long renewals);

  /** The owner of a key; empty if it never had one or its row was removed. */
  CompletionStage<Optional<Owner>> owner(String key);

  /**
   * Changes the owner of a key.
   *
   * @param from the owner that {@link #owner} has just returned
   * @return whether the owner still matched and the change was applied
   */
  CompletionStage<Boolean> change(String key, Optional<Owner> from, Owner to);

  /** Removes the row of a key if {@code owner} is still its owner. */
  CompletionStage<Boolean> forget(String key, Owner owner);
}
