package io.herald.persistence.replicated;

import io.herald.cluster.membership.ClusterLayout.Replica;
import io.herald.cluster.membership.VoterLinks;
import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Makes this node unready while a cut link leaves one of its groups without a spare voter. A
 * rolling restart or a disruption budget would otherwise stop the node that both ends depend on.
 * One thread calls {@link #update}; any thread may read the result.
 */
final class LinkReadiness {
  /**
   * How long a ready node ignores a cut link. A node that has just crashed looks like the other end
   * of one, until the remaining nodes have noticed the crash too.
   */
  static final Duration GRACE = Duration.ofSeconds(10);

  private static final Optional<String> UNKNOWN =
      Optional.of("this node has not reached another node on both the Raft and cluster ports yet");

  private final String self;
  private long linkedNanos;
  private volatile Optional<String> reason = UNKNOWN;

  LinkReadiness(Endpoint self) {
    this.self = self.toString();
  }

  /** Why this node is not ready; empty if its links allow it to be. */
  Optional<String> reason() {
    return reason;
  }

  void update(List<VoterLinks> groups, long nowNanos) {
    Set<String> blockers = new TreeSet<>();
    Set<Boolean> isolation = new HashSet<>();
    for (VoterLinks group : groups) {
      for (Replica voter : group.voters()) {
        if (voter.address().equals(self)) {
          blockers.addAll(group.readinessBlockers(voter));
          isolation.add(group.isIsolated(voter));
        }
      }
    }
    if (blockers.isEmpty()) {
      linkedNanos = nowNanos;
      boolean isIsolated = isolation.equals(Set.of(true)); // in every group, and it has one
      reason = isIsolated && reason.equals(UNKNOWN) ? UNKNOWN : Optional.empty();
    } else if (reason.isPresent() || nowNanos - linkedNanos >= GRACE.toNanos()) {
      reason =
          Optional.of(
              "this node has no working link to %s. Do not stop another node"
                  .formatted(String.join(" or ", blockers)));
    }
  }
}
