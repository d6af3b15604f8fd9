package io.herald.persistence.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.leadership.Ownership;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates nodes that pause, crash and lose responses, over thousands of seeds. Two nodes must
 * never own the same key at the same time. A failure prints its seed; {@code -Dherald.lease.seed=N}
 * replays it.
 */
@Tag("fast")
@Order(1)
class TableLeasesTest {
  private static final Duration LEASE = Duration.ofSeconds(8);
  private static final long SECOND = 1_000_000_000L;
  private static final long LEASE_NANOS = LEASE.toNanos();
  private static final int SEEDS = Volume.of(300, 3000);
  private static final List<String> KEYS = List.of("a|0", "b|0");

  private LeaseWorld world;
  private FakeLeaseTable table;
  private int sessions;

  @Test
  void thereAreNeverTwoValidOwners() {
    Long only = Long.getLong("herald.lease.seed");
    int acquisitions = 0;
    for (long seed = only == null ? 0 : only; seed < (only == null ? SEEDS : only + 1); seed++) {
      acquisitions += play(seed);
    }
    assertThat(acquisitions)
        .as("ownerships that were seen")
        .isGreaterThan(only == null ? 3 * SEEDS : 1);
  }

  /**
   * Simulates two or three nodes competing for the same keys for two minutes. Returns the number of
   * acquisitions.
   */
  private int play(long seed) {
    world(new Random(seed), seed % 4 == 0 ? 0 : 0.15);
    int[] acquired = new int[1];
    List<List<Owned>> byKey = List.of(new ArrayList<>(), new ArrayList<>());
    int count = 2 + world.random().nextInt(2);
    for (int n = 0; n < count; n++) {
      FakeNode node = node("n" + n);
      for (int k = 0; k < KEYS.size(); k++) {
        want(node, k, byKey.get(k), acquired);
      }
      trouble(node);
    }
    world.runTo(120 * SECOND, () -> byKey.forEach(owned -> expectOneOwner(seed, owned)));
    return acquired[0];
  }

  private record Owned(FakeNode node, Ownership ownership) {
    boolean isValid() {
      return !node.isDead() && ownership.isValid();
    }
  }

  private static void expectOneOwner(long seed, List<Owned> owned) {
    int valid = 0;
    for (Owned each : owned) {
      valid += each.isValid() ? 1 : 0;
    }
    assertThat(valid).as("valid owners, seed %d", seed).isLessThanOrEqualTo(1);
  }

  /** Acquires a key, holds it for a while, releases or loses it, and repeats. */
  private void want(FakeNode node, int key, List<Owned> owned, int[] acquired) {
    var unused =
        node.leases()
            .acquire(KEYS.get(key))
            .thenAccept(
                ownership -> {
                  acquired[0]++;
                  assertThat(owned)
                      .as("epochs rise")
                      .allMatch(before -> before.ownership().epoch() < ownership.epoch());
                  owned.add(new Owned(node, ownership));
                  node.after(
                      Duration.ofNanos(world.span(15_000)),
                      () -> again(node, key, owned, acquired));
                });
  }

  private void again(FakeNode node, int key, List<Owned> owned, int[] acquired) {
    Ownership mine = owned.get(owned.size() - 1).ownership();
    boolean isStillHis = owned.get(owned.size() - 1).node() == node && mine.isValid();
    if (isStillHis && world.random().nextBoolean()) {
      var unused = node.leases().release(KEYS.get(key), mine);
    }
    want(node, key, owned, acquired);
  }

  private void trouble(FakeNode node) {
    world.at(
        world.now() + world.span(20_000),
        () -> {
          if (world.random().nextInt(12) == 0) {
            node.die();
          } else {
            node.pause(world.span(world.random().nextBoolean() ? 3_000 : 30_000));
          }
          trouble(node);
        });
  }

