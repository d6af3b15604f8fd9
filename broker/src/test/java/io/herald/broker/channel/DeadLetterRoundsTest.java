package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class DeadLetterRoundsTest {
  private final DeadLetterRounds rounds = new DeadLetterRounds();

  /** The sizes of the next rounds, while a backlog of such dead letters waits. */
  private List<Integer> drain(int count, int bytes) {
    List<Integer> sizes = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      sizes.add(rounds.size());
      int fitting = Math.min(rounds.size(), (DeadLetterRounds.BYTES_MAX - 1) / bytes + 1);
      rounds.succeeded(fitting, (long) fitting * bytes);
    }
    return sizes;
  }

  @Test
  void roundsGrowOnlyWithABacklogAndAreSmallAfterAFailure() {
    rounds.succeeded(3, 1200);
    assertThat(drain(6, 400)).containsExactly(64, 128, 256, 512, 1024, 1024);
    rounds.failed();
    assertThat(rounds.size()).isEqualTo(64);
  }

  @Test
  void largeMessagesAreNotReadForRoundsThatHaveNoRoomForThem() {
    assertThat(drain(3, 256 << 10)).containsExactly(64, 4, 4);
    assertThat(drain(3, 3 << 20)).containsExactly(4, 1, 1);
    assertThat(drain(3, 400)).containsExactly(1, 2, 4);
  }
}
