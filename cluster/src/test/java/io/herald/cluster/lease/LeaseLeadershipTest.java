package io.herald.cluster.lease;

import static io.herald.cluster.lease.ShardMap.SHARDS;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TransferDamper;
import io.herald.cluster.lease.LeaseLeadership.LeaseHolder;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/**
 * Simulates nodes that pause, crash, leave, lose responses and are cut off from each other. In
 * every test, two nodes must never lead a shard at the same time, epochs must increase, and the
 * listener's contract must hold. A failure prints its seed; {@code -Dseed=N} replays it.
 */
@Order(1)
class LeaseLeadershipTest {
  private static final Duration LEASE = Duration.ofSeconds(8);
  private static final long SECOND = 1_000_000_000L;
  private static final long LEASE_NANOS = LEASE.toNanos();
  private static final int SEEDS = Volume.of(2, 6, 100);

  private final List<Node> nodes = new ArrayList<>();
  private final Map<Integer, List<Term>> terms = new HashMap<>(); // that have not ended, by shard
  private final List<List<Term>> overlapping = new ArrayList<>();
  private final long[] epochs = new long[SHARDS];
  private final List<String> violations = new ArrayList<>();
  private LeaseWorld world;
  private FakeLeaseTable table;
  private int sessions;
  private int elections;
  private long seed;

  private record Term(Node node, LeaderEpoch leaderEpoch) {
    boolean isValid() {
      return !node.clock.isDead() && leaderEpoch.isValid();
    }
  }

  @BeforeEach
  void reliableWorld() {
    world(1, 0);
  }

  @Test
  void everyShardHasAtMostOneLeaderAndEventuallyExactlyOne() {
    Long only = Long.getLong("seed");
    for (long each = only == null ? 0 : only; each < (only == null ? SEEDS : only + 1); each++) {
      world(each, each % 4 == 0 ? 0 : 0.15);
      int count = 2 + world.random().nextInt(3);
      IntStream.range(0, count).forEach(this::start);
      while (world.now() < 120 * SECOND) {
        run(world.span(8_000));
        disturb(nodes.get(world.random().nextInt(count)));
      }
      table.stopFailing();
      table.throwing(false);
      nodes.forEach(node -> node.side = 0);
      nodes.forEach(node -> node.cutFrom = null);
      run(60 * SECOND);
      expectAllLed();
    }
    assertThat(elections)
        .isGreaterThan(only == null && !Volume.isReduced() ? 3 * SHARDS * SEEDS : 0);
  }

  private void disturb(Node node) {
    Random random = world.random();
    switch (random.nextInt(9)) {
      case 0 -> restart(node);
      case 1 -> node.clock.pause(world.span(3_000));
      case 2 -> node.clock.pause(world.span(30_000));
      case 3 -> node.side = random.nextInt(2);
      case 4 -> node.stopMillisMax = random.nextBoolean() ? 20 : 15_000;
      case 5 -> {
        var unused = node.leadership.leave();
        run(world.span(2_000));
        var unusedToo = node.leadership.close();
        run(world.span(100));
        restart(node);
      }
      case 6 -> {
        table.throwing(true);
        run(world.span(15_000));
        table.throwing(false);
      }
      case 7 -> node.cutFrom = address(random.nextInt(nodes.size()));
      default -> {
        for (int shard = random.nextInt(7); shard < SHARDS; shard += 7) {
          var unused = node.leadership.transfer(shard, address(random.nextInt(nodes.size())));
        }
      }
    }
  }

  private void restart(Node node) {
    node.clock.die();
    int index = nodes.indexOf(node);
    nodes.set(index, new Node(index, LEASE));
  }

  @Test
  void aSingleNodeLeadsAllShardsAfterOneProposal() {
    Node only = start(0);
    run(SECOND);
    assertThat(only.led).hasSize(SHARDS);
    run(3 * LEASE_NANOS);
    assertThat(table.proposals()).isEqualTo(1);
  }

