package io.herald.persistence.replicated;

import static io.herald.persistence.replicated.membership.NodeHealth.Condition.DISK_FAILING;
import static io.herald.persistence.replicated.membership.NodeHealth.Condition.DISK_STALLED;
import static io.herald.persistence.replicated.membership.NodeHealth.Condition.HEALTHY;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.LeaderPolicy.Group;
import io.herald.persistence.replicated.LeaderPolicy.Reason;
import io.herald.persistence.replicated.LeaderPolicy.Standing;
import io.herald.persistence.replicated.LeaderPolicy.Transfer;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.membership.Latencies.RoundTrip;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeHealth.DiskWait;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The leader is A, in a group of three. */
class LeaderPolicyTest {
  private static final Endpoint A = Endpoint.parse("a:4550");
  private static final Endpoint B = Endpoint.parse("b:4550");
  private static final Endpoint C = Endpoint.parse("c:4550");
  private static final List<Endpoint> ALL = List.of(A, B, C);

  private final List<Map<Endpoint, Standing>> rounds = new ArrayList<>();
  private boolean isLoading;
  private boolean isMoving;
  private Set<Endpoint> lagging = Set.of();
  private Optional<Endpoint> proposed = Optional.empty();

  private static Standing standing(
      Condition condition, long waitMillis, int contacts, OptionalLong quorumMillis) {
    var disk = new DiskWait(waitMillis, waitMillis);
    return new Standing(
        new NodeHealth(condition, "", disk, Set.copyOf(ALL.subList(0, contacts))),
        quorumMillis,
        true);
  }

  /** A slow or stalled disk waits for seconds, and any other disk not at all. */
  private static Standing in(Condition condition) {
    boolean waits = condition == Condition.DISK_SLOW || condition == DISK_STALLED;
    return standing(condition, waits ? 5000 : 0, 2, OptionalLong.empty());
  }

  private static Standing reaching(int contacts) {
    return standing(HEALTHY, 0, contacts, OptionalLong.empty());
  }

  private Optional<Transfer> after(int count, Map<Endpoint, Standing> now) {
    rounds.addAll(0, Collections.nCopies(count, now));
    return LeaderPolicy.decide(
        new Group(A, 3, now, rounds, isLoading, isMoving), lagging, proposed);
  }

  private static String name(Optional<Transfer> transfer) {
    return transfer.map(it -> it.to().host() + (it.isForced() ? " forced" : "")).orElse("none");
  }

  @ParameterizedTest
  @CsvSource({
    // the conditions of A, B and C; the target at once; the target after five seconds
    "HEALTHY,       HEALTHY,      HEALTHY,       none,     none",
    "COOLING_DOWN,  HEALTHY,      HEALTHY,       none,     none",
    "CATCHING_UP,   HEALTHY,      HEALTHY,       none,     none",
    "STARTING,      STARTING,     HEALTHY,       none,     c",
    "LACKS_ARCHIVE, STARTING,     DISK_FULL,     none,     none",
    "DISK_FULL,     COOLING_DOWN, HEALTHY,       c,        c",
    "DISK_FULL,     DISK_FULL,    LACKS_ARCHIVE, none,     none",
    "DISK_SLOW,     CATCHING_UP,  COOLING_DOWN,  c forced, c forced",
    "DISK_SLOW,     DISK_SLOW,    DISK_SLOW,     none,     none",
    "DISK_STALLED,  DISK_FULL,    HEALTHY,       c forced, c forced",
    "DISK_STALLED,  DISK_STALLED, HEALTHY,       c,        c",
    "DISK_STALLED,  DISK_STALLED, DISK_STALLED,  none,     none",
    "DISK_FAILING,  DISK_SLOW,    STOPPING,      b,        b",
    "DAMAGED,       DAMAGED,      STARTING,      c,        c",
    "STOPPING,      COOLING_DOWN, HEALTHY,       c,        c",
    "STOPPING,      STOPPING,     DISK_FAILING,  none,     none",
  })
  void anUnfitLeaderYieldsToTheBestMember(
      Condition a, Condition b, Condition c, String atOnce, String later) {
    var now = Map.of(A, in(a), B, in(b), C, in(c));
    assertThat(name(after(0, now))).isEqualTo(atOnce);
    assertThat(name(after(6, now))).isEqualTo(later);
  }

  /** The nodes do not all notice the stall in the same second. */
  @Test
  void aStallOfAllDisksMovesNothing() {
    Standing unaware = standing(HEALTHY, 4000, 2, OptionalLong.empty());
    assertThat(after(6, Map.of(A, in(DISK_STALLED), B, unaware, C, unaware))).isEmpty();
  }

  @Test
  void aLeaderStepsDownOnlyIfTheOthersCanElectAnother() {
    assertThat(name(after(0, Map.of(A, in(DISK_FAILING), B, in(HEALTHY))))).isEqualTo("b");
  }

  @Test
  void aLaggingMemberIsPassedOver() {
    lagging = Set.of(B);
    var now = Map.of(A, in(Condition.STOPPING), B, in(HEALTHY), C, in(Condition.COOLING_DOWN));
    assertThat(name(after(0, now))).isEqualTo("c");
  }

  @Test
  void theEndOfACutLinkYieldsToTheThirdNodeAfterFiveSeconds() {
    var cut = Map.of(A, reaching(1), C, reaching(2));
    assertThat(after(5, cut)).isEmpty();
    assertThat(after(1, cut)).contains(new Transfer(C, Reason.CONTACTS, false));
    assertThat(after(0, Map.of(A, reaching(2), C, reaching(2)))).as("after healing").isEmpty();
  }

