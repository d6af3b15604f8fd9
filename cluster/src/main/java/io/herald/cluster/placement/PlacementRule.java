package io.herald.cluster.placement;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.IntToDoubleFunction;

/**
 * Decides which shards move to balance the load.
 *
 * <p>A move briefly interrupts partitions, so it must be worthwhile. A shard with load w may move
 * from a node with load H to the node with the lowest load, C, if
 *
 * <ul>
 *   <li>the difference D = H - C is more than the threshold, and more than one idle partition,
 *   <li>w is at most four fifths of D, so that C remains clearly below H (a shard that is larger
 *       than all others combined stays, and the others move),
 *   <li>the gain, which is the smaller of w and D - w, is significant; or it is at least that of an
 *       idle partition, and the other node has fewer shards, so that a new node gets its share.
 * </ul>
 *
 * <p>The move with the greatest gain comes first. Every move reduces the sum of the squared loads,
 * so the placement converges under constant load. Even if a move changes the loads, shards do not
 * oscillate, because each has a cooldown of several rounds after a move.
 */
public final class PlacementRule {
  private static final double PART_OF_DIFFERENCE_MAX = 0.8;

  private final Limits limits;
  private final Map<Integer, Integer> restingRounds = new HashMap<>(); // by shard

  public PlacementRule(Limits limits) {
    this.limits = limits;
  }

  /**
   * Calculates the moves for one round.
   *
   * @param nodes the available nodes with their shards
   */
  public List<Move> round(
      Map<String, ? extends Collection<Integer>> nodes, IntToDoubleFunction loads) {
    restingRounds.values().removeIf(rounds -> rounds <= 1);
    restingRounds.replaceAll((shard, rounds) -> rounds - 1);
    List<NodeShare> shares = shares(nodes, loads);
    List<Move> moves = new ArrayList<>();
    while (moves.size() < limits.movesMax()) {
      Move move = bestMove(shares, loads);
      if (move == null) {
        break;
      }
      share(shares, move.from()).moveShard(move.shard(), move.load(), share(shares, move.to()));
      restingRounds.put(move.shard(), limits.restRounds() + 1);
      moves.add(move);
    }
    return moves;
  }

  /** The best move from the most loaded node that has a suitable shard; null if there is none. */
  private Move bestMove(List<NodeShare> shares, IntToDoubleFunction loads) {
    shares.sort(
        Comparator.comparing((NodeShare share) -> share.load).thenComparing(share -> share.node));
    for (int from = shares.size() - 1; from > 0; from--) {
      double difference = shares.get(from).load - shares.get(0).load;
      if (difference <= differenceMin(shares)) {
        return null;
      }
      Move move = bestMove(shares.get(from), shares.get(0), gainMin(shares, from), loads);
      if (move != null) {
        return move;
      }
    }
    return null;
  }

  private Move bestMove(NodeShare from, NodeShare to, double gainMin, IntToDoubleFunction loads) {
    double difference = from.load - to.load;
    return from.shards.stream()
        .filter(shard -> !restingRounds.containsKey(shard))
        .filter(shard -> loads.applyAsDouble(shard) <= difference * PART_OF_DIFFERENCE_MAX)
        .filter(shard -> gain(loads.applyAsDouble(shard), difference) >= gainMin)
        .max(
            Comparator.comparingDouble(
                    (Integer shard) -> gain(loads.applyAsDouble(shard), difference))
                .thenComparing(shard -> distance(to, shard) - distance(from, shard)))
        .map(shard -> new Move(shard, loads.applyAsDouble(shard), from.node, to.node))
        .orElse(null);
  }

  /** How much the move lowers the higher of the two nodes' loads. */
  private static double gain(double load, double difference) {
    return Math.min(load, difference - load);
  }

  private double differenceMin(List<NodeShare> shares) {
    return Math.max(limits.idleLoad(), limits.threshold() * total(shares) / shares.size());
  }

  /**
   * The smallest gain that justifies a move: half an idle partition, or half the threshold of an
   * average shard.
   */
  private double gainMin(List<NodeShare> shares, int from) {
    int fewer = shares.get(from).shards.size() - shares.get(0).shards.size();
    if (fewer > 1) {
      return limits.idleLoad() / 2;
    }
    int shards = shares.stream().mapToInt(share -> share.shards.size()).sum();
    return Math.max(limits.idleLoad(), limits.threshold() * total(shares) / shards) / 2;
  }

  private static double total(List<NodeShare> shares) {
    return shares.stream().mapToDouble(share -> share.load).sum();
  }

  /**
   * The distance to the node's nearest other shard on the shard ring. Adjacent shards contain
   * partitions of the same topic and should be on different nodes.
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

  private static NodeShare share(List<NodeShare> shares, String node) {
    return shares.stream().filter(share -> share.node.equals(node)).findFirst().orElseThrow();
  }

  private static List<NodeShare> shares(
      Map<String, ? extends Collection<Integer>> nodes, IntToDoubleFunction loads) {
    List<NodeShare> shares = new ArrayList<>();
    nodes.forEach((node, shards) -> shares.add(new NodeShare(node, shards, loads)));
    return shares;
  }

  /**
   * When a move is worthwhile, and how many are allowed.
   *
   * @param threshold tolerated load difference between two nodes, as a fraction of the mean load;
   *     above 0
   * @param movesMax maximum number of moves per round, at least 1
   * @param idleLoad load of an idle partition in messages per second; smaller differences between
   *     nodes are ignored; above 0
   * @param restRounds a shard's cooldown after a move, in rounds, at least 0
   */
  public record Limits(
      double threshold, int movesMax, double idleLoad, int restRounds, int shardCount) {}

  /** The move of a shard to another node. */
  public record Move(int shard, double load, String from, String to) {}

  /** A node's shards while a round is being calculated. */
  private static final class NodeShare {
    private final String node;
    private final SortedSet<Integer> shards;
    private double load;

    NodeShare(String node, Collection<Integer> shards, IntToDoubleFunction loads) {
      this.node = node;
      this.shards = new TreeSet<>(shards);
      shards.forEach(shard -> load += loads.applyAsDouble(shard));
    }

    /** Moves a shard to another node. */
    void moveShard(int shard, double shardLoad, NodeShare to) {
      shards.remove(shard);
      load -= shardLoad;
      to.shards.add(shard);
      to.load += shardLoad;
    }
  }
}
