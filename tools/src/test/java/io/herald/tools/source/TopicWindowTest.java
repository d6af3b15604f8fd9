package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.tools.source.TopicWindow.Share;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class TopicWindowTest {
  private static final int WINDOW = 32 << 20;
  private static final int SMALL = 500;
  private static final int LARGE = 1 << 20;

  private final TopicWindow window = new TopicWindow(WINDOW);
  private final Share share = window.share(65_536, 0);

  /** Passes small messages through the window, and then receives one more. */
  private static void pass(Share through, int messages, long nowNanos) {
    through.add(messages, (long) messages * SMALL, nowNanos);
    for (int n = 0; n < messages; n++) {
      through.release(SMALL);
    }
    through.add(1, SMALL, nowNanos);
  }

  @Test
  void theReadyCountFollowsTheOutputUpToTheWindow() {
    assertThat(share.readyCount()).isEqualTo(16);
    pass(share, 1, 0);
    assertThat(share.readyCount()).isEqualTo(2_500);
    pass(share, 100_000, 0);
    assertThat(share.readyCount()).isBetween(50_000, WINDOW / SMALL);
    pass(share, 1, Duration.ofSeconds(10).toNanos());
    assertThat(share.readyCount()).isEqualTo(2_500);
  }

  @Test
  void largeMessagesLowerTheReadyCountAndThenWait() {
    share.add(1, LARGE, 0);
    assertThat(share.readyCount()).isEqualTo(28);
    share.add(32, 32L * LARGE, 0);
    assertThat(share.hasRoom()).isFalse();
    share.release(LARGE);
    assertThat(share.hasRoom()).isTrue();
  }

  @Test
  void aTopicGetsWhatTheOthersLeaveAndAtLeastItsShare() {
    Share other = window.share(65_536, 0);
    share.add(1, LARGE / 4, 0);
    assertThat(share.readyCount()).isEqualTo(112);
    share.add(200, 50L * LARGE, 0);
    other.add(1, LARGE / 4, 0);
    assertThat(other.readyCount()).isEqualTo(56);
    assertThat(other.hasRoom()).isTrue();
    assertThat(share.hasRoom()).isFalse();
  }

  @Test
  void theNsqToolsKeepTheirReadyCount() {
    Share fixed = TopicWindow.fixed().share(10_000, 0);
    assertThat(fixed.readyCount()).isEqualTo(10_000);
    fixed.add(1_000, 1_000L * LARGE, 0);
    assertThat(fixed.readyCount()).isEqualTo(10_000);
    assertThat(fixed.hasRoom()).isTrue();
  }
}