  @Test
  void aDeadNodesKeysAreAcquiredOnlyAfterItsLeaseExpires() {
    world(new Random(1), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    first.die();
    long diedAt = world.now();
    CompletableFuture<Ownership> next = second.leases().acquire("a|0").toCompletableFuture();
    world.runTo(diedAt + LEASE_NANOS / 2, () -> {});
    assertThat(next).as("half a lease later").isNotDone();
    world.runTo(diedAt + LEASE_NANOS * 3 / 2, () -> {});
    assertThat(next).as("one lease and a half later").isDone();
    assertThat(next.join().epoch()).isGreaterThan(before.epoch());
    assertThat(before.isValid()).isFalse();
  }

  /** Happens when the replicas elect a new leader because the dead node was the leader. */
  @Test
  void aTemporarilyReadOnlyTableDoesNotExtendTheLeaseOfADeadNode() {
    world(new Random(1), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    acquired(first, 2 * SECOND);
    first.die();
    long diedAt = world.now();
    table.throwing(true);
    world.runTo(diedAt + LEASE_NANOS * 9 / 10, () -> {});
    table.throwing(false);
    CompletableFuture<Ownership> next = second.leases().acquire("a|0").toCompletableFuture();
    world.runTo(diedAt + LEASE_NANOS * 17 / 10, () -> {});
    assertThat(next).isDone();
  }

  /** An operator sees these metrics before and after a node loses its topics. */
  @Test
  void metricsShowAnExpiringLeaseAndTheLostKeys() {
    world(new Random(1), 0);
    FakeNode first = node("first");
    Ownership owned = acquired(first, 2 * SECOND);
    LeaseMetrics healthy = first.leases().metrics().orElseThrow();
    assertThat(healthy.held()).isEqualTo(1);
    assertThat(healthy.lost()).isZero();
    assertThat(healthy.secondsLeft()).isBetween(LEASE.toSeconds() / 2.0, LEASE.toSeconds() + 0.0);

    CompletableFuture<Ownership> next =
        node("second").leases().acquire("a|0").toCompletableFuture();
    first.pause(3 * LEASE_NANOS);
    world.runTo(world.now() + LEASE_NANOS * 2, () -> {});
    assertThat(owned.isValid()).isFalse();
    assertThat(first.leases().metrics().orElseThrow().secondsLeft()).isZero();
    world.runTo(world.now() + LEASE_NANOS * 2, () -> {});
    assertThat(next).isCompleted();
    LeaseMetrics after = first.leases().metrics().orElseThrow();
    assertThat(after.held()).isZero();
    assertThat(after.lost()).isEqualTo(1);
    assertThat(after.secondsLeft()).as("of its next session").isPositive();
  }

  /** This applies to the lease that decides which side of a split cluster survives. */
  @Test
  void acquireUnlessHeldSucceedsOnlyForADeadOwnerAndOtherwiseFailsFast() {
    world(new Random(8), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    FakeNode third = node("third");
    CompletableFuture<Ownership> one =
        first.leases().acquireUnlessHeld("a|0", session -> false).toCompletableFuture();
    CompletableFuture<Ownership> two =
        second.leases().acquireUnlessHeld("a|0", session -> false).toCompletableFuture();
    world.runTo(world.now() + LEASE_NANOS, () -> {});
    assertThat(one.isCancelled() ? two : one).as("one of two survives").isCompleted();
    assertThat(one.isCancelled()).isNotEqualTo(two.isCancelled());
    (one.isCancelled() ? second : first).die();
    CompletableFuture<Ownership> next =
        third.leases().acquireUnlessHeld("a|0", session -> false).toCompletableFuture();
    world.runTo(world.now() + LEASE_NANOS * 3 / 2, () -> {});
    assertThat(next).isCompleted();
  }

  @Test
  void aReleasedKeyIsAcquiredImmediately() {
    world(new Random(2), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    var unused = first.leases().release("a|0", before);
    assertThat(before.isValid()).as("from the moment it is given back").isFalse();
    world.runTo(world.now() + SECOND / 2, () -> {});
    assertThat(acquired(second, 2 * SECOND).isValid()).isTrue();
  }

  @Test
  void aCanceledAcquisitionDoesNotPreemptTheNextOwner() {
    world(new Random(6), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    FakeNode third = node("third");
    Ownership before = acquired(first, 2 * SECOND);
    CompletableFuture<Ownership> abandoned = second.leases().acquire("a|0").toCompletableFuture();
    world.runTo(world.now() + SECOND, () -> {});
    abandoned.cancel(false);
    var unused = first.leases().release("a|0", before);
    world.runTo(world.now() + 2 * LEASE_NANOS, () -> {});
    assertThat(acquired(third, 2 * SECOND).isValid()).isTrue();
  }

  @Test
  void aGracefullyStoppedNodeIsNotWaitedFor() {
    world(new Random(3), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    var unused = first.leases().close();
    world.runTo(world.now() + SECOND / 2, () -> {});
    assertThat(before.isValid()).isFalse();
    assertThat(acquired(second, 2 * SECOND).isValid()).isTrue();
  }

  @Test
  void aNodeThatIsKnownToHaveDiedIsNotWaitedFor() {
    world(new Random(3), 0);
    FakeNode first = node("first");
    acquired(first, 3 * SECOND / 2); // between two renewals
    first.die();
    FakeNode second = node("second");
    second.leases().endOthers("session0"::equals);
    assertThat(acquired(second, LEASE_NANOS / 2).isValid()).isTrue();
  }

  @Test
  void aRevokedSessionIsNeverReusedAndTheNodeStartsAnother() {
    world(new Random(4), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    first.pause(3 * LEASE_NANOS);
    CompletableFuture<Ownership> taken = second.leases().acquire("a|0").toCompletableFuture();
    world.runTo(world.now() + 2 * LEASE_NANOS, () -> {});
    assertThat(taken).isDone();
    boolean[] wasValid = new boolean[1];
    world.runTo(world.now() + 4 * LEASE_NANOS, () -> wasValid[0] |= before.isValid());
    assertThat(wasValid[0]).as("valid after it was taken").isFalse();
    assertThat(taken.join().isValid()).isTrue();
    var unused = second.leases().release("a|0", taken.join());
    assertThat(acquired(first, 2 * SECOND).isValid()).as("by a new session").isTrue();
  }

  @Test
  void aShortSilenceIsDetectedButLosesNothing() {
    world(new Random(5), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    first.pause(LEASE_NANOS + SECOND / 2);
    boolean[] wasInvalid = new boolean[1];
    world.runTo(world.now() + LEASE_NANOS + SECOND, () -> wasInvalid[0] |= !before.isValid());
    world.runTo(world.now() + SECOND, () -> {});
    assertThat(wasInvalid[0]).as("no OK while others might own it").isTrue();
    assertThat(before.isValid()).as("no other node wanted it, so it stays valid").isTrue();
    assertThat(second.isDead()).isFalse();
  }

  @Test
  void aRemovedKeyRestartsWithAHigherEpoch() {
    world(new Random(7), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    for (int n = 0; n < 5; n++) {
      Ownership now = acquired(first, SECOND);
      assertThat(now.epoch()).isGreaterThan(before.epoch());
      before = now;
    }
    var unused = first.leases().release("a|0", before);
    world.runTo(world.now() + SECOND, () -> {});
    var unusedToo = first.leases().forget("a|0");
    world.runTo(world.now() + SECOND, () -> {});
    assertThat(table.hasOwner("a|0")).as("an unused row").isFalse();
    assertThat(acquired(second, 2 * SECOND).epoch()).isGreaterThan(before.epoch());
  }

  @Test
  void anyNodeRevokesALongAbandonedSession() {
    world(new Random(8), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    world.runTo(2 * SECOND, () -> {});
    assertThat(table.sessionCount()).isEqualTo(2);
    first.die();
    world.runTo(world.now() + 4 * LEASE_NANOS, () -> {});
    assertThat(table.sessionCount()).as("it might come back").isEqualTo(2);
    world.runTo(world.now() + 8 * LEASE_NANOS, () -> {});
    assertThat(table.sessionCount()).isEqualTo(1);
    assertThat(acquired(second, 2 * SECOND).isValid()).isTrue();
  }

  @Test
  void anOwnerIsNotifiedOnlyOfDefiniteLoss() {
    world(new Random(9), 0);
    FakeNode first = node("first");
    FakeNode second = node("second");
    Ownership before = acquired(first, 2 * SECOND);
    int[] told = new int[1];
    before.whenLost(() -> told[0]++);
    first.pause(LEASE_NANOS + SECOND / 2);
    world.runTo(world.now() + 2 * LEASE_NANOS, () -> {});
    assertThat(told[0]).as("silent, but no other node wanted it").isZero();
    first.pause(3 * LEASE_NANOS);
    var unused = second.leases().acquire("a|0");
    world.runTo(world.now() + 4 * LEASE_NANOS, () -> {});
    assertThat(told[0]).as("another has taken it").isEqualTo(1);
    before.whenLost(() -> told[0]++);
    assertThat(told[0]).as("one who asks later hears it at once").isEqualTo(2);
  }

  @Test
  void aNodeDetectsLiveNodesBeforeItHasASession() {
    world(new Random(12), 0);
    FakeNode first = node("first");
    world.runTo(2 * SECOND, () -> {});
    assertThat(others(first)).as("it does not count itself").isEmpty();
    FakeNode second = node("second");
    assertThat(others(second)).containsExactly("session0");
    first.die();
    world.runTo(world.now() + SECOND, () -> {});
    assertThat(others(second)).as("its session is still there").isEmpty();
  }

  @Test
  void onlyOneOfSeveralConcurrentClaimsSucceeds() {
    for (int seed = 0; seed < 200; seed++) {
      world(new Random(seed), 0);
      List<CompletableFuture<Boolean>> claims = new ArrayList<>();
      for (String name : List.of("first", "second", "third")) {
        claims.add(claim(notStarted(name), name));
      }
      world.runTo(LEASE_NANOS / 2, () -> {});
      assertThat(claims).as("seed %d", seed).filteredOn(claim -> claim.getNow(false)).hasSize(1);
    }
  }

  @Test
  void aClaimEndsWhenTheSessionStartsOrAfterATimeout() {
    world(new Random(7), 0);
    FakeNode first = notStarted("first");
    CompletableFuture<Boolean> claimed = claim(first, "first");
    world.runTo(SECOND, () -> {});
    assertThat(claimed).isCompletedWithValue(true);
    CompletableFuture<Boolean> restarted = claim(notStarted("first"), "first");
    world.runTo(2 * SECOND, () -> {});
    assertThat(restarted).as("the same node again").isCompletedWithValue(true);

    CompletableFuture<Boolean> next = claim(notStarted("second"), "second");
    world.runTo(4 * SECOND, () -> {});
    assertThat(next).as("while the first may still come").isNotDone();
    world.runTo(2 * LEASE_NANOS, () -> {});
    assertThat(next).as("after its timeout").isCompletedWithValue(true);
  }

  @Test
  void aStepThatAnotherNodeJustCompletedCannotBeClaimed() {
    world(new Random(8), 0);
    FakeNode first = notStarted("first");
    CompletableFuture<Boolean> claimed = claim(first, "first");
    world.runTo(SECOND, () -> {});
    assertThat(claimed).isCompletedWithValue(true);
    CompletableFuture<Boolean> late = claim(notStarted("second"), "second");
    world.runTo(2 * SECOND, () -> {});
    first.leases().start();
    world.runTo(3 * LEASE_NANOS, () -> {});
    assertThat(late).isCompletedWithValue(false);
    assertThat(others(notStarted("third"))).as("what it sees instead").hasSize(1);
  }

  private static CompletableFuture<Boolean> claim(FakeNode node, String name) {
    return node.leases().claim("|step", name, LEASE).toCompletableFuture();
  }

  private Set<String> others(FakeNode node) {
    CompletableFuture<Set<String>> found = node.leases().others().toCompletableFuture();
    world.runTo(world.now() + LEASE_NANOS, () -> {});
    return found.join();
  }

  @Test
  void requestsAreRetriedIfTheTableThrows() {
    world(new Random(10), 0);
    FakeNode first = node("first");
    Ownership before = acquired(first, 2 * SECOND);
    table.throwing(true);
    world.runTo(world.now() + 2 * LEASE_NANOS, () -> {});
    assertThat(before.isValid()).isFalse();
    table.throwing(false);
    world.runTo(world.now() + LEASE_NANOS, () -> {});
    assertThat(before.isValid()).as("renewing has gone on").isTrue();
  }

  @Test
  void noRequestsAreSentWhileNothingCanBeAcquired() {
    world(new Random(11), 0);
    FakeNode first = node("first");
    acquired(first, 2 * SECOND);
    table.throwing(true);
    world.runTo(world.now() + 2 * LEASE_NANOS, () -> {});
    int asked = table.ownersAsked();
    for (int n = 0; n < 1000; n++) {
      var unused = first.leases().acquire("thing" + n);
    }
    world.runTo(world.now() + 2 * LEASE_NANOS, () -> {});
    assertThat(table.ownersAsked()).as("while the table is away").isEqualTo(asked);
  }

  private void world(Random random, double troubles) {
    world = new LeaseWorld(random);
    table = new FakeLeaseTable(world, troubles);
  }

  private FakeNode node(String name) {
    FakeNode node = notStarted(name);
    node.leases().start();
    return node;
  }

  private FakeNode notStarted(String name) {
    return new FakeNode(world, table, name, LEASE, () -> "session" + sessions++);
  }

  private Ownership acquired(FakeNode node, long limitNanos) {
    CompletableFuture<Ownership> ownership = node.leases().acquire("a|0").toCompletableFuture();
    world.runTo(world.now() + limitNanos, () -> {});
    assertThat(ownership).as("acquired").isDone();
    return ownership.join();
  }
}
