package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.ReadyCounts.Share;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ReadyCountsTest {
  private static final long IDLE = 10;
  private static final long TURN = 30;

  private final ReadyCounts counts = new ReadyCounts(IDLE, TURN);

  private static List<Share> shares(int... limits) {
    return Arrays.stream(limits).mapToObj(limit -> new Share(limit, 0)).toList();
  }

  private List<Integer> divided(List<Share> shares, int total, long now) {
    counts.divide(shares, total, now);
    return shares.stream().map(Share::count).toList();
  }

  @Test
  void allConnectionsGetAnEqualShareUpToTheBrokerLimit() {
    assertThat(divided(shares(2500, 2500, 2500), 200, 1)).containsExactly(67, 67, 66);
    assertThat(divided(shares(50, 2500), 200, 1)).containsExactly(50, 100);
    assertThat(divided(shares(2500, 2500), 0, 1)).containsExactly(0, 0);
    assertThat(divided(List.of(), 5, 1)).isEmpty();
  }

  @Test
  void withMoreConnectionsThanMessagesEachGetsATurn() {
    List<Share> shares = shares(9, 9, 9, 9, 9);
    Set<Integer> served = new HashSet<>();
    for (long now = 1; now < 100; now++) {
      List<Integer> ready = divided(shares, 2, now);
      assertThat(ready.stream().mapToInt(Integer::intValue).sum()).isEqualTo(2);
      IntStream.range(0, 5).filter(i -> ready.get(i) > 0).forEach(served::add);
    }
    assertThat(served).hasSize(5);
  }

  @Test
  void aBusyConnectionKeepsItsTurnLongerThanAnIdleOne() {
    List<Share> shares = shares(9, 9, 9);
    divided(shares, 2, 1);
    assertThat(shares.stream().map(Share::count)).containsExactly(1, 1, 0);
    shares.get(0).received(IDLE + 1);
    assertThat(divided(shares, 2, IDLE + 2)).containsExactly(1, 0, 1);
    shares.get(0).received(TURN + 1);
    shares.get(2).received(TURN + 1);
    assertThat(divided(shares, 2, TURN + 2)).containsExactly(0, 1, 1);
  }
}
