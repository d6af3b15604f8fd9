package io.herald.broker.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Test;

class PollBudgetTest {
  private static final int WAITS = 100_000;

  private final PollBudget budget = new PollBudget();

  /**
   * The fraction of waits during which a loop polls, given the length of the nth wait in
   * microseconds.
   */
  private double polledShare(IntUnaryOperator micros) {
    int polls = 0;
    for (int n = 0; n < WAITS; n++) {
      if (budget.allowsPolling()) {
        budget.polled(Math.min(PollBudget.POLL_MAX, 1000L * micros.applyAsInt(n)));
        polls++;
      } else {
        budget.slept();
      }
    }
    return (double) polls / WAITS;
  }

  @Test
  void aLoopPollsForAFastClientThatIsOccasionallySlow() {
    assertThat(polledShare(n -> n % 100 == 0 ? 5000 : 10)).isGreaterThan(0.95);
  }

  @Test
  void aLoopRarelyPollsIfSleepingIsCheaper() {
    assertThat(polledShare(n -> 60)).isLessThan(0.01);
    assertThat(polledShare(n -> n % 2 == 0 ? 1 : 5000)).isLessThan(0.01);
  }

  @Test
  void aLoopStopsPollingImmediatelyAfterALongPreemption() {
    assertThat(polledShare(n -> 1)).isGreaterThan(0.95);
    budget.polled(1_000_000);
    assertThat(budget.allowsPolling()).isFalse();
  }

  @Test
  void aLoopStopsPollingAfterTenFailuresRegardlessOfEarlierSuccesses() {
    assertThat(polledShare(n -> 1)).isGreaterThan(0.95);
    for (int n = 0; n < 10; n++) {
      budget.polled(PollBudget.POLL_MAX);
    }
    assertThat(budget.allowsPolling()).isFalse();
  }
}
