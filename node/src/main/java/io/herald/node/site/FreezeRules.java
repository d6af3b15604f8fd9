package io.herald.node.site;

import static java.util.Comparator.comparing;
import static java.util.function.Predicate.not;

import io.herald.broker.request.DiscardPolicy;
import io.herald.cluster.membership.SiteState;
import io.herald.cluster.membership.SiteState.Phase;
import io.herald.cluster.membership.SiteState.Report;
import io.herald.config.Endpoint;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Decides how a freeze proceeds, from what one node knows at one moment.
 *
 * <p>A freeze needs the confirmation of every node, not only of a majority. A node that does not
 * know of the freeze could be elected later, and would accept publishes.
 *
 * @param members the nodes that are neither leaving nor replaced; empty before this node has joined
 * @param others the latest reports of the other reachable nodes
 * @param namesNodes whether an explanation says which node it concerns
 */
public record FreezeRules(
    Endpoint self,
    Local own,
    Set<Endpoint> members,
    Map<Endpoint, Report> others,
    boolean namesNodes) {

  /** This node's report, and the state on its disk, which is all that survives a restart. */
  record Local(SiteState state, SiteState saved, long confirmed, Optional<String> pending) {
    static Local startingFrom(SiteState saved) {
      return new Local(saved, saved, 0, Optional.empty());
    }

    Report report() {
      return new Report(state, confirmed, pending);
    }

    Optional<SiteState> toStore() {
      return Optional.of(state).filter(not(saved::equals));
    }

    /** Whether the state has yet to be stored or confirmed. */
    boolean hasWork() {
      return toStore().isPresent() || confirmed < state.step();
    }

    Local with(SiteState next) {
      return new Local(next, saved, confirmed, pending);
    }

    Local stored(SiteState written) {
      return new Local(state, written, confirmed, pending);
    }

    /** Confirms the stored step, unless something keeps this node from completing it. */
    Local checked(Optional<String> obstacle) {
      return new Local(state, saved, obstacle.isEmpty() ? saved.step() : confirmed, obstacle);
    }
  }

  /** A request was rejected, or is not complete yet. This is no crash, so it has no stack trace. */
  public static final class Rejection extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** Users see these names as error codes. */
    public enum Reason {
      NOT_AVAILABLE,
      NOT_STORED,
      OUTCOME_UNKNOWN,
      CONFIRMATION_REQUIRED,
      PROMOTION_OVERRULED,
      FREEZE_PENDING,
      UNFREEZE_PENDING
    }

    private final Reason reason;

    Rejection(Reason reason, String message) {
      super(message, null, false, false);
      this.reason = reason;
    }

    public Reason reason() {
      return reason;
    }
  }

  /**
   * Merges the reports, and enters the next phase if all nodes have confirmed this one. A node that
   * has confirmed a later unfreeze cannot complete this freeze, because its report also ends it.
   */
  Local next() {
    SiteState merged =
        others.values().stream().map(Report::state).reduce(own.state, SiteState::merge);
    return own.with(freezePending(merged).isEmpty() ? merged.advanced() : merged);
  }

  /** A node that is cut off may have an outdated state, and its change could take effect late. */
  Optional<Rejection> freezeRejection() {
    return minorityReason().map(reason -> new Rejection(Rejection.Reason.NOT_AVAILABLE, reason));
  }

  /**
   * A superseded site must stop, so this needs no majority. A minority may still lead a Raft group.
   */
  Optional<Rejection> supersessionRejection(long promotion) {
    return own.state.hasOverruled(promotion)
        ? Optional.of(
            new Rejection(
                Rejection.Reason.PROMOTION_OVERRULED,
                "an operator has unfrozen the site since that promotion"))
        : Optional.empty();
  }

  /**
   * Whether a node without a stored state has learned it. A completed freeze is on every majority.
   */
  boolean hasHeardMajority() {
    return minorityReason().isEmpty();
  }

  Optional<Rejection> unfreezeRejection(boolean isConfirmed) {
    Optional<Rejection> rejection = freezeRejection();
    if (rejection.isPresent() || isConfirmed || !own.state.hasStandbyTakenOver()) {
      return rejection;
    }
    return Optional.of(
        new Rejection(
            Rejection.Reason.CONFIRMATION_REQUIRED,
            "a standby has been promoted, so both sites would accept publishes and deliver the same messages"
                + DiscardPolicy.UNCONFIRMED));
  }

  /** Empty without a majority, because the other nodes may have ended the freeze. */
  OptionalLong completedFreeze() {
    return own.state.phase() == Phase.FROZEN && minorityReason().isEmpty()
        ? OptionalLong.of(own.state.step())
        : OptionalLong.empty();
  }

  /** What the unfreeze that led to this step waits for. It does not wait for unreachable nodes. */
  Optional<String> unfreezePending(long step) {
    return minorityReason().or(() -> unconfirmed(reports().keySet(), step));
  }

  /**
   * What it takes for the site to count as superseded. A member that does not know would accept an
   * unfreeze without a confirmation, even if the site was already frozen.
   */
  Optional<String> supersessionPending(long supersededStep) {
    return awaited(members, report -> report.state().supersededStep() < supersededStep);
  }

  /** What the freeze waits for; empty once it is complete. */
  Optional<String> freezePending() {
    return freezePending(own.state);
  }

  private Optional<String> freezePending(SiteState state) {
    if (state.phase() == Phase.OPEN) {
      return Optional.of("the site has been unfrozen");
    } else if (state.phase() == Phase.FROZEN) {
      return Optional.empty();
    } else if (members.isEmpty()) {
      return minorityReason();
    }
    Set<Endpoint> nodes = new HashSet<>(members);
    nodes.addAll(reports().keySet()); // a node that is being removed may still lead a group
    return unconfirmed(nodes, state.step());
  }

  private Optional<String> minorityReason() {
    if (members.isEmpty()) {
      return Optional.of("the cluster is starting");
    }
    return 2 * members.stream().filter(reports()::containsKey).count() > members.size()
        ? Optional.empty()
        : Optional.of("this node reaches no majority of the nodes; see herald cluster status");
  }

  private Optional<String> unconfirmed(Set<Endpoint> nodes, long step) {
    return awaited(nodes, report -> report.confirmed() < step);
  }

  /** Explains one of the nodes that are behind, and prefers a silent one. */
  private Optional<String> awaited(Set<Endpoint> nodes, Predicate<Report> isBehind) {
    Map<Endpoint, Report> reports = reports();
    Optional<Endpoint> silent = nodes.stream().filter(not(reports::containsKey)).findFirst();
    if (silent.isPresent()) {
      return Optional.of(
          "node %s is unreachable or runs an older version; start, upgrade or remove it"
              .formatted(silent.get()));
    }
    return nodes.stream()
        .filter(node -> isBehind.test(reports.get(node)))
        .min(comparing((Endpoint node) -> reports.get(node).pending().isEmpty()))
        .map(node -> explanation(node, reports.get(node)));
  }

  private String explanation(Endpoint node, Report report) {
    String reason = report.pending().orElse("its confirmation is pending");
    return namesNodes ? "on node " + node + " " + reason : reason;
  }

  private Map<Endpoint, Report> reports() {
    Map<Endpoint, Report> all = new HashMap<>(others);
    all.put(self, own.report());
    return all;
  }
}