  @Test
  void aLoadingLeaderYieldsLater() {
    isLoading = true;
    assertThat(after(17, Map.of(A, reaching(0), C, reaching(1)))).isEmpty();
    assertThat(name(after(1, Map.of(A, reaching(0), C, reaching(1))))).isEqualTo("c");
  }

  @Test
  void contactsCountMoreThanSpeed() {
    var now =
        Map.of(
            A, standing(HEALTHY, 0, 2, OptionalLong.of(400)),
            B, standing(HEALTHY, 0, 1, OptionalLong.of(1)),
            C, standing(HEALTHY, 0, 3, OptionalLong.of(400)));
    assertThat(name(after(6, now))).isEqualTo("c");
  }

  @Test
  void countsThatFlickerOnAStarvedMachineMoveNothing() {
    for (int time = 0; time < 20; time++) {
      assertThat(after(5, Map.of(A, reaching(1), B, reaching(1), C, reaching(2)))).isEmpty();
      assertThat(after(1, Map.of(A, reaching(1), B, reaching(2)))).isEmpty();
    }
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    // the wait of all disks; the round trips AB, AC and BC; who should lead instead of A
    "healthy,                       5,   1,   1,   1,  none",
    "a slow link to both followers, 5,   200, 200, 1,  b",
    "the same with slow disks,      100, 200, 200, 1,  none",
    "a slow link to one follower,   5,   200, 1,   1,  none",
    "three regions,                 5,   150, 80,  70, none",
  })
  void aLeaderYieldsOnlyToAMemberThatWouldCommitMuchFaster(
      String name, int disk, int ab, int ac, int bc, String expected) {
    var reports =
        Map.of(
            A, new Latencies(List.of(new RoundTrip(B, ab), new RoundTrip(C, ac))),
            B, new Latencies(List.of(new RoundTrip(A, ab), new RoundTrip(C, bc))),
            C, new Latencies(List.of(new RoundTrip(A, ac), new RoundTrip(B, bc))));
    var now =
        Map.of(
            A,
            measured(A, disk, reports),
            B,
            measured(B, disk, reports),
            C,
            measured(C, disk, reports));
    assertThat(name(after(6, now))).as(name).isEqualTo(expected);
  }

  @Test
  void aMemberThatHasNotMeasuredAMajorityIsNeitherFastNorSlow() {
    var reports =
        Map.of(A, new Latencies(List.of(new RoundTrip(B, 900))), B, new Latencies(List.of()));
    assertThat(after(6, Map.of(A, measured(A, 0, reports), B, measured(B, 0, reports)))).isEmpty();
    assertThat(after(6, Map.of(B, measured(A, 0, reports), A, measured(B, 0, reports)))).isEmpty();
  }

  private static Standing measured(Endpoint node, int disk, Map<Endpoint, Latencies> reports) {
    return standing(HEALTHY, disk, 2, Latencies.quorumMillis(node, ALL, reports));
  }

  @Test
  void aLeaderWhoseReplicaMovesYieldsToAMemberThatStaysOnceItHasLoadedItsTopics() {
    isMoving = true;
    var leaving = new Standing(in(HEALTHY).health(), OptionalLong.empty(), false);
    var now = Map.of(A, leaving, B, leaving, C, in(Condition.COOLING_DOWN));
    assertThat(after(0, now)).contains(new Transfer(C, Reason.REPLICA_MOVE, false));
    isLoading = true;
    assertThat(after(0, now)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    // the conditions of A, B and C; the contacts of B; whether the group moves to B
    "HEALTHY,      HEALTHY,      DISK_SLOW,    2, b",
    "HEALTHY,      HEALTHY,      HEALTHY,      1, none",
    "HEALTHY,      COOLING_DOWN, COOLING_DOWN, 2, none",
    "COOLING_DOWN, COOLING_DOWN, HEALTHY,      2, none",
    "COOLING_DOWN, COOLING_DOWN, COOLING_DOWN, 2, b",
    "CATCHING_UP,  CATCHING_UP,  CATCHING_UP,  2, none",
  })
  void aBalancerMayMoveAGroupOnlyToOneOfTheBestMembers(
      Condition a, Condition b, Condition c, int contacts, String expected) {
    proposed = Optional.of(B);
    Standing target = standing(b, 0, contacts, OptionalLong.empty());
    assertThat(name(after(0, Map.of(A, in(a), B, target, C, in(c))))).isEqualTo(expected);
  }

  @Test
  void leadershipSettlesWhileTheStandingsStayTheSame() {
    long seed = Seeds.first();
    var random = new Random(seed);
    for (int run = 0; run < 20_000; run++) {
      var now = Map.of(A, any(random), B, any(random), C, any(random));
      Set<Endpoint> former = new HashSet<>();
      for (Optional<Endpoint> leader = Optional.of(A); leader.isPresent(); ) {
        assertThat(former.add(leader.get())).as("seed %d: %s", seed, now).isTrue();
        var group = new Group(leader.get(), 3, now, Collections.nCopies(6, now), false, false);
        leader = LeaderPolicy.decide(group, Set.of(), Optional.empty()).map(Transfer::to);
      }
    }
  }

  private static Standing any(Random random) {
    Condition[] all = Condition.values();
    return standing(
        random.nextBoolean() ? HEALTHY : all[random.nextInt(all.length)],
        (1L << random.nextInt(12)) - 1,
        random.nextInt(3),
        OptionalLong.of(1L << random.nextInt(10)));
  }
}
