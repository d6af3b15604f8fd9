package io.herald.cluster.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.placement.PlacementRule.Limits;
import io.herald.cluster.placement.PlacementRule.Move;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * A cluster whose nodes join and leave and whose loads change. After each change, the model runs
 * until no more shards move. {@code -Dseed=N} replays a run. The default is fixed except in a
 * campaign, because two checks are statistical.
 */
class PlacementModelTest {
  private static final int STEPS = Volume.of(50_000, 1_000_000);
  private static final int STEPS_PER_CLUSTER = 2_000;
  private static final double IDLE = 10;
  private static final double SHARED_LOAD_MAX = 5000;

  private Random random;
  private Limits limits;
  private PlacementRule rule;
  private Map<String, Set<Integer>> nodes;
  private Map<Integer, Double> loads;
  private Map<Integer, Integer> movedInRound; // when a shard last moved
  private int rounds;
  private int joined;
  private int settlingMoves;
  private int movesBack;

  @Test
  void randomSteps() {
    long seed = Seeds.first();
    random = new Random(seed);
    try {
      for (int step = 0; step < STEPS; step++) {
        if (step % STEPS_PER_CLUSTER == 0) {
          begin();
        }
        step();
      }
      assertThat(settlingMoves).isGreaterThan(STEPS / 300);
      assertThat(movesBack * 50).as("moves back, times 50").isLessThan(settlingMoves);
    } catch (AssertionError | RuntimeException failure) {
      throw new AssertionError("-Dseed=" + seed, failure);
    }
  }

  private void begin() {
    int shardCount = 1 << (2 + random.nextInt(6));
    limits =
        new Limits(
            0.05 + random.nextDouble() * 0.5,
            1 + random.nextInt(8),
            IDLE,
            random.nextInt(40),
            shardCount);
    rule = new PlacementRule(limits);
    nodes = new TreeMap<>();
    loads = new HashMap<>();
    movedInRound = new HashMap<>();
    joined = 0;
    join();
  }

  private void step() {
    int dice = random.nextInt(1000);
    if (dice < 300) {
      changeLoad();
    } else if (dice < 500) {
      create();
    } else if (dice < 510) {
      join();
    } else if (dice < 520) {
      leave();
    } else if (dice < 980) {
      round();
    } else {
      settle();
    }
  }

  private void changeLoad() {
    if (!loads.isEmpty()) {
      int shard = random.nextInt(limits.shardCount());
      loads.computeIfPresent(shard, (same, before) -> randomLoad());
    }
  }

  private double randomLoad() {
    switch (random.nextInt(4)) {
      case 0:
        return IDLE * (1 + random.nextInt(5));
      case 1:
        return IDLE + random.nextDouble() * SHARED_LOAD_MAX * 100;
      default:
        return IDLE + random.nextDouble() * SHARED_LOAD_MAX;
    }
  }

  private void create() {
    int shard = random.nextInt(limits.shardCount());
    if (!loads.containsKey(shard)) {
      place(shard, random.nextBoolean() ? IDLE : randomLoad());
    }
  }

  private void place(int shard, double load) {
    String node = new ArrayList<>(nodes.keySet()).get(random.nextInt(nodes.size()));
    nodes.get(node).add(shard);
    movedInRound.remove(shard); // a failover ends the cooldown
    loads.put(shard, load);
  }

  private void join() {
    if (nodes.size() < 7) {
      nodes.put("node" + joined++, new TreeSet<>());
    }
  }

  private void leave() {
    if (nodes.size() > 1) {
      String leaving = new ArrayList<>(nodes.keySet()).get(random.nextInt(nodes.size()));
      nodes.remove(leaving).forEach(shard -> place(shard, load(shard)));
    }
  }

