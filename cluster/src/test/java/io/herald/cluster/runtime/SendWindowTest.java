package io.herald.cluster.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.api.Test;

/** Keeps a window full on a simulated link. */
class SendWindowTest {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1000 * MILLI;
  private static final int PART = 16 << 10;
  private static final int MINIMUM = 256 << 10;

  private final SendWindow window = new SendWindow(MINIMUM);
  private final Deque<Long> repliesDue = new ArrayDeque<>();
  private long now = -100 * SECOND; // monotonic time may be negative
  private long linkBusyUntil = now;

  /** Sends for three seconds, and returns the bytes that were completed in the last one. */
  private long saturate(long roundTripMillis, long bytesPerSecond) {
    long end = now + 3 * SECOND;
    long completed = 0;
    while (now < end) {
      while (inFlight() + PART <= window.bytes()) {
        linkBusyUntil = Math.max(now, linkBusyUntil) + PART * SECOND / bytesPerSecond;
        repliesDue.add(linkBusyUntil + roundTripMillis * MILLI);
        window.update(inFlight(), now);
      }
      completeNext();
      completed += now > end - SECOND ? PART : 0;
    }
    return completed;
  }

  private long inFlight() {
    return (long) PART * repliesDue.size();
  }

  private void completeNext() {
    now = Math.max(now, repliesDue.remove());
    window.update(inFlight(), now);
  }

  private void pause() {
    while (!repliesDue.isEmpty()) {
      completeNext();
    }
    now += 60 * SECOND;
  }

  @Test
  void aLongLinkIsFilled() {
    assertThat(saturate(80, 48_000_000)).isGreaterThan(47_000_000);
    assertThat(window.bytes()).isLessThan(48_000_000 / 3);
  }

  @Test
  void aShortLinkKeepsTheMinimum() {
    assertThat(saturate(1, 48_000_000)).isGreaterThan(47_000_000);
    assertThat(window.bytes()).isEqualTo(MINIMUM);
  }

  @Test
  void aSlowLinkQueuesAtMostASecond() {
    saturate(400, 1_250_000);
    assertThat(saturate(400, 1_250_000)).isGreaterThan(1_200_000);
    assertThat(window.bytes()).isLessThan(1_250_000 + PART);
  }

  @Test
  void theWindowShrinksWhenTheLinkSlowsDown() {
    saturate(80, 48_000_000);
    for (int n = 0; n < 6; n++) {
      saturate(80, 1_250_000);
    }
    assertThat(window.bytes()).isLessThan(500_000);
  }

  @Test
  void afterAPauseThePathIsMeasuredAgain() {
    saturate(1, 48_000_000);
    pause();
    assertThat(saturate(80, 48_000_000)).isGreaterThan(47_000_000);
    pause();
    window.update(PART, now);
    assertThat(window.bytes()).isEqualTo(MINIMUM);
  }
}