  @Test
  void nodesThatStartTogetherLeadTheShardsInTurn() {
    for (int count = 2; count <= 6; count++) {
      world(count, 0);
      cluster(count);
      for (int shard = 0; shard < SHARDS; shard++) {
        assertThat(nodes.get(shard % count).led).containsKey(shard);
      }
    }
  }

  @Test
  void aDeadNodesShardsAreSpreadEvenlyAfterItsLeaseExpires() {
    cluster(3);
    nodes.get(0).clock.die();
    run(LEASE_NANOS / 2);
    assertThat(counts()).containsExactly(0, 20, 20);
    run(LEASE_NANOS);
    assertThat(counts()).containsExactly(0, 30, 30);
    assertThat(nodes).allMatch(node -> node.leadership.metrics().lost() == 0);
    assertThat(table.sessionCount()).isEqualTo(2);
  }

  /** The dead node has the lowest address, so it would win the tie if it counted as alive. */
  @Test
  void theSurvivorOfTwoNodesKeepsItsShards() {
    cluster(2);
    Node survivor = nodes.get(1);
    LeaderEpoch before = survivor.led.get(1);
    nodes.get(0).clock.die();
    run(2 * LEASE_NANOS);
    assertThat(survivor.led).hasSize(SHARDS).containsEntry(1, before);
  }

  @Test
  void aRestartMovesOnlyThatNodesShards() {
    cluster(3);
    int before = elections;
    CompletableFuture<Done> left = nodes.get(1).leadership.leave().toCompletableFuture();
    run(SECOND / 2);
    assertThat(left).isCompleted();
    assertThat(counts()).containsExactly(30, 0, 30);
    expectAllLed();
    var unused = nodes.get(1).leadership.close();
    run(SECOND / 10);
    restart(nodes.get(1));
    run(SECOND);
    assertThat(counts()).containsExactly(20, 20, 20);
    assertThat(elections - before).isEqualTo(2 * 20);
  }

  @Test
  void loadingPostponesBalancingButNotAShutdown() {
    cluster(2);
    nodes.get(0).isLoading = true;
    start(2);
    run(5 * SECOND);
    assertThat(counts()).containsExactly(30, 30, 0);

    nodes.get(0).isLoading = false;
    run(2 * SECOND);
    assertThat(counts()).containsExactly(20, 20, 20);

    nodes.get(0).isLoading = true;
    var unused = nodes.get(1).leadership.leave();
    run(2 * SECOND);
    assertThat(counts()).containsExactly(30, 0, 30);
  }

  @Test
  void aNodeThatLosesItsShardsAgainGetsThemBackLater() {
    cluster(2);
    for (int expected : List.of(30, 0)) {
      nodes.get(0).clock.pause(2 * LEASE_NANOS);
      run(3 * LEASE_NANOS);
      assertThat(nodes.get(0).led).hasSize(expected);
    }
    run(30 * SECOND);
    assertThat(counts()).containsExactly(30, 30);
  }

  @Test
  void theLastNodeKeepsItsShardsWhenItLeaves() {
    cluster(1);
    CompletableFuture<Done> left = nodes.get(0).leadership.leave().toCompletableFuture();
    run(SECOND);
    assertThat(left).isCompleted();
    expectAllLed();
  }

  @Test
  void aClosedSessionIsNotWaitedFor() {
    cluster(2);
    var unused = nodes.get(0).leadership.close();
    run(2 * SECOND);
    assertThat(nodes.get(1).led).hasSize(SHARDS);
  }

  @Test
  void aTransferredShardCanFlushAndStaysWhenANodeJoins() {
    cluster(2);
    Node from = nodes.get(0);
    CompletableFuture<Done> moved = from.leadership.transfer(0, address(1)).toCompletableFuture();
    run(SECOND / 2);
    assertThat(moved).isCompleted();
    assertThat(from.flushed).contains(0);
    assertThat(nodes.get(1).led).containsKey(0);
    start(2);
    run(2 * SECOND);
    assertThat(nodes.get(1).led).containsKey(0);
  }

