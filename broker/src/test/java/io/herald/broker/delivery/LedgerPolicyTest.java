package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.ChannelSettings;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Examples of a channel's policy; {@link ChannelLedgerModelTest} checks the combinations. */
class LedgerPolicyTest extends LedgerFixture {
  private static final long HOUR = 3_600_000;

  private void configure(String... settings) {
    Map<String, String> values = new HashMap<>();
    for (String setting : settings) {
      String[] parts = setting.split("=", 2);
      values.put(parts[0], parts[1]);
    }
    ledger.policy(Policy.of(ChannelSettings.of(values)));
  }

  @Test
  void theWaitDoublesAndTheLastFailureIsDeadLetteredAtOnce() {
    configure("retry-delay=1s");
    ledger.limitAttempts(4);
    consumer(1, 1);
    offer(1);
    long now = NOW;
    for (long expected : new long[] {1000, 2000, 4000}) {
      ledger.requeue(1, 0, 0, now);
      long due = ledger.view().at(0).untilMillis();
      assertThat(due - now).isBetween(expected * 8 / 10, expected * 12 / 10);
      now = due;
      redeliverAll(now);
    }
    ledger.requeue(1, 0, 0, now);
    assertThat(ledger.hasDeadLetters()).isTrue();
  }

  @Test
  void aWaitingRetryLeavesItsSlotToAnotherMessage() {
    configure("retry-delay=1m", "max-in-flight=2");
    consumer(1, 10);
    consumer(2, 10);
    assertThat(offer(5)).isEqualTo(2);
    assertThat(ledger.view().processable(3)).isEqualTo(2);
    ledger.requeue(1, 0, 0, NOW);
    assertThat(offer(3)).isEqualTo(1);
  }

  @Test
  void aClientsOwnTimeoutWinsUpToTheCap() {
    consumer(1, 1);
    configure("msg-timeout=2h");
    assertThat(ledger.applyTimeout(1, TIMEOUT, false)).isEqualTo(2 * HOUR);
    assertThat(ledger.applyTimeout(1, 5000, true)).isEqualTo(5000);
    assertThat(ledger.applyTimeout(1, 5 * HOUR, true)).isEqualTo(4 * HOUR);
    configure("max-msg-timeout=10s");
    assertThat(ledger.applyTimeout(1, TIMEOUT, false)).isEqualTo(10_000);
    assertThat(ledger.applyTimeout(1, TIMEOUT, true)).isEqualTo(10_000);
    configure();
    assertThat(ledger.applyTimeout(1, TIMEOUT, false)).isEqualTo(TIMEOUT);
  }

  @Test
  void touchesExtendAJobBeyondTheNodesCapAndReportTheChannels() {
    configure("msg-timeout=1h", "max-msg-timeout=2h");
    consumer(1, 1);
    var unused = ledger.applyTimeout(1, TIMEOUT, false);
    offer(1);
    LedgerView view = ledger.view();
    ledger.touch(1, 0, NOW + HOUR / 2);
    assertThat(view.at(0).untilMillis()).isEqualTo(NOW + 3 * HOUR / 2);
    assertThat(view.isAtMaxTimeout(view.at(0))).isFalse();
    ledger.touch(1, 0, NOW + HOUR + 1000);
    assertThat(view.at(0).untilMillis()).isEqualTo(NOW + 2 * HOUR);
    assertThat(view.isAtMaxTimeout(view.at(0))).isTrue();
  }

  @Test
  void theTimeOfASlowDeliveryIsStoredEvenIfAnotherPartitionMadeIt() {
    ledger.notePaced(NOW);
    assertThat(ledger.hasChanges()).isTrue();
    ledger = ledgerFrom(flushed(new StoredCursor().state()));
    RateBudget budget = new RateBudget();
    budget.emptyAt(ledger.counters().pacedMillis());
    budget.set(1.0 / 3600, 0);
    assertThat(budget.allowed(1, NOW + HOUR - 1000)).isZero();
    assertThat(budget.allowed(1, NOW + HOUR + 1000)).isOne();
  }
}
