package io.herald.persistence.replicated.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.journal.ByteThrottle;
import java.util.List;
import java.util.PriorityQueue;
import org.junit.jupiter.api.Test;

class CatchUpThrottleTest {
  private static final long MIB = 1 << 20;
  private static final long SECOND = 1_000_000_000;

  @Test
  void concurrentCatchUpsShareTheRateEvenAfterAnIdleHour() {
    var throttle = new ByteThrottle(100 * MIB, -3600 * SECOND);
    var due = new PriorityQueue<>(List.of(0L, 0L, 0L));
    long mebibytes = 0;
    for (long now = due.remove(); now < 10 * SECOND; now = due.remove()) {
      mebibytes++;
      due.add(now + throttle.charge(MIB, now));
    }
    assertThat(mebibytes).isBetween(1000L, 1030L);
  }

  @Test
  void aCatchUpGainsOnAGroupThatIsWrittenFasterThanTheLimit() {
    var throttle = new ByteThrottle(MIB, 0);
    var exemption = new CatchUpExemption();
    long backlog = 1000 * MIB;
    long ingested = 0;
    long now = 0;
    for (long fetched = 0; fetched < backlog + ingested; fetched += MIB) {
      long charged = exemption.deduct(MIB);
      exemption.ingested(ingested);
      now += SECOND / 1000 + throttle.charge(charged, now);
      ingested = 50 * MIB * now / SECOND;
      assertThat(ingested).as("what the Raft log must retain").isLessThan(backlog * 5 / 4);
    }
  }

  @Test
  void onlyWritesDuringTheCatchUpAreExempt() {
    var exemption = new CatchUpExemption();
    exemption.ingested(1000);
    exemption.ingested(5); // the leader has restarted
    exemption.ingested(15);
    assertThat(exemption.deduct(100)).isEqualTo(80);
  }
}
