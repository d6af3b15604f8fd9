package io.herald.cluster.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.placement.PlacementRule.Limits;
import io.herald.cluster.placement.PlacementRule.Move;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Balances the leaders of simulated Raft groups. {@code -Dseed=N} replays a run. */
class BalancingRoundsTest {
  private static final int REST_ROUNDS = 30;

  private final long seed = Seeds.first();
  private final Random random = new Random(seed);

  private static final class Cluster {
    final BalancingRounds rounds =
        new BalancingRounds(shards -> new Limits(0.2, 8, 10, REST_ROUNDS, shards), true);
    final Set<String> running = new TreeSet<>();
    final List<List<String>> members = new ArrayList<>();
    final List<Optional<String>> leaders = new ArrayList<>();
    final Map<Integer, Double> loads = new HashMap<>();
    Predicate<Move> fails = move -> false;
    int failures;

    /** Each argument lists the members of a data group, with its leader first. */
    Cluster(String... groups) {
      members.add(List.of()); // the metadata group
      leaders.add(Optional.of("c"));
      List.of(groups).forEach(group -> add(List.of(group.split(" ", -1))));
    }

    void add(List<String> group) {
      running.addAll(group);
      members.add(group);
      leaders.add(Optional.of(group.get(0)));
    }

    IntStream ledBy(String node) {
      return IntStream.range(0, leaders.size())
          .filter(group -> node.equals(leaders.get(group).orElse("")));
    }

    List<Integer> counts() {
      return running.stream()
          .map(node -> (int) ledBy(node).filter(group -> group > 0).count())
          .toList();
    }

    void report() {
      for (String node : running) {
        rounds.report(
            node,
            ledBy(node)
                .boxed()
                .filter(loads::containsKey)
                .collect(Collectors.toMap(group -> group, loads::get)),
            ledBy(node).boxed().collect(Collectors.toMap(group -> group, members::get)));
      }
    }

    /** Returns the moves that have succeeded. */
    List<Move> run(int count) {
      List<Move> moves = new ArrayList<>();
      for (int round = 0; round < count; round++) {
        report();
        int begun = 0;
        for (List<Move> chain : rounds.end(leaders, true).chains()) {
          assertThat(begun).isLessThan(8);
          begun += chain.size();
          List<Move> done = chain.stream().takeWhile(fails.negate()).toList();
          failures += done.size() < chain.size() ? 1 : 0;
          for (Move move : done) {
            assertThat(members.get(move.shard())).contains(move.to());
            assertThat(leaders.set(move.shard(), Optional.of(move.to()))).contains(move.from());
          }
          moves.addAll(done);
        }
      }
      return moves;
    }
  }

  /** One member of each group is chosen in turn, so an even placement exists. */
  private Cluster randomCluster(int nodes, int groups) {
    System.out.println("-Dseed=" + seed);
    Cluster cluster = new Cluster();
    for (int group = 0; group < groups; group++) {
      Set<String> distinct = new TreeSet<>(Set.of("n" + group % nodes));
      while (distinct.size() < 3) {
        distinct.add("n" + random.nextInt(nodes));
      }
      List<String> members = new ArrayList<>(distinct);
      Collections.shuffle(members, random);
      cluster.add(members);
    }
    return cluster;
  }

  @Test
  void withAsManyGroupsAsNodesEachLeadsOneWhateverTheLoad() {
    int size = 3 << random.nextInt(4);
    Cluster cluster = randomCluster(size, size);
    Runnable changeLoads =
        () ->
            IntStream.rangeClosed(1, size)
                .forEach(
                    group -> cluster.loads.put(group, Math.pow(10, 1 + 4 * random.nextDouble())));
    changeLoads.run();
    cluster.run(2 * size);
    assertThat(cluster.counts()).containsOnly(1);

    changeLoads.run();
    assertThat(cluster.run(2 * REST_ROUNDS)).isEmpty();
  }

  @Test
  void aLargeClusterConvergesAndIgnoresNoise() {
    Cluster cluster = randomCluster(100, 192);
    IntStream.rangeClosed(1, 192).forEach(group -> cluster.loads.put(group, 1000.0));
    for (int turn = 0; !cluster.run(REST_ROUNDS + 1).isEmpty(); turn++) {
      assertThat(turn).isLessThan(20);
    }
    assertThat(cluster.counts()).containsOnly(1, 2);

    cluster.loads.replaceAll((group, load) -> 950 + 100 * random.nextDouble());
    assertThat(cluster.run(10)).isEmpty();
  }

  @Test
  void aChainStartsAtItsEnd() {
    Cluster cluster = new Cluster("a b", "a b", "a b", "b c", "b c", "c b");
    assertThat(cluster.run(2))
        .extracting(move -> move.from() + move.to())
        .containsExactly("bc", "ab");
  }

  @Test
  void busyGroupsAreSeparatedAlthoughTheCountsAreEven() {
    Cluster cluster = new Cluster("a b", "a b", "b a", "b a");
    cluster.loads.putAll(Map.of(1, 1000.0, 2, 1000.0));
    cluster.run(2);
    assertThat(cluster.leaders.get(1)).isNotEqualTo(cluster.leaders.get(2));
  }

  @Test
  void aRestartedNodeGetsAQuietGroupInItsSecondRoundEveryTime() {
    Cluster cluster = new Cluster("a b c", "b a c", "c a b");
    cluster.loads.put(1, 100_000.0);
    assertThat(cluster.run(5)).isEmpty();
    for (String successor : List.of("b", "b", "a")) {
      cluster.running.remove("c");
      cluster.leaders.replaceAll(leader -> leader.map(node -> node.equals("c") ? successor : node));
      assertThat(cluster.run(1)).isEmpty();
      cluster.running.add("c");
      assertThat(cluster.run(2)).hasSize(1).noneMatch(move -> move.shard() == 1);
      assertThat(cluster.counts()).containsOnly(1);
    }
  }

  @Test
  void newGroupsAreBalancedDespiteADeadNodeAndLeaderlessGroups() {
    Cluster cluster = new Cluster("a b", "x a", "x b");
    cluster.running.remove("x");
    cluster.leaders.set(0, Optional.empty());
    cluster.leaders.set(2, Optional.empty());
    assertThat(cluster.run(3)).isEmpty();
    cluster.add(List.of("a", "b"));
    assertThat(cluster.run(1)).extracting(Move::to).containsExactly("b");
  }

  @Test
  void aFailingMoveIsReplacedByAnother() {
    Cluster cluster = new Cluster("a b c", "a b c");
    cluster.fails = move -> move.to().equals("b");
    assertThat(cluster.run(5)).extracting(Move::to).containsExactly("c");
  }

  @Test
  void aFailingChainMovesNothingAndIsRetriedRarely() {
    Cluster cluster = new Cluster("a b", "a b", "b c");
    cluster.fails = move -> move.to().equals("c");
    assertThat(cluster.run(200)).isEmpty();
    assertThat(cluster.failures).isBetween(2, 10);

    cluster.fails = move -> false;
    assertThat(cluster.run(65)).hasSize(2);
  }

  @Test
  void nothingMovesWhileDampedOrWithOutdatedReports() {
    Cluster cluster = new Cluster("a b", "a b");
    cluster.run(1);
    cluster.report();
    assertThat(cluster.rounds.end(cluster.leaders, false).chains()).isEmpty();
    cluster.report();
    cluster.leaders.set(1, Optional.of("b"));
    assertThat(cluster.rounds.end(cluster.leaders, true).chains()).isEmpty();
  }
}
