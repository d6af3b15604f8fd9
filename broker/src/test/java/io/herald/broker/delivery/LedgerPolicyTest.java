package io.herald.broker.delivery;

import static io.herald.broker.delivery.Policy.Timeout.ANNOUNCED;
import static io.herald.broker.delivery.Policy.Timeout.DEFAULT;
import static io.herald.broker.delivery.Policy.Timeout.OWN;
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
      Ledgers.requeue(ledger, 1, 0, 0, now);
      long due = ledger.view().at(0).untilMillis();
      assertThat(due - now).isBetween(expected * 8 / 10, expected * 12 / 10);
      now = due;
      redeliverAll(now);
    }
    Ledgers.requeue(ledger, 1, 0, 0, now);
    assertThat(ledger.hasDeadLetters()).isTrue();
  }

  @Test
  void aWaitingRetryLeavesItsSlotToAnotherMessage() {
    configure("retry-delay=1m", "max-in-flight=2");
    consumer(1, 10);
    consumer(2, 10);
    assertThat(offer(5)).isEqualTo(2);
    assertThat(ledger.view().processable(3)).isEqualTo(2);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    assertThat(offer(3)).isEqualTo(1);
  }

  @Test
  void aClientsOwnTimeoutWinsUpToTheCap() {
    consumer(1, 1);
    configure("msg-timeout=2h");
    assertThat(ledger.applyTimeout(1, TIMEOUT, DEFAULT)).isEqualTo(2 * HOUR);
    assertThat(ledger.applyTimeout(1, 5000, OWN)).isEqualTo(5000);
    assertThat(ledger.applyTimeout(1, 5 * HOUR, OWN)).isEqualTo(4 * HOUR);
    configure("max-msg-timeout=10s");
    assertThat(ledger.applyTimeout(1, TIMEOUT, DEFAULT)).isEqualTo(10_000);
    assertThat(ledger.applyTimeout(1, TIMEOUT, OWN)).isEqualTo(10_000);
    configure();
    assertThat(ledger.applyTimeout(1, TIMEOUT, DEFAULT)).isEqualTo(TIMEOUT);
  }

  @Test
  void aTimeoutThatAClientTouchesByIsNeverShortened() {
    consumer(1, 1);
    configure("msg-timeout=2s");
    assertThat(ledger.applyTimeout(1, TIMEOUT, DEFAULT)).isEqualTo(2000);
    assertThat(ledger.applyTimeout(1, TIMEOUT, ANNOUNCED)).isEqualTo(TIMEOUT);
    configure("msg-timeout=2h");
    assertThat(ledger.applyTimeout(1, TIMEOUT, ANNOUNCED)).isEqualTo(2 * HOUR);
  }

  @Test
  void aRequestedDelayIsNeitherCutNorDropped() {
    configure("retry-delay=1s", "max-retry-delay=1m");
    consumer(1, 4);
    offer(4);
    for (long offset = 0; offset < LIMITS.maxDeferred(); offset++) {
      assertThat(Ledgers.requeue(ledger, 1, offset, HOUR, NOW)).isTrue();
      assertThat(ledger.view().at(offset).untilMillis()).isEqualTo(NOW + HOUR);
    }
    assertThat(Ledgers.requeue(ledger, 1, 3, HOUR, NOW)).isFalse();
  }

  @Test
  void onlyAFailureWaitsForTheRetryDelay() {
    configure("retry-delay=1m");
    consumer(1, 3);
    offer(3);
    ledger.postpone(0);
    Ledgers.requeue(ledger, 1, 0, 200, NOW);
    ledger.removeConsumer(1);
    assertThat(ledger.view().at(0).untilMillis()).isEqualTo(NOW + 200);
    assertThat(ledger.redeliverable(NOW)).isEqualTo(2);
  }

  @Test
  void touchesExtendAJobBeyondTheNodesCapAndReportTheChannels() {
    configure("msg-timeout=1h", "max-msg-timeout=2h");
    consumer(1, 1);
    var unused = ledger.applyTimeout(1, TIMEOUT, DEFAULT);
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
