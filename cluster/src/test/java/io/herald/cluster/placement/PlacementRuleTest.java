package io.herald.cluster.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.herald.cluster.placement.PlacementRule.Limits;
import io.herald.cluster.placement.PlacementRule.Move;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class PlacementRuleTest {
  private static final double IDLE = 10;
  private static final Limits LIMITS = new Limits(0.2, 4, IDLE, 30, 128);

  private final PlacementRule rule = new PlacementRule(LIMITS);
  private final Map<String, Set<Integer>> nodes = new TreeMap<>();
  private final Map<Integer, Double> loads = new HashMap<>();

  @Test
  void idleShardsAreSpreadByCount() {
    nodes("a", "b");
    for (int shard = 0; shard < 10; shard++) {
      has("a", shard, IDLE);
    }
    assertThat(untilQuiet()).isEqualTo(5);
    assertThat(nodes.get("b")).hasSize(5);
  }

  @Test
  void oneExtraIdleShardDoesNotCauseAMove() {
    has("a", 1, IDLE);
    has("a", 2, IDLE);
    has("b", 3, IDLE);
    assertThat(round()).isEmpty();
  }

  @Test
  void nothingMovesBelowTheThreshold() {
    for (int shard = 0; shard < 11; shard++) {
      has("a", shard, 100);
    }
    for (int shard = 20; shard < 29; shard++) {
      has("b", shard, 100);
    }
    assertThat(round()).as("1100 and 900 differ by 20 %% of the mean").isEmpty();
    has("a", 11, 100);
    assertThat(round()).as("1200 and 900 by 29 %%").hasSize(1);
  }

  @Test
  void hotShardsAreSeparated() {
    has("a", 1, 1000);
    has("a", 2, 1100);
    has("b", 3, IDLE);
    assertThat(round()).extracting(Move::from, Move::to).containsExactly(tuple("a", "b"));
    assertThat(nodes.get("a").size()).isEqualTo(1);
    assertThat(round()).isEmpty();
  }

  @Test
  void aShardThatIsLargerThanAllOthersStaysAndTheOthersLeave() {
    has("a", 0, 10_000);
    for (int shard = 1; shard < 20; shard++) {
      has(shard < 10 ? "a" : "b", shard, 200);
    }
    nodes("b", "c");
    untilQuiet();
    assertThat(nodes.get("a")).containsExactly(0);
    assertThat(nodes.get("b").size()).isBetween(9, 10);
  }

  @Test
  void aNegligibleShardMovesOnlyToANodeWithFewerShards() {
    has("a", 0, 100_000);
    for (int shard = 1; shard < 20; shard++) {
      has(shard < 10 ? "a" : "b", shard, IDLE);
    }
    assertThat(round()).isEmpty();
    nodes("c");
    assertThat(untilQuiet()).isEqualTo(5);
    assertThat(nodes.get("c")).hasSize(5).doesNotContain(0);
    assertThat(nodes.get("a")).hasSize(5);
  }

  @Test
  void movesPerRoundAreLimitedAndTheLargestComeFirst() {
    for (int shard = 0; shard < 40; shard++) {
      has("a", shard, 100 + shard);
    }
    nodes("b");
    List<Move> moves = round();
    assertThat(moves).extracting(Move::shard).containsExactly(39, 38, 37, 36);
  }

  @Test
  void aMovedShardHasACooldown() {
    has("a", 1, 1000);
    has("a", 2, 900);
    nodes("b");
    Move first = round().get(0);
    loads.put(
        first.shard(), 5000.0); // the load moves with it, because publishers follow partitions
    has("b", 3, 2000);
    has("c", 4, 10);
    List<Move> next = round();
    assertThat(next).isNotEmpty().noneMatch(move -> move.shard() == first.shard());
    for (int round = 0; round < LIMITS.restRounds(); round++) {
      assertThat(round()).noneMatch(move -> move.shard() == first.shard());
    }
  }

  @Test
  void aSingleNodeKeepsEverything() {
    has("a", 1, 1000);
    assertThat(round()).isEmpty();
    nodes.clear();
    assertThat(round()).isEmpty();
  }

  private void nodes(String... names) {
    for (String name : names) {
      nodes.computeIfAbsent(name, any -> new TreeSet<>());
    }
  }

  private void has(String node, int shard, double load) {
    nodes(node);
    nodes.get(node).add(shard);
    loads.put(shard, load);
  }

  private double load(int shard) {
    return loads.getOrDefault(shard, IDLE);
  }

  private List<Move> round() {
    List<Move> moves =
        rule.round(nodes, this::load, shard -> nodes.keySet()).stream()
            .flatMap(List::stream)
            .toList();
    for (Move move : moves) {
      nodes.get(move.from()).remove(move.shard());
      nodes.get(move.to()).add(move.shard());
    }
    return moves;
  }

  private int untilQuiet() {
    int moved = 0;
    for (List<Move> moves = round(); !moves.isEmpty(); moves = round()) {
      moved += moves.size();
    }
    return moved;
  }
}
