package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.herald.broker.delivery.RateBudget.Tokens;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Four partitions borrow from one budget over a network with random delays. */
class SharedRateTest {
  private static final int PARTITIONS = 4;
  private static final int MESSAGE_BYTES = 100;

  private final Random random = new Random(Seeds.first());
  private final RateBudget budget = new RateBudget();
  private final List<Partition> partitions = new ArrayList<>();
  private final List<Long> times = new ArrayList<>(); // of all deliveries
  private long now = 1_000_000_000;
  private boolean isBudgetDown;

  /** Acts only at the times that its loan asks for, or when a reply arrives, as a channel does. */
  private final class Partition {
    final RateLoan loan;
    boolean hasBacklog;
    boolean isReady = true;
    long delivered;
    long wakeAt;
    long replyAt = Long.MAX_VALUE;
    Tokens reply;

    Partition(RateLoan loan) {
      this.loan = loan;
    }

    void step() {
      if (now >= replyAt) {
        replyAt = Long.MAX_VALUE;
        loan.answered(reply, now);
      } else if (now < wakeAt) {
        return;
      }
      int count = hasBacklog && isReady ? loan.allowed(MESSAGE_BYTES, now) : 0;
      for (int n = 0; n < count; n++) {
        loan.used(1, MESSAGE_BYTES);
        times.add(now);
        delivered++;
      }
      RateLoan.Request request = loan.request(hasBacklog, now);
      if (request != null && !isBudgetDown) {
        reply =
            budget.exchange(partitions.indexOf(this), request.returned(), request.wantsMore(), now);
        replyAt = now + 1 + random.nextInt(4);
      }
      wakeAt = loan.nextMillis();
    }
  }

  private void start(double messagesPerSecond, double bytesPerSecond, int withBacklog) {
    budget.set(messagesPerSecond, bytesPerSecond);
    for (int n = 0; n < PARTITIONS; n++) {
      partitions.add(new Partition(new RateLoan(messagesPerSecond, bytesPerSecond, PARTITIONS)));
      partitions.get(n).hasBacklog = n >= PARTITIONS - withBacklog;
    }
  }

  private void run(int seconds) {
    for (long end = now + 1000L * seconds; now < end; now++) {
      partitions.forEach(Partition::step);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0.5, 0, 4, 100",
    "0.5, 0, 1, 100",
    "5, 0, 4, 1000",
    "5, 0, 1, 1000",
    "500, 0, 4, 100000",
    "500, 0, 1, 100000",
    "0, 500, 4, 1000",
    "50, 500, 1, 1000"
  })
  void theLimitIsTheTotalWhereverTheBacklogIs(
      double messages, double bytes, int withBacklog, long expected) {
    start(messages, bytes, withBacklog);
    run(200);
    assertThat((long) times.size())
        .isBetween(expected * 95 / 100, expected + expected / 2000 + PARTITIONS);
    for (Partition partition : partitions.subList(PARTITIONS - withBacklog, PARTITIONS)) {
      assertThat(partition.delivered).isGreaterThan(expected / withBacklog / 2);
    }
  }

  @Test
  void slowDeliveriesAreEvenlySpaced() {
    start(0.5, 0, PARTITIONS);
    run(60);
    assertThat(times).hasSize(30);
    for (int n = 1; n < times.size(); n++) {
      assertThat(times.get(n) - times.get(n - 1)).isBetween(1990L, 2100L);
    }
  }

  @Test
  void busyConsumersNeitherLoseTheirTurnNorSaveUpABurst() {
    start(1.0 / 60, 0, PARTITIONS);
    partitions.forEach(partition -> partition.isReady = false);
    run(600);
    partitions.forEach(partition -> partition.isReady = true);
    run(3);
    assertThat(times).hasSize(1);
  }

  @Test
  void withoutTheBudgetEachPartitionHasAnEqualShare() {
    start(8, 0, PARTITIONS);
    isBudgetDown = true;
    run(100);
    for (Partition partition : partitions) {
      assertThat(partition.delivered).isCloseTo(198, withinPercentage(1));
    }
  }
}