  @Test
  void aTransferFailsWithoutTheShardOrTheTarget() {
    cluster(2);
    Leadership first = nodes.get(0).leadership;
    List<CompletionStage<Done>> transfers =
        List.of(first.transfer(1, address(1)), first.transfer(0, address(7)));
    run(SECOND);
    assertThat(transfers).allMatch(each -> each.toCompletableFuture().isCompletedExceptionally());
    assertThat(counts()).containsExactly(30, 30);
  }

  @Test
  void aShardThatDoesNotStopIsTransferredAtTheDeadline() {
    cluster(2);
    nodes.get(0).stopMillisMax = Integer.MAX_VALUE;
    LeaderEpoch before = nodes.get(0).led.get(0);
    var unused = nodes.get(0).leadership.transfer(0, address(1));
    run(Timeouts.LEASE_FLUSH.toNanos() - SECOND);
    assertThat(before.isValid()).isTrue();
    run(2 * SECOND);
    assertThat(nodes.get(1).led).containsKey(0);
  }

  @Test
  void aPausedNodeLosesItsShardsAndRejoins() {
    cluster(2);
    Node paused = nodes.get(0);
    LeaderEpoch before = paused.led.get(0);
    assertThat(paused.leadership.metrics().held()).isEqualTo(30);
    paused.clock.pause(2 * LEASE_NANOS);
    run(2 * LEASE_NANOS - SECOND);
    assertThat(nodes.get(1).led).hasSize(SHARDS);
    assertThat(paused.leadership.metrics().secondsLeft()).isZero();
    run(3 * SECOND);
    assertThat(before.isValid()).isFalse();
    assertThat(counts()).containsExactly(30, 30);
    assertThat(paused.leadership.metrics().lost()).isEqualTo(30);
    assertThat(paused.leadership.metrics().secondsLeft()).isPositive();
  }

  @Test
  void aShortOutageOfTheTableRestartsNothing() {
    cluster(3);
    int before = elections;
    table.throwing(true);
    run(LEASE_NANOS / 2);
    table.throwing(false);
    run(2 * LEASE_NANOS);
    expectAllLed();
    assertThat(elections).isEqualTo(before);
  }

  /** A node cannot tell an outage from being the only one that is cut off from the table. */
  @Test
  void nodesResignInALongOutageOfTheTableAndGetTheSameShardsBack() {
    cluster(3);
    List<Set<Integer>> before = nodes.stream().map(node -> Set.copyOf(node.led.keySet())).toList();
    table.throwing(true);
    run(LEASE_NANOS + SECOND);
    assertThat(counts()).containsExactly(0, 0, 0);
    run(2 * LEASE_NANOS);
    table.throwing(false);
    run(LEASE_NANOS / 2);
    expectAllLed();
    assertThat(nodes.stream().map(node -> node.led.keySet()).toList()).isEqualTo(before);
  }

  @Test
  void shardsLeaveBothEndsOfACutLinkUntilItHeals() {
    cluster(3);
    nodes.get(0).cutFrom = address(1);
    run(2 * LEASE_NANOS);
    assertThat(counts()).containsExactly(0, 0, SHARDS);
    expectAllLed();
    assertThat(nodes).noneMatch(node -> node.leadership.isCutOff());
    nodes.get(0).cutFrom = null;
    run(3 * SECOND);
    assertThat(counts()).containsExactly(20, 20, 20);
    expectAllLed();
  }

  @Test
  void oneEndOfACutLinkTakesOverIfTheThirdNodeDies() {
    cluster(3);
    nodes.get(0).cutFrom = address(1);
    run(2 * LEASE_NANOS);
    nodes.get(2).clock.die();
    run(2 * LEASE_NANOS);
    assertThat(counts()).containsExactly(SHARDS, 0, 0);
  }

