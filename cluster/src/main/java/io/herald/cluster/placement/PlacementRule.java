package io.herald.cluster.placement;

import io.herald.common.retry.Backoff;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.function.IntToDoubleFunction;
import java.util.function.Predicate;

/**
 * Decides which shards move to balance the load.
 *
 * <p>A shard can move only to its candidate nodes, so relieving node A may take a chain of moves:
 * one of A's shards goes to B, and one of B's goes to C. Most chains have one move. The gain of a
 * chain is A's load before the chain, minus the highest load of any of its nodes afterward. A move
 * briefly interrupts partitions, so it must be worthwhile:
 *
 * <ul>
 *   <li>The loads of the first and last node differ by more than the threshold, and by more than
 *       one idle partition.
 *   <li>The gain is at least a quarter of each moved shard's load. A shard that is larger than all
 *       others combined therefore stays, and the others move.
 *   <li>The gain is significant, or the last node has fewer shards, so that a new node gets its
 *       share.
 *   <li>No shard is in its cooldown, which prevents oscillation if a move changes the loads.
 * </ul>
 *
 * <p>Regardless of these conditions, a node without shards gets one if another has several. No
 * chain leaves a node without shards, and each lowers the highest load among its nodes, so the
 * placement converges under constant load.
 */
public final class PlacementRule {
  private static final double GAIN_PER_LOAD_MIN = 0.25;

