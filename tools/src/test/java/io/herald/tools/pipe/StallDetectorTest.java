package io.herald.tools.pipe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class StallDetectorTest {
  @Test
  void measuresFromTheLastResponseWhileARequestIsPending() {
    StallDetector detector = new StallDetector();
    assertThat(detector.stalledFor(5)).isZero();
    detector.requestSent(10);
    detector.requestSent(20);
    assertThat(detector.stalledFor(30)).isEqualTo(Duration.ofNanos(20));
    detector.responseReceived(40);
    assertThat(detector.stalledFor(50)).isEqualTo(Duration.ofNanos(10));
    detector.responseReceived(60);
    assertThat(detector.stalledFor(70)).as("nothing is asked").isZero();
    detector.requestSent(80);
    assertThat(detector.stalledFor(90)).isEqualTo(Duration.ofNanos(10));
  }
}