  @Test
  void theSmallerSideOfAPartitionGivesUpItsShardsUntilItHeals() {
    cluster(3);
    int before = elections;
    nodes.get(0).side = 1;
    run(2 * LEASE_NANOS);
    assertThat(counts()).containsExactly(0, 30, 30);
    assertThat(elections).as("the larger side keeps its shards").isEqualTo(before + 20);
    assertThat(nodes.get(0).leadership.leader(0)).isEmpty();
    assertThat(nodes.get(0).leadership.acceptsShards()).isFalse();
    nodes.get(0).side = 0;
    run(3 * SECOND);
    assertThat(counts()).containsExactly(20, 20, 20);
    expectAllLed();
  }

  @Test
  void theLowestAddressBreaksATieAndTheLoserTakesOverIfItDies() {
    cluster(2);
    nodes.get(0).side = 1;
    run(2 * LEASE_NANOS);
    assertThat(counts()).containsExactly(SHARDS, 0);
    nodes.get(0).clock.die();
    run(2 * LEASE_NANOS);
    assertThat(counts()).containsExactly(0, SHARDS);
  }

  @Test
  void shardsKeepALeaderIfNoNodeReachesAnother() {
    cluster(3);
    nodes.forEach(node -> node.side = nodes.indexOf(node));
    run(3 * LEASE_NANOS);
    assertThat(counts().stream().mapToInt(count -> count).sum()).isEqualTo(SHARDS);
  }

  /** Its shorter lease must not let it revoke the other node's session, either. */
  @Test
  void aNodeThatReachesNoneOfTheLiveNodesDoesNotJoin() {
    cluster(1);
    Node outsider = new Node(1, Duration.ofSeconds(1));
    outsider.side = 1;
    nodes.add(outsider);
    run(3 * LEASE_NANOS);
    assertThat(outsider.joined).isNotDone();
    assertThat(outsider.leadership.nodes()).containsExactly(address(0));
    assertThat(elections).isEqualTo(SHARDS);
  }

  @Test
  void onlyOneOfSeveralUnrelatedNodesThatStartTogetherJoins() {
    for (int each = 0; each < 20; each++) {
      world(each, 0);
      IntStream.range(0, 3).forEach(index -> start(index).side = index);
      run(2 * SECOND);
      assertThat(nodes).as("seed %d", each).filteredOn(node -> node.joined.isDone()).hasSize(1);
    }
  }

  private void world(long newSeed, double troubles) {
    seed = newSeed;
    world = new LeaseWorld(new Random(seed));
    table = new FakeLeaseTable(world, troubles);
    nodes.clear();
    terms.clear();
    overlapping.clear();
    Arrays.fill(epochs, 0);
  }

  private void cluster(int count) {
    IntStream.range(0, count).forEach(this::start);
    run(2 * SECOND);
    expectAllLed();
  }

  private Node start(int index) {
    nodes.add(new Node(index, LEASE));
    return nodes.get(index);
  }

  private static Endpoint address(int index) {
    return new Endpoint("node" + index, 4550);
  }

  private void run(long nanos) {
    world.runTo(world.now() + nanos, this::checkFormerLeaders);
    assertThat(violations).as("seed %d", seed).isEmpty();
  }

  /** Once a shard has a new leader, its former leaders must never be valid again. */
  private void checkFormerLeaders() {
    overlapping.removeIf(shard -> shard.size() < 2);
    for (List<Term> shard : overlapping) {
      for (int each = 0; each < shard.size() - 1; each++) {
        if (shard.get(each).isValid()) {
          violations.add("a former leader is valid");
        }
      }
    }
  }

  private List<Integer> counts() {
    return nodes.stream().map(node -> node.clock.isDead() ? 0 : node.led.size()).toList();
  }