  /** The backoff before a failed move is retried. Each second stands for one balancing round. */
  private static final Backoff RETRY = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(64));

  private record Destination(int shard, String node) {}

  private record Cooldown(String node, long lastRound) {}

  private record Failure(String from, int retries, long retryRound) {}

  private final Limits limits;
  private final Map<Integer, Cooldown> cooldowns = new HashMap<>(); // by shard
  private final Map<Destination, Failure> failures = new HashMap<>();
  private List<List<Move>> planned = List.of(); // the moves of the previous round
  private long round;

  public PlacementRule(Limits limits) {
    this.limits = limits;
  }

  /**
   * Calculates the moves for one round. If a move from the previous round has not happened, it
   * counts as failed, and other moves are tried before it is retried.
   *
   * @param nodes the available nodes with their shards
   * @param loads by shard, in messages per second; above 0
   * @param candidates by shard, the nodes that may lead it
   * @return chains of moves; each move should start only after the previous one has succeeded
   */
  public List<List<Move>> round(
      Map<String, ? extends Collection<Integer>> nodes,
      IntToDoubleFunction loads,
      IntFunction<? extends Collection<String>> candidates) {
    round++;
    Map<Integer, String> leaders = new HashMap<>();
    nodes.forEach((node, shards) -> shards.forEach(shard -> leaders.put(shard, node)));
    updateFailures(leaders, candidates);
    Plan plan = new Plan(nodes, loads, candidates);
    List<List<Move>> chains = new ArrayList<>();
    while (plan.moved.size() < limits.movesMax()) {
      Optional<Chain> next = plan.relieve().or(plan::fill);
      if (next.isEmpty()) {
        break;
      }
      chains.add(plan.apply(next.get()));
    }
    planned = List.copyOf(chains);
    return planned;
  }

  private void updateFailures(
      Map<Integer, String> leaders, IntFunction<? extends Collection<String>> candidates) {
    for (List<Move> chain : planned) {
      chain.stream()
          .filter(move -> !move.to().equals(leaders.get(move.shard())))
          .findFirst()
          .ifPresent(this::onFailed);
    }
    failures
        .entrySet()
        .removeIf(
            each -> {
              int shard = each.getKey().shard();
              return leaders.containsKey(shard)
                  && !(leaders.get(shard).equals(each.getValue().from())
                      && candidates.apply(shard).contains(each.getKey().node()));
            });
  }

  private void onFailed(Move move) {
    var destination = new Destination(move.shard(), move.to());
    Failure before = failures.get(destination);
    int retries = before == null ? 0 : before.retries() + 1;
    long retryRound = round + RETRY.exactDelay(retries).toSeconds();
    failures.put(destination, new Failure(move.from(), retries, retryRound));
  }

  /** The simulated placement of shards, which is updated as the moves of one round are chosen. */
  private final class Plan {
    private final Map<String, NodeShare> shares = new TreeMap<>();
    private final IntToDoubleFunction loads;
    private final IntFunction<? extends Collection<String>> candidates;
    private final Set<Integer> moved = new HashSet<>();
    private final double differenceMin;
    private final double significantGain; // average shard load * threshold / 2

    Plan(
        Map<String, ? extends Collection<Integer>> nodes,
        IntToDoubleFunction loads,
        IntFunction<? extends Collection<String>> candidates) {
      this.loads = loads;
      this.candidates = candidates;
      nodes.forEach((node, shards) -> shares.put(node, new NodeShare(node, shards, loads)));
      double tolerated =
          limits.threshold() * shares.values().stream().mapToDouble(share -> share.load).sum();
      int shards = nodes.values().stream().mapToInt(Collection::size).sum();
      differenceMin = Math.max(limits.idleLoad(), tolerated / Math.max(1, nodes.size()));
      significantGain = Math.max(limits.idleLoad(), tolerated / Math.max(1, shards)) / 2;
    }

    /** Finds the best worthwhile chain of moves, trying the most loaded nodes first. */
    Optional<Chain> relieve() {
      double least = shares.values().stream().mapToDouble(share -> share.load).min().orElse(0);
      return search(
          first -> first.load - least > differenceMin,
          step -> !isResting(step) && step.gainMax() >= GAIN_PER_LOAD_MIN * step.heaviest(),
          this::isWorthwhile,
          Comparator.comparingDouble(Chain::gain).thenComparingInt(this::separation));
    }

    /** Finds a chain of moves that gives a shard to an empty node, preferring small loads. */
    Optional<Chain> fill() {
      boolean isAnyEmpty = shares.values().stream().anyMatch(share -> share.shards.isEmpty());
      return search(
          first -> isAnyEmpty,
          step -> step.before() == null || step.from().shards.size() == 1,
          chain -> chain.to().shards.isEmpty(),
          Comparator.comparingDouble(chain -> -chain.last().heaviest()));
    }

    private Optional<Chain> search(
        Predicate<NodeShare> mayStart,
        Predicate<Step> mayTake,
        Predicate<Chain> mayEnd,
        Comparator<Chain> quality) {
      return shares.values().stream()
          .filter(share -> share.shards.size() > 1 && mayStart.test(share))
          .sorted(NodeShare.BY_LOAD.reversed())
          .flatMap(first -> shortestChains(first, mayTake, mayEnd).stream().max(quality).stream())
          .findFirst();
    }

    /**
     * Finds the shortest acceptable chains of moves from a node, by breadth-first search. If
     * several shards can move to the same node, the search continues only with the least loaded
     * shard.
     */
    private List<Chain> shortestChains(
        NodeShare first, Predicate<Step> mayTake, Predicate<Chain> mayEnd) {
      Set<NodeShare> visited = new HashSet<>(Set.of(first));
      List<Chain> found = new ArrayList<>();
      List<Step> steps = steps(null, first);
      while (!steps.isEmpty()) {
        Map<NodeShare, Step> reached = new LinkedHashMap<>();
        for (Step step : steps) {
          List<NodeShare> targets = mayTake.test(step) ? targets(step.shard(), visited) : List.of();
          if (!targets.isEmpty()) {
            found.add(new Chain(first, step, Collections.min(targets, NodeShare.BY_LOAD)));
          }
          targets.forEach(
              to ->
                  reached.merge(to, step, (one, other) -> other.load() < one.load() ? other : one));
        }
        found.removeIf(mayEnd.negate());
        visited.addAll(reached.keySet());
        if (!found.isEmpty() || visited.size() == shares.size()) {
          break;
        }
        steps =
            reached.keySet().stream()
                .flatMap(to -> steps(new Chain(first, reached.get(to), to), to).stream())
                .toList();
      }
      return found;
    }

    private List<Step> steps(Chain before, NodeShare from) {
      return from.shards.stream()
          .filter(shard -> !moved.contains(shard))
          .map(shard -> new Step(before, from, shard, loads.applyAsDouble(shard)))
          .toList();
    }

    private List<NodeShare> targets(int shard, Set<NodeShare> visited) {
      List<NodeShare> targets = new ArrayList<>();
      for (String node : candidates.apply(shard)) {
        NodeShare share = shares.get(node);
        if (share != null && !visited.contains(share) && !hasJustFailed(shard, node)) {
          targets.add(share);
        }
      }
      return targets;
    }

    private boolean hasJustFailed(int shard, String to) {
      Failure failure = failures.get(new Destination(shard, to));
      return failure != null && round < failure.retryRound();
    }

    /** Whether the shard is in its cooldown after a move. A failover ends the cooldown. */
    private boolean isResting(Step step) {
      Cooldown cooldown = cooldowns.get(step.shard());
      return cooldown != null
          && round <= cooldown.lastRound()
          && cooldown.node().equals(step.from().node);
    }

    private boolean isWorthwhile(Chain chain) {
      boolean hasFewer = chain.first().shards.size() - chain.to().shards.size() > 1;
      return chain.first().load - chain.to().load > differenceMin
          && chain.gain() >= GAIN_PER_LOAD_MIN * chain.last().heaviest()
          && chain.gain() >= (hasFewer ? limits.idleLoad() / 2 : significantGain);
    }

    private int separation(Chain chain) {
      Step last = chain.last();
      return distance(chain.to(), last.shard()) - distance(last.from(), last.shard());
    }

    /**
     * Applies a chain of moves to this plan. Returns the moves last to first, so that each node
     * gives up a shard before it receives one, and none is overloaded if the chain is interrupted.
     */
    List<Move> apply(Chain chain) {
      List<Move> moves = new ArrayList<>();
      for (Chain rest = chain; rest != null; rest = rest.last().before()) {
        Step step = rest.last();
        step.from().moveShard(step.shard(), step.load(), rest.to());
        moved.add(step.shard());
        cooldowns.put(step.shard(), new Cooldown(rest.to().node, round + limits.restRounds()));
        moves.add(new Move(step.shard(), step.load(), step.from().node, rest.to().node));
      }
      return List.copyOf(moves);
    }
  }

  /** One move of a shard off {@code from}. {@code before} has the earlier moves, or is null. */
  private record Step(Chain before, NodeShare from, int shard, double load) {
    double heaviest() {
      return before == null ? load : Math.max(load, before.last().heaviest());
    }

    /** How much the moves so far lower the highest node load, ignoring where this shard goes. */
    double gainMax() {
      return before == null ? load : Math.min(before.last().gainMax(), before.headroom() + load);
    }
  }

  private record Chain(NodeShare first, Step last, NodeShare to) {
    /** The first node's load before the chain, minus the last node's load after it. */
    double headroom() {
      return first.load - to.load - last.load();
    }

    double gain() {
      return Math.min(last.gainMax(), headroom());
    }
  }

  /**
   * How far this shard's number is from that of any other shard on the node, with wraparound. A
   * topic's partitions are in consecutive shards, which should be on different nodes.
   */
  private int distance(NodeShare share, int shard) {
    int shardCount = limits.shardCount();
    int nearest = shardCount;
    for (int other : share.shards) {
      if (other != shard) {
        int way = Math.floorMod(other - shard, shardCount);
        nearest = Math.min(nearest, Math.min(way, shardCount - way));
      }
    }
    return nearest;
  }

  /**
   * When a move is worthwhile, and how many are allowed.
   *
   * @param threshold tolerated load difference between two nodes, as a fraction of the mean load;
   *     above 0
   * @param movesMax the number of moves after which a round begins no further chain, at least 1
   * @param idleLoad load of an idle partition in messages per second; smaller differences between
   *     nodes are ignored; above 0
   * @param restRounds a shard's cooldown after a move, in rounds, at least 0
   */
  public record Limits(
      double threshold, int movesMax, double idleLoad, int restRounds, int shardCount) {}

  public record Move(int shard, double load, String from, String to) {}

  /** A node's shards while a round is being calculated. */
  private static final class NodeShare {
    static final Comparator<NodeShare> BY_LOAD =
        Comparator.comparingDouble((NodeShare share) -> share.load)
            .thenComparing(share -> share.node);

    private final String node;
    private final SortedSet<Integer> shards;
    private double load;

    NodeShare(String node, Collection<Integer> shards, IntToDoubleFunction loads) {
      this.node = node;
      this.shards = new TreeSet<>(shards);
      shards.forEach(shard -> load += loads.applyAsDouble(shard));
    }

    void moveShard(int shard, double shardLoad, NodeShare to) {
      shards.remove(shard);
      load -= shardLoad;
      to.shards.add(shard);
      to.load += shardLoad;
    }
  }
}
