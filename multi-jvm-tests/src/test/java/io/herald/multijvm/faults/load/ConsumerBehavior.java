package io.herald.multijvm.faults.load;

import java.time.Duration;
import java.util.Optional;

/**
 * How a consumer treats the messages that it does not finish.
 *
 * @param requeuedPerThousand how many it requeues, half of them with a delay
 * @param keptPerThousand how many it touches and keeps until its connection closes or they time out
 * @param messageTimeout the message timeout; empty for the broker's default
 */
record ConsumerBehavior(
    int requeuedPerThousand, int keptPerThousand, Optional<Duration> messageTimeout) {
  /** A realistic consumer. */
  static final ConsumerBehavior UNRELIABLE = new ConsumerBehavior(150, 2, Optional.empty());

  /** Keeps no message in flight, which would stop an ordered channel until its timeout. */
  static final ConsumerBehavior PROMPT = new ConsumerBehavior(100, 0, Optional.empty());

  /** Finishes all. */
  static final ConsumerBehavior DRAINING = new ConsumerBehavior(0, 0, Optional.empty());

  /** Most messages time out at least once. */
  static final ConsumerBehavior FORGETFUL =
      new ConsumerBehavior(100, 500, Optional.of(Duration.ofSeconds(1)));
}
