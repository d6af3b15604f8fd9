package io.herald.persistence.replicated.raft;

import static io.herald.persistence.replicated.raft.FollowerPacing.COMMITS_PER_DELAY;
import static io.herald.persistence.replicated.raft.FollowerPacing.CREDIT_MAX;
import static io.herald.persistence.replicated.raft.FollowerPacing.INTERVAL_NANOS;
import static io.herald.persistence.replicated.raft.FollowerPacing.REQUEST_BYTES_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the appenders of a leader with one publisher that waits for each commit. */
class FollowerPacingTest {
  private static final long MILLI = 1_000_000;
  private static final long ROUND_TRIP_MAX = MILLI / 2;

  /** The grace period and a round trip, after a round trip that had just begun. */
  private static final long DELAY_MAX = FollowerPacing.GRACE_NANOS_MIN + 2 * ROUND_TRIP_MAX;

  static LongStream seeds() {
    return LongStream.iterate(Seeds.first(), seed -> seed + 1).limit(Seeds.isReplay() ? 1 : 10);
  }

  private static final class Follower {
    LongSupplier roundTrip;
    long sentIndex = -1;
    long matchIndex = -1;
    boolean isInFlight;
    boolean isHeld;
    long dueAt;
    int requests;
    int pauses;
  }

  private static final class Leader {
    final FollowerPacing<Follower> pacing = new FollowerPacing<>();
    final Random random;
    final List<Follower> followers;
    List<Follower> voters;
    int entryBytes = 200;
    long thinkNanos = MILLI / 5;
    long now;
    long lastIndex = -1;

    Leader(long seed, int followerCount) {
      random = new Random(seed);
      now = random.nextLong(); // a monotonic clock has no origin
      followers = IntStream.range(0, followerCount).mapToObj(any -> new Follower()).toList();
      followers.forEach(each -> each.roundTrip = this::usualRoundTrip);
      voters = followers;
    }

    long usualRoundTrip() {
      return random.nextLong(ROUND_TRIP_MAX / 2, ROUND_TRIP_MAX);
    }

    /** Returns how long each entry waited for the first follower. */
    List<Long> publish(int count) {
      List<Long> waits = new ArrayList<>();
      while (waits.size() < count) {
        long begun = now;
        lastIndex++;
        followers.forEach(this::send);
        while (followers.stream().allMatch(each -> each.matchIndex < lastIndex)) {
          assertThat(step(Long.MAX_VALUE)).isTrue();
        }
        waits.add(now - begun);
        idle(thinkNanos);
      }
      return waits;
    }

    void idle(long nanos) {
      long end = now + nanos;
      while (step(end - now)) {
        assertThat(followers).as("some follower is not held").anyMatch(each -> !each.isHeld);
      }
      now = end;
    }

    /** Runs the next event, if it is due within some time. */
    boolean step(long nanosMax) {
      Follower next =
          followers.stream()
              .filter(each -> (each.isInFlight || each.isHeld) && each.dueAt - now <= nanosMax)
              .min(Comparator.comparingLong(each -> each.dueAt - now))
              .orElse(null);
      if (next != null) {
        now = next.dueAt;
        resume(next);
      }
      return next != null;
    }

    void resume(Follower follower) {
      if (follower.isInFlight) {
        int bytes = (int) (follower.sentIndex - follower.matchIndex) * entryBytes;
        pacing.onStored(follower, follower.sentIndex, bytes, now);
      }
      long pause = pacing.pauseNanos(follower, voters, now);
      follower.isInFlight = false;
      follower.isHeld = pause > 0;
      follower.dueAt = now + pause;
      if (follower.isHeld) {
        follower.pauses++;
      } else {
        follower.matchIndex = follower.sentIndex;
        send(follower);
      }
    }

    void send(Follower follower) {
      if (!follower.isInFlight && !follower.isHeld && follower.matchIndex < lastIndex) {
        pacing.onSending(follower, now);
        follower.sentIndex = lastIndex;
        follower.isInFlight = true;
        follower.dueAt = now + follower.roundTrip.getAsLong();
        follower.requests++;
      }
    }