  /** Expects a valid leader for each shard, which all live nodes have been told of. */
  private void expectAllLed() {
    for (int shard = 0; shard < SHARDS; shard++) {
      Optional<Term> term =
          terms.getOrDefault(shard, List.of()).stream().filter(Term::isValid).findAny();
      assertThat(term).as("the leader of shard %d, seed %d", shard, seed).isPresent();
      var leader = new Leadership.Leader(term.get().node.address, term.get().leaderEpoch.epoch());
      for (Node node : nodes) {
        assertThat(node.known.get(shard)).as("seed %d", seed).contains(leader);
      }
    }
  }

  private final class Node implements Leadership.Listener {
    final FakeNode clock = new FakeNode(world);
    final Endpoint address;
    final LeaseLeadership leadership;
    final CompletableFuture<Done> joined;
    final Map<Integer, LeaderEpoch> led = new HashMap<>();
    final Map<Integer, Optional<Leadership.Leader>> known = new HashMap<>();
    final Set<Integer> stopping = new HashSet<>();
    final Set<Integer> flushed = new HashSet<>();
    int side; // of a network partition
    Endpoint cutFrom; // the other end of a cut link; null if there is none
    long stopMillisMax = 20;
    boolean isLoading;
    final TransferDamper damper =
        new TransferDamper(
            () -> isLoading,
            () -> nodes.stream().allMatch(node -> node.damper.isSettled()),
            clock::nanoTime);

    Node(int index, Duration lease) {
      address = address(index);
      LeaseHolder holder = new LeaseHolder(address, "node", lease);
      leadership =
          new LeaseLeadership(table, clock, holder, () -> holder.session("s" + sessions++));
      leadership.listen(this);
      joined = leadership.start(this::reachable, damper).toCompletableFuture();
    }

    private Set<Endpoint> reachable() {
      return nodes.stream()
          .filter(node -> node.side == side && !node.clock.isDead())
          .filter(node -> !node.address.equals(cutFrom) && !address.equals(node.cutFrom))
          .map(node -> node.address)
          .collect(Collectors.toSet());
    }

    @Override
    public void elected(int shard, LeaderEpoch leaderEpoch) {
      elections++;
      if (led.put(shard, leaderEpoch) != null || stopping.contains(shard)) {
        violations.add("elected before it had stopped");
      }
      if (leaderEpoch.epoch() <= epochs[shard]) {
        violations.add("the epoch did not increase");
      }
      epochs[shard] = leaderEpoch.epoch();
      List<Term> all = terms.computeIfAbsent(shard, first -> new ArrayList<>());
      all.removeIf(term -> term.node.clock.isDead());
      Term term = new Term(this, leaderEpoch);
      all.add(term);
      if (all.size() > 1) {
        overlapping.add(all);
      }
    }

    @Override
    public CompletionStage<Done> resigned(int shard) {
      LeaderEpoch leaderEpoch = led.remove(shard);
      if (leaderEpoch == null) {
        violations.add("resigned without having been elected");
      }
      stopping.add(shard);
      CompletableFuture<Done> stopped = new CompletableFuture<>();
      clock.after(
          Duration.ofNanos(world.span(stopMillisMax)),
          () -> {
            if (leaderEpoch != null && leaderEpoch.isValid()) {
              flushed.add(shard);
            }
            stopping.remove(shard);
            stopped.complete(Done.getInstance());
            clock.after(Duration.ofSeconds(1), () -> forget(shard, leaderEpoch));
          });
      return stopped;
    }

    /** Stops checking a term that has ended, because it would be checked after every step. */
    private void forget(int shard, LeaderEpoch leaderEpoch) {
      terms.get(shard).removeIf(term -> term.leaderEpoch.equals(leaderEpoch));
      if (leaderEpoch.isValid()) {
        violations.add("valid after it has stopped");
      }
    }

    @Override
    public void leaderChanged(int shard) {
      known.put(shard, leadership.leader(shard));
    }
  }
}
