package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.LeaderRanking.Standing;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.membership.Latencies.RoundTrip;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** This node is A. */
class LeaderRankingTest {
  private static final Endpoint A = Endpoint.parse("a:4550");
  private static final Endpoint B = Endpoint.parse("b:4550");
  private static final Endpoint C = Endpoint.parse("c:4550");

  private final LeaderRanking ranking = new LeaderRanking();
  private boolean isLoading;

  private static Standing reaching(int contacts) {
    return new Standing(contacts, OptionalLong.empty());
  }

  private List<Endpoint> after(int rounds, Standing own, Map<Endpoint, Standing> others) {
    for (int round = 1; round < rounds; round++) {
      var unused = ranking.onRound(own, others, isLoading);
    }
    return ranking.onRound(own, others, isLoading);
  }

  @Test
  void theEndOfACutLinkYieldsToTheThirdNodeAfterFiveSeconds() {
    assertThat(after(5, reaching(1), Map.of(C, reaching(2)))).isEmpty();
    assertThat(after(1, reaching(1), Map.of(C, reaching(2)))).containsExactly(C);
    assertThat(after(1, reaching(2), Map.of(C, reaching(2)))).as("after healing").isEmpty();
  }

  @Test
  void aLoadingNodeYieldsLater() {
    isLoading = true;
    assertThat(after(17, reaching(0), Map.of(C, reaching(1)))).isEmpty();
    assertThat(after(1, reaching(0), Map.of(C, reaching(1)))).containsExactly(C);
  }

  @Test
  void contactsCountMoreThanSpeed() {
    var own = new Standing(2, OptionalLong.of(400));
    var others =
        Map.of(B, new Standing(1, OptionalLong.of(1)), C, new Standing(3, OptionalLong.of(400)));
    assertThat(after(6, own, others)).containsExactly(C);
  }

  @Test
  void countsThatFlickerOnAStarvedMachineMoveNothing() {
    for (int time = 0; time < 20; time++) {
      assertThat(after(5, reaching(1), Map.of(B, reaching(1), C, reaching(2)))).isEmpty();
      assertThat(after(1, reaching(1), Map.of(B, reaching(2)))).isEmpty();
    }
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    // the fsyncs of A, B and C; the round trips AB, AC and BC; who should lead instead of A
    "healthy,                          5,    5,    5,    1,   1,   1,   ''",
    "a slow disk,                      200,  5,    10,   1,   1,   1,   BC",
    "a disk that is a little slower,   40,   0,    0,    1,   1,   1,   ''",
    "two slow disks,                   200,  200,  5,    1,   1,   1,   ''",
    "all disks slow,                   3000, 1500, 2000, 1,   1,   1,   ''",
    "a slow follower,                  5,    900,  5,    1,   1,   1,   ''",
    "a slow link to both followers,    5,    5,    5,    200, 200, 1,   BC",
    "a slow link to one follower,      5,    5,    5,    200, 1,   1,   ''",
    "three regions,                    5,    5,    5,    150, 80,  70,  ''",
    "the near follower has a bad disk, 5,    900,  5,    1,   200, 200, ''",
  })
  void aLeaderYieldsOnlyToAMemberThatWouldCommitMuchFaster(
      String name, int a, int b, int c, int ab, int ac, int bc, String expected) {
    var reports =
        Map.of(
            A, new Latencies(a, List.of(new RoundTrip(B, ab), new RoundTrip(C, ac))),
            B, new Latencies(b, List.of(new RoundTrip(A, ab), new RoundTrip(C, bc))),
            C, new Latencies(c, List.of(new RoundTrip(A, ac), new RoundTrip(B, bc))));
    var others = Map.of(B, standing(B, reports), C, standing(C, reports));
    assertThat(after(6, standing(A, reports), others))
        .as(name)
        .containsExactlyInAnyOrderElementsOf(expected.isEmpty() ? List.of() : List.of(B, C));
  }

  @Test
  void aMemberThatHasNotMeasuredAMajorityIsNeitherFastNorSlow() {
    var reports =
        Map.of(A, new Latencies(900, List.of(new RoundTrip(B, 1))), B, new Latencies(0, List.of()));
    assertThat(after(6, standing(A, reports), Map.of(B, standing(B, reports)))).isEmpty();
    assertThat(after(6, standing(B, reports), Map.of(A, standing(A, reports)))).isEmpty();
  }

  private static Standing standing(Endpoint node, Map<Endpoint, Latencies> reports) {
    return new Standing(2, Latencies.commitMillis(node, List.of(A, B, C), reports));
  }
}
