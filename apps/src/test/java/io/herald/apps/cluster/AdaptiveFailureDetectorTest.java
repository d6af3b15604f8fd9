package io.herald.apps.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("fast")
class AdaptiveFailureDetectorTest {
  private long now = 1;
  private double load;
  private final AdaptiveFailureDetector detector =
      new AdaptiveFailureDetector(Duration.ofSeconds(4), () -> now, () -> load);

  private boolean isAliveAfter(int seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
    return detector.isAvailable();
  }

  private void hear(int heartbeats, int everySeconds) {
    for (int i = 0; i < heartbeats; i++) {
      now += Duration.ofSeconds(everySeconds).toNanos();
      detector.heartbeat();
    }
  }

  @Test
  void aSilentNodeIsDeadAfterTheTimeInTheSettings() {
    assertThat(isAliveAfter(100)).as("no heartbeat has arrived yet").isTrue();
    hear(100, 1);
    assertThat(isAliveAfter(4)).isTrue();
    assertThat(isAliveAfter(1)).isFalse();
    detector.heartbeat();
    assertThat(isAliveAfter(1)).isTrue();
  }

  @Test
  void aNodeWhoseProcessHasDiedIsDeadUntilItIsHeardAgain() {
    hear(100, 1);
    assertThat(detector.isSilent()).isFalse();
    assertThat(isAliveAfter(2)).isTrue();
    assertThat(detector.isSilent()).isTrue();
    detector.died();
    assertThat(isAliveAfter(0)).isFalse();
    detector.heartbeat();
    assertThat(isAliveAfter(0)).isTrue();
    detector.died();
    assertThat(isAliveAfter(1)).as("refuses connections, but lives").isTrue();
  }

  @Test
  void aNodeThatHasJustStartedOrWasSlowHasMoreTime() {
    hear(10, 1);
    assertThat(isAliveAfter(12)).isTrue();
    assertThat(isAliveAfter(1)).isFalse();
    hear(1, 100);
    assertThat(isAliveAfter(20)).isTrue();
    assertThat(isAliveAfter(1)).as("there is a limit").isFalse();
    hear(100, 1);
    assertThat(isAliveAfter(5)).as("after a while").isFalse();
  }

  @Test
  void anOverloadedMachineDoesNotBlameOthers() {
    hear(100, 1);
    load = 6;
    assertThat(isAliveAfter(12)).isTrue();
    assertThat(isAliveAfter(1)).isFalse();
  }
}
