package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class DeadLetterBackoffTest {
  private final Throwable full = new CompletionException(BrokerException.notStored("full"));
  private final DeadLetterBackoff backoff = new DeadLetterBackoff();

  /** When the messages return, in milliseconds after the first of these failures. */
  private List<Long> returns(Throwable failure, int count) {
    List<Long> times = new ArrayList<>();
    Duration now = Duration.ZERO;
    for (int n = 0; n < count; n++) {
      if (backoff.failed(failure)) {
        times.add(now.toMillis());
      }
      now = now.plus(backoff.delay());
    }
    return times;
  }

  @Test
  void messagesReturnAfterFifteenSecondsOfRejectionsAndThenWithEachOne() {
    assertThat(returns(full, 9)).hasSize(4).startsWith(15_500L);
  }

  @Test
  void outagesAndUnknownOutcomesNeverReturnMessages() {
    assertThat(returns(BrokerException.unknown("failover"), 9)).isEmpty();
    assertThat(returns(new BrokerException(Reason.NOT_AVAILABLE, "moving"), 9)).isEmpty();
    assertThat(returns(new TimeoutException(), 9)).isEmpty();
    assertThat(returns(full, 1)).isEmpty();
  }

  @Test
  void onlyUninterruptedRejectionsCount() {
    assertThat(returns(full, 9)).isNotEmpty();
    backoff.idle();
    assertThat(returns(full, 1)).isEmpty();
    backoff.succeeded();
    assertThat(returns(full, 5)).isEmpty();
  }
}
