package io.herald.broker.delivery;

import static io.herald.broker.delivery.Proximity.ELSEWHERE;
import static io.herald.broker.delivery.Proximity.REGION;
import static io.herald.broker.delivery.Proximity.ZONE;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProximityTest extends LedgerFixture {
  @ParameterizedTest
  @CsvSource({
    "z, r, z, r, ZONE",
    "z, r, z, '', ZONE",
    "z, r, y, r, REGION",
    "z, r, y, q, ELSEWHERE",
    "z, r, '', '', ELSEWHERE",
    "'', r, '', r, REGION",
    "'', r, '', q, ELSEWHERE",
    "z, '', y, '', ELSEWHERE",
    "'', '', z, r, ZONE"
  })
  void zonesComeBeforeRegions(
      String zone, String region, String itsZone, String itsRegion, Proximity expected) {
    assertThat(Proximity.of(zone, region, itsZone, itsRegion)).isEqualTo(expected);
  }

  @Test
  void fartherConsumersGetWhatNearerOnesCannotTake() {
    consumer(1, 4, ELSEWHERE);
    consumer(2, 2, REGION);
    consumer(3, 3, ZONE);
    consumer(4, 1, ZONE);
    offer(4);
    assertThat(delivered).containsExactlyInAnyOrder("3:0+3", "4:3+1");
    delivered.clear();
    offer(3);
    assertThat(delivered).containsExactly("2:4+2", "1:6+1");
    ledger.finish(3, 0);
    delivered.clear();
    offer(2);
    assertThat(delivered).containsExactly("3:7+1", "1:8+1");
  }

  @Test
  void aRequeuedMessageGoesToTheNearestReadyConsumer() {
    consumer(1, 1, ELSEWHERE);
    offer(1);
    consumer(2, 1, REGION);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    delivered.clear();
    redeliverAll(NOW);
    assertThat(delivered).containsExactly("2:0 x2");
  }

  private void consumer(long id, int readyCount, Proximity proximity) {
    ledger.addConsumer(id, TIMEOUT, 0, proximity, null);
    ledger.ready(id, readyCount);
  }
}
