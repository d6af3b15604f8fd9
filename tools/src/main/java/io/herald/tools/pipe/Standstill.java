package io.herald.tools.pipe;

import java.time.Duration;

/** Notices that an output no longer answers, whatever the request. Thread-safe. */
final class Standstill {
  private int unanswered;
  private long since; // the last answer, or the first request after it

  synchronized void asked(long now) {
    if (unanswered == 0) {
      since = now;
    }
    unanswered++;
  }

  synchronized void answered(long now) {
    unanswered--;
    since = now;
  }

  /** How long there has been no answer; zero if none is awaited. */
  synchronized Duration lasts(long now) {
    return unanswered == 0 ? Duration.ZERO : Duration.ofNanos(now - since);
  }
}
