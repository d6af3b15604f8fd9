package io.herald.tools.pipe;

import java.time.Duration;

/** Detects that an output has stopped responding to all requests. Thread-safe. */
final class StallDetector {
  private int unanswered;
  private long since; // the last response, or the first request after it

  synchronized void requestSent(long now) {
    if (unanswered == 0) {
      since = now;
    }
    unanswered++;
  }

  synchronized void responseReceived(long now) {
    unanswered--;
    since = now;
  }

  /** The time without a response; zero if none is pending. */
  synchronized Duration stalledFor(long now) {
    return unanswered == 0 ? Duration.ZERO : Duration.ofNanos(now - since);
  }
}
