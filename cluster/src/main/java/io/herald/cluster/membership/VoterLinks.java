package io.herald.cluster.membership;

import io.herald.cluster.membership.ClusterLayout.Replica;
import io.herald.cluster.membership.ClusterLayout.ReplicaState;
import java.util.List;
import java.util.function.Predicate;

/**
 * The links between the voters of a Raft group. This is the only rule for how many failures a group
 * tolerates; the status, the metrics, the console and {@code /ready} all use it.
 *
 * <p>A quorum is a majority in which <b>every two voters</b> reach each other. One voter that
 * reaches a majority is not enough: it cannot be elected if another one has a longer log.
 */
public record VoterLinks(List<Replica> voters) {

  /** The links between those of a group's replicas that count toward its quorum. */
  public static VoterLinks of(List<Replica> replicas) {
    return new VoterLinks(
        replicas.stream().filter(each -> each.state() != ReplicaState.ADDING).toList());
  }

  /**
   * How many more voters can fail, whichever they are, before the group loses its quorum; -1 if it
   * has none. A link counts only if both of its ends are online and confirm it.
   */
  public int failuresTolerated(Predicate<String> isInSync) {
    return failuresTolerated(
        voters.stream().filter(each -> each.online() && isInSync.test(each.address())).toList());
  }

  private int failuresTolerated(List<Replica> left) {
    return hasQuorum(left)
        ? 1 + left.stream().mapToInt(it -> failuresTolerated(without(left, it))).min().orElseThrow()
        : -1;
  }

  private boolean hasQuorum(List<Replica> left) {
    if (2 * left.size() <= voters.size()) {
      return false;
    }
    for (Replica one : left) {
      for (Replica other : left) {
        if (misses(one, other)) {
          return hasQuorum(without(left, one)) || hasQuorum(without(left, other));
        }
      }
    }
    return true;
  }

  private static List<Replica> without(List<Replica> all, Replica voter) {
    return all.stream().filter(each -> !each.equals(voter)).toList();
  }

  /** The voters whose link to this one is reported as down by either end. */
  public List<Replica> cutFrom(Replica voter) {
    return voters.stream().filter(other -> misses(voter, other) || misses(other, voter)).toList();
  }

  /** Whether a voter has no link that is reported to work, as when it is down or starting. */
  public boolean isIsolated(Replica voter) {
    List<Replica> cut = cutFrom(voter);
    return without(voters, voter).stream()
        .noneMatch(other -> (voter.online() || other.online()) && !cut.contains(other));
  }

  /**
   * The addresses of the running voters whose cut link makes this voter unready. That happens only
   * if the group tolerates no failure, and to only one end of a link, so that clients always have a
   * ready node. It is the isolated end, or else the one with the higher address.
   */
  public List<String> readinessBlockers(Replica voter) {
    return cutFrom(voter).stream()
        .filter(other -> !isIsolated(other))
        .map(Replica::address)
        .filter(other -> isIsolated(voter) || voter.address().compareTo(other) > 0)
        .filter(other -> failuresTolerated(any -> true) <= 0)
        .toList();
  }

  private static boolean misses(Replica from, Replica to) {
    return from.unreachable().contains(to.address());
  }
}
