package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Decides when the leader of a Raft group transfers its leadership: <b>when another member has been
 * clearly better for five seconds.</b> A member is better if it reaches more nodes, or if it
 * reaches as many and would commit several times faster.
 *
 * <p>Raft alone keeps any leader whose heartbeats reach a majority, even if that leader has a slow
 * link or disk, or cannot reach a healthy node. The rule is relative, so leadership stays put when
 * all members are equally slow or a node is dead. Time is counted in one-second rounds, so a pause
 * of this process does not count. Not thread-safe.
 */
final class LeaderRanking {
  /**
   * Leadership moves once a member has been better than the leader for this many one-second rounds
   * in a row. This outlasts a periodic fsync of the store, and gives all nodes time to detect a
   * failure.
   */
  static final int ROUNDS_MIN = 6;

  /**
   * Multiplies {@code ROUNDS_MIN} while this node is still loading its topics, because a transfer
   * would force the next leader to load them again.
   */
  private static final int LOADING_FACTOR = 3;

  /**
   * Member A counts as faster than B only if B's commit time exceeds {@code SLOWER_FACTOR} times
   * A's plus {@code SLOWER_MILLIS}. The margin is large because a transfer restarts topics.
   */
  private static final int SLOWER_FACTOR = 3;

  private static final int SLOWER_MILLIS = 50;

  /**
   * How well a member would lead.
   *
   * @param contacts the number of nodes that it reliably reaches
   * @param commitMillis how long it would take to commit an entry; empty if that is unknown
   */
  record Standing(int contacts, OptionalLong commitMillis) {
    boolean isClearlyFasterThan(Standing other) {
      return commitMillis.isPresent()
          && other.commitMillis.isPresent()
          && SLOWER_FACTOR * commitMillis.getAsLong() + SLOWER_MILLIS
              < other.commitMillis.getAsLong();
    }

    boolean isClearlyBetterThan(Standing other) {
      return contacts == other.contacts ? isClearlyFasterThan(other) : contacts > other.contacts;
    }
  }

  private static final Comparator<Standing> BEST_FIRST =
      Comparator.comparingInt((Standing each) -> -each.contacts())
          .thenComparingLong(each -> each.commitMillis().orElse(Long.MAX_VALUE));

  /** For how many consecutive rounds each member has been clearly better than this node. */
  private Map<Endpoint, Integer> leads = Map.of();

  /** Runs one round of comparisons. Returns the members that should lead instead, best first. */
  List<Endpoint> onRound(Standing own, Map<Endpoint, Standing> others, boolean isLoading) {
    Map<Endpoint, Integer> next = new HashMap<>();
    others.forEach(
        (node, other) -> {
          if (other.isClearlyBetterThan(own)) {
            next.put(node, leads.getOrDefault(node, 0) + 1);
          }
        });
    leads = next;
    int roundsMin = isLoading ? LOADING_FACTOR * ROUNDS_MIN : ROUNDS_MIN;
    return next.keySet().stream()
        .filter(node -> next.get(node) >= roundsMin)
        .sorted(Comparator.comparing(others::get, BEST_FIRST))
        .toList();
  }
}
