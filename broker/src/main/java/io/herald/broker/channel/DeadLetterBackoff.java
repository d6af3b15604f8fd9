package io.herald.broker.channel;

import io.herald.broker.request.BrokerException;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.concurrent.Failures;
import io.herald.common.retry.Backoff;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/**
 * Decides when to retry a failed write of dead letters, and when to stop retrying. Retrying forever
 * could deadlock, because a full dead-letter topic or disk may regain space only when the source
 * channel makes progress.
 */
final class DeadLetterBackoff {
  private static final Backoff BACKOFF =
      new Backoff(Duration.ofMillis(500), Duration.ofSeconds(30));

  private int retries;
  private Duration delay = Duration.ZERO;
  private Duration rejectedFor; // null unless the last write was rejected

  /** The delay after the last write; zero if it succeeded. */
  Duration delay() {
    return delay;
  }

  void succeeded() {
    retries = 0;
    delay = Duration.ZERO;
    rejectedFor = null;
  }

  /** Forgets earlier rejections, because no dead letter is left to retry. */
  void idle() {
    rejectedFor = null;
  }

  /** Records a failed write; returns whether the messages should return to their channel. */
  boolean failed(Throwable failure) {
    if (!isRejection(failure)) {
      rejectedFor = null;
    } else {
      rejectedFor = rejectedFor == null ? Duration.ZERO : rejectedFor.plus(delay);
    }
    delay = BACKOFF.delay(retries++);
    if (rejectedFor == null) {
      return false;
    }
    if (rejectedFor.compareTo(Timeouts.LEADER_WAIT) >= 0) {
      return true;
    }
    // Cap the delay, so that it does not postpone returning the messages to their channel.
    delay =
        Collections.min(
            List.of(delay, Timeouts.LEADER_WAIT.minus(rejectedFor).plus(BACKOFF.min())));
    return false;
  }

  private static boolean isRejection(Throwable failure) {
    return Failures.unwrap(failure) instanceof BrokerException rejection
        && switch (rejection.reason()) {
          case OUTCOME_UNKNOWN, NOT_AVAILABLE, EXITING -> false;
          default -> true;
        };
  }
}