  /** Runs one round and checks the invariants for each move. */
  private List<Move> round() {
    rounds++;
    List<Move> moves =
        rule.round(nodes, this::load, shard -> nodes.keySet()).stream()
            .flatMap(List::stream)
            .toList();
    assertThat(moves.size()).isLessThanOrEqualTo(limits.movesMax());
    for (Move move : moves) {
      double from = load(move.from());
      double to = load(move.to());
      Integer before = movedInRound.put(move.shard(), rounds);
      boolean isToEmptyNode = nodes.get(move.to()).isEmpty();
      assertThat(isToEmptyNode || before == null || rounds - before > limits.restRounds())
          .as("%s moved in round %s and again in %s", move, before, rounds)
          .isTrue();
      assertThat(nodes.get(move.from()).remove(move.shard())).as("%s is there", move).isTrue();
      nodes.get(move.to()).add(move.shard());
      assertThat(Math.max(load(move.from()), load(move.to())))
          .as("%s makes the worse one better", move)
          .isLessThan(from);
      assertThat(squares(load(move.from()), load(move.to())))
          .as("the sum of squares with %s", move)
          .isLessThan(squares(from, to));
      assertThat(from - to)
          .as("%s is worth it", move)
          .isGreaterThan(isToEmptyNode ? IDLE : differenceMin());
    }
    return moves;
  }

  /**
   * Placement converges under constant load. No placement repeats, because each move reduces the
   * sum of squares. In rare cases, a shard returns to its old node after others have moved.
   */
  private void settle() {
    Set<String> left = new HashSet<>();
    int quiet = 0;
    int limit = (limits.restRounds() + 1) * (loads.size() + 2);
    for (int turn = 0; quiet <= limits.restRounds(); turn++) {
      assertThat(turn).as("rounds until nothing moves").isLessThan(limit);
      List<Move> moves = round();
      quiet = moves.isEmpty() ? quiet + 1 : 0;
      for (Move move : moves) {
        left.add(move.shard() + " of " + move.from());
        settlingMoves++;
        movesBack += left.contains(move.shard() + " of " + move.to()) ? 1 : 0;
      }
    }
    expectNothingUseful();
    expectEven();
  }

  private void expectNothingUseful() {
    String to = coldest();
    for (String from : nodes.keySet()) {
      double difference = load(from) - load(to);
      for (int shard : nodes.get(from)) {
        double gain = Math.min(load(shard), difference - load(shard));
        boolean isLight = load(shard) < difference * 0.799;
        boolean matters = gain >= limits.threshold() * total() / loads.size() / 2;
        boolean hasFewer = nodes.get(from).size() > nodes.get(to).size() + 1;
        assertThat(
                difference > differenceMin()
                    && isLight
                    && gain >= IDLE / 2
                    && (matters || hasFewer))
            .as("%d could still move from %s to %s, %s", shard, from, to, nodes)
            .isFalse();
      }
    }
  }

  private String coldest() {
    return nodes.keySet().stream()
        .min(Comparator.<String>comparingDouble(this::load).thenComparing(node -> node))
        .orElseThrow();
  }

  /** Checks that any two nodes are balanced, unless the busier one has only large shards. */
  private void expectEven() {
    double least = nodes.keySet().stream().mapToDouble(this::load).min().orElseThrow();
    for (Set<Integer> shards : nodes.values()) {
      double difference = shards.stream().mapToDouble(this::load).sum() - least;
      boolean hasLight =
          shards.stream()
              .anyMatch(
                  shard -> load(shard) >= total() / loads.size() && load(shard) <= difference / 2);
      assertThat(difference > differenceMin() && hasLight).isFalse();
    }
  }

  private static double squares(double one, double other) {
    return one * one + other * other;
  }

  private double differenceMin() {
    return Math.max(IDLE, limits.threshold() * total() / nodes.size());
  }

  private double total() {
    return loads.values().stream().mapToDouble(load -> load).sum();
  }

  private double load(String node) {
    return nodes.get(node).stream().mapToDouble(this::load).sum();
  }

  private double load(int shard) {
    return loads.get(shard);
  }
}
