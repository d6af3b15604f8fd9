package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Decides whether the leader of a Raft group transfers its leadership, and to which member. Every
 * transfer goes through {@link #decide}, which is a pure function. The target is always the best
 * member for which one of these rules holds:
 *
 * <ol>
 *   <li>A leader with a bad disk or a damaged replica, or one that is stopping, yields at once to a
 *       member in a better condition.
 *   <li>Any leader yields to a member that has been clearly better for five seconds.
 *   <li>A leader whose replica is moving to another node yields to a member that stays.
 *   <li>A balancer's proposal is accepted if no member is in a better condition than its target.
 * </ol>
 *
 * <p>Raft alone keeps any leader whose heartbeats reach a majority. These rules only compare the
 * members, so nothing moves when all of them are equally slow.
 */
final class LeaderPolicy {
  /**
   * A member must be better in this many consecutive one-second rounds. That gives all nodes time
   * to detect a failure.
   */
  static final int ROUNDS_MIN = 6;

  /** Replaces {@link #ROUNDS_MIN} while the leader loads topics, which a transfer would repeat. */
  static final int ROUNDS_WHILE_LOADING = 3 * ROUNDS_MIN;

  private static final Comparator<Standing> BEST_FIRST =
      Comparator.comparing((Standing each) -> !each.condition().isFit())
          .thenComparing(each -> !each.isAssigned())
          .thenComparing(Standing::condition)
          .thenComparingInt(each -> -each.contacts())
          .thenComparingLong(each -> each.quorumMillis().orElse(Long.MAX_VALUE));

  private LeaderPolicy() {}

  /**
   * How well a member would lead a group.
   *
   * @param quorumMillis its round-trip time to a majority of the group; empty if that is unknown
   * @param isAssigned whether the controller has assigned the group to its node
   */
  record Standing(NodeHealth health, OptionalLong quorumMillis, boolean isAssigned) {
    Condition condition() {
      return health.condition();
    }

    int contacts() {
      return health.contacts().size();
    }

    /** Whether this member would commit much sooner, even with its disk at its slowest. */
    boolean isMuchFasterThan(Standing other) {
      return quorumMillis.isPresent()
          && other.quorumMillis.isPresent()
          && NodeHealth.isMuchLonger(
              other.quorumMillis.getAsLong(),
              quorumMillis.getAsLong() + health.disk().peakMillis());
    }

    /** Why this member is clearly a better leader than another one; empty if it is not. */
    Optional<Reason> advantageOver(Standing other) {
      if (!condition().isFit()) {
        return Optional.empty();
      } else if (!other.condition().isFit()) {
        return Optional.of(Reason.CONDITION);
      } else if (contacts() != other.contacts()) {
        return Optional.of(Reason.CONTACTS).filter(any -> contacts() > other.contacts());
      }
      return Optional.of(Reason.LATENCY).filter(any -> isMuchFasterThan(other));
    }
  }

  /**
   * A Raft group as its leader sees it.
   *
   * @param size the number of members, including those that do not respond
   * @param now the standings of the leader and of the members that respond
   * @param rounds the standings in the latest one-second rounds, newest first
   * @param isLoading whether the leader is still loading its topics
   * @param isMoving whether all assigned nodes have joined the group, and the leader is not one
   */
  record Group(
      Endpoint leader,
      int size,
      Map<Endpoint, Standing> now,
      List<Map<Endpoint, Standing>> rounds,
      boolean isLoading,
      boolean isMoving) {
    private Standing own() {
      return now.get(leader);
    }
  }

  enum Reason {
    /** The leader is unfit; its {@link NodeHealth#detail} tells why. */
    CONDITION,
    CONTACTS,
    LATENCY,
    REPLICA_MOVE,
    BALANCE
  }

  /**
   * A leadership transfer.
   *
   * @param isForced whether the leader must step down if the transfer fails. That is the case if
   *     its disk is sick, and the other members can elect a leader without it
   */
  record Transfer(Endpoint to, Reason reason, boolean isForced) {}

  /**
   * Returns the transfer to make now, if any.
   *
   * @param lagging the members that lack committed entries, and so cannot take over
   * @param proposed a balancer's target. If it is present, no other transfer is considered
   */
  static Optional<Transfer> decide(
      Group group, Set<Endpoint> lagging, Optional<Endpoint> proposed) {
    Map<Endpoint, Standing> now = group.now();
    List<Endpoint> candidates =
        now.keySet().stream()
            .filter(node -> !node.equals(group.leader()) && !lagging.contains(node))
            .filter(node -> now.get(node).condition().canLead())
            .sorted(
                Comparator.comparing((Endpoint node) -> now.get(node), BEST_FIRST)
                    .thenComparing(Endpoint::toString))
            .toList();
    if (proposed.isPresent()) {
      return first(
          candidates,
          node -> node.equals(proposed.get()) && suitsBalancing(group, now.get(node)),
          Reason.BALANCE);
    }
    return replaceUnfit(group, candidates)
        .or(() -> replaceOutranked(group, candidates))
        .or(
            () ->
                first(
                    candidates,
                    node -> group.isMoving() && !group.isLoading() && now.get(node).isAssigned(),
                    Reason.REPLICA_MOVE));
  }

  private static Optional<Transfer> first(
      List<Endpoint> candidates, Predicate<Endpoint> test, Reason reason) {
    return candidates.stream().filter(test).findFirst().map(to -> new Transfer(to, reason, false));
  }

  private static Optional<Transfer> replaceUnfit(Group group, List<Endpoint> candidates) {
    Condition own = group.own().condition();
    if (own.canLead() && !own.hasBadDisk()) {
      return Optional.empty();
    }
    long electors =
        group.now().values().stream().filter(each -> relieves(each, group.own())).count();
    boolean isForced = own.hasSickDisk() && 2 * electors > group.size();
    return candidates.stream()
        .filter(node -> relieves(group.now().get(node), group.own()))
        .findFirst()
        .map(to -> new Transfer(to, Reason.CONDITION, isForced));
  }

  /**
   * Whether a member would do better than an unfit leader. An unfit member qualifies only if the
   * leader cannot lead at all. Two unfit nodes would otherwise pass the group back and forth.
   */
  private static boolean relieves(Standing member, Standing leader) {
    Condition own = leader.condition();
    boolean isWaiting = own == Condition.DISK_SLOW || own == Condition.DISK_STALLED;
    return (own.canLead() ? member.condition().isFit() : member.condition().canLead())
        && (!isWaiting || leader.health().disk().isMuchLongerThan(member.health().disk()));
  }

  private static Optional<Transfer> replaceOutranked(Group group, List<Endpoint> candidates) {
    int needed = group.isLoading() ? ROUNDS_WHILE_LOADING : ROUNDS_MIN;
    for (Endpoint node : candidates) {
      Optional<Reason> reason = advantage(group.now(), node, group.leader());
      long rounds =
          group.rounds().stream()
              .takeWhile(round -> advantage(round, node, group.leader()).isPresent())
              .count();
      if (reason.isPresent() && rounds >= needed && !group.own().condition().hasBadDisk()) {
        return Optional.of(new Transfer(node, reason.get(), false));
      }
    }
    return Optional.empty();
  }

  private static Optional<Reason> advantage(
      Map<Endpoint, Standing> round, Endpoint member, Endpoint leader) {
    return Optional.ofNullable(round.get(member))
        .flatMap(standing -> standing.advantageOver(round.get(leader)));
  }

  private static boolean suitsBalancing(Group group, Standing target) {
    Condition condition = target.condition();
    return target.isAssigned()
        && condition.compareTo(Condition.COOLING_DOWN) <= 0
        && group.now().values().stream()
            .allMatch(each -> each.condition().compareTo(condition) >= 0)
        && group.own().advantageOver(target).isEmpty();
  }
}