    /** Publishes until a follower is held, and returns the other one. */
    Follower awaitNeeded() {
      for (int i = 0; i < 100 && followers.stream().noneMatch(each -> each.isHeld); i++) {
        publish(1);
      }
      assertThat(followers).anyMatch(each -> each.isHeld);
      return followers.get(followers.get(0).isHeld ? 1 : 0);
    }

    void assertIsNeverPaced() {
      publish(200);
      assertThat(followers).allMatch(each -> each.pauses == 0);
    }
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void theSpareFollowerGetsBatchesAndNoCommitWaitsForIt(long seed) {
    var leader = new Leader(seed, 2);
    assertThat(leader.publish(2000)).allMatch(wait -> wait < 2 * ROUND_TRIP_MAX);
    assertThat(leader.followers.stream().mapToInt(each -> each.requests).sum()).isLessThan(2400);
    leader.idle(2 * INTERVAL_NANOS);
    assertThat(leader.followers).allMatch(each -> each.matchIndex == leader.lastIndex);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void theSpareFollowerStepsInForAStalledOne(long seed) {
    var leader = new Leader(seed, 2);
    leader.publish(leader.random.nextInt(10, 100));
    leader.awaitNeeded().roundTrip = () -> 1000 * INTERVAL_NANOS;
    List<Long> waits = leader.publish(200);
    assertThat(waits).allMatch(wait -> wait <= DELAY_MAX);
    assertThat(waits).filteredOn(wait -> wait > ROUND_TRIP_MAX).hasSizeLessThanOrEqualTo(2);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void theFasterFollowerBecomesTheNeededOne(long seed) {
    var leader = new Leader(seed, 2);
    Follower distant = leader.awaitNeeded();
    distant.roundTrip = () -> 2 * ROUND_TRIP_MAX - 1; // too fast to be late
    leader.publish(500);
    assertThat(leader.publish(500)).allMatch(wait -> wait <= ROUND_TRIP_MAX);
  }

  /** Unpaced, a commit is slow only if both followers stall. */
  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void followersThatOftenStallDoNotRaiseThe99thPercentile(long seed) {
    var leader = new Leader(seed, 2);
    for (Follower each : leader.followers) {
      each.roundTrip = () -> leader.random.nextInt(40) == 0 ? 2 * MILLI : leader.usualRoundTrip();
    }
    int count = 20_000;
    leader.publish(CREDIT_MAX);
    assertThat(leader.publish(count))
        .filteredOn(wait -> wait > 2 * ROUND_TRIP_MAX)
        .hasSizeLessThan(2 * count / COMMITS_PER_DELAY);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void onlyAGroupOfThreeIsPaced(long seed) {
    for (int followers : List.of(1, 3, 4)) {
      new Leader(seed, followers).assertIsNeverPaced();
    }
    var leader = new Leader(seed, 3);
    leader.voters = leader.followers.subList(0, 2);
    leader.followers.get(1).roundTrip = () -> 1000 * INTERVAL_NANOS;
    leader.assertIsNeverPaced(); // a new member completes no quorum
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void aPauseEndsSoonAfterTheQuorumChanges(long seed) {
    var leader = new Leader(seed, 2);
    leader.awaitNeeded();
    leader.voters = List.of();
    leader.idle(DELAY_MAX);
    assertThat(leader.followers).allMatch(each -> each.matchIndex == leader.lastIndex);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void nothingIsPacedIfBatchingWouldSaveNothing(long seed) {
    var large = new Leader(seed, 2);
    large.entryBytes = REQUEST_BYTES_MAX + 1;
    large.assertIsNeverPaced();

    var quiet = new Leader(seed, 2);
    quiet.thinkNanos = INTERVAL_NANOS;
    quiet.assertIsNeverPaced();

    var slow = new Leader(seed, 2);
    slow.followers.get(0).roundTrip = () -> INTERVAL_NANOS;
    slow.assertIsNeverPaced();
  }
}
