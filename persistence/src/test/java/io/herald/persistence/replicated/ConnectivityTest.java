package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ConnectivityTest {
  private static final Endpoint B = Endpoint.parse("b:4550");
  private static final Endpoint C = Endpoint.parse("c:4550");

  private final Connectivity connectivity = new Connectivity();
  private boolean isLoading;

  private List<Endpoint> poll(int second, int own, Map<Endpoint, Integer> others) {
    return connectivity.onPoll(own, others, isLoading, TimeUnit.SECONDS.toNanos(second));
  }

  @Test
  void theEndOfACutLinkYieldsToTheThirdNodeAfterFiveSeconds() {
    for (int second = 0; second < 5; second++) {
      assertThat(poll(second, 1, Map.of(C, 2))).isEmpty();
    }
    assertThat(poll(5, 1, Map.of(C, 2))).containsExactly(C);
    assertThat(poll(6, 2, Map.of(B, 2, C, 2))).as("after healing").isEmpty();
  }

  @Test
  void aLoadingNodeYieldsLater() {
    isLoading = true;
    for (int second = 0; second <= 15; second++) {
      assertThat(poll(second, 0, Map.of(C, 1))).isEmpty();
    }
    assertThat(poll(16, 0, Map.of(C, 1))).containsExactly(C);
  }

  @Test
  void pausesOfThisNodeDoNotCountAsLostContact() {
    for (int poll = 0; poll < 5; poll++) {
      assertThat(poll(10 * poll, 0, Map.of(C, 1))).isEmpty();
    }
  }

  @Test
  void theBestConnectedNodeComesFirst() {
    List<Endpoint> better = List.of();
    for (int second = 0; second <= 5; second++) {
      better = poll(second, 0, Map.of(B, 2, C, 3));
    }
    assertThat(better).containsExactly(C, B);
  }

  @Test
  void aDeadNodeMovesNothingEvenIfThisNodeNoticesItFirst() {
    for (int second = 0; second < 60; second++) {
      assertThat(poll(second, 1, Map.of(C, second < 4 ? 2 : 1))).isEmpty();
    }
  }

  @Test
  void aLinkIsUnstableWhileItsConnectionsKeepBreaking() {
    for (int second = 0; second < 120; second++) {
      Set<Endpoint> broken = new HashSet<>();
      if (second <= 64 && second % 8 == 0) {
        broken.add(B);
      }
      if (second % 20 == 0) { // restarts
        broken.add(C);
      }
      assertThat(connectivity.onBreaks(broken, TimeUnit.SECONDS.toNanos(second)))
          .as("second %d", second)
          .isEqualTo(second >= 24 && second <= 94 ? Set.of(B) : Set.of());
    }
  }

  @Test
  void countsThatFlickerOnAStarvedMachineMoveNothing() {
    for (int poll = 0; poll < 60; poll++) {
      Map<Endpoint, Integer> others = poll % 3 == 0 ? Map.of(B, 2) : Map.of(B, 1, C, 2);
      assertThat(poll(10 * poll, 1, others)).isEmpty();
    }
  }
}
