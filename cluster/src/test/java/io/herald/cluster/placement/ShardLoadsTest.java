package io.herald.cluster.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ShardLoadsTest {
  private final ShardLoads loads = new ShardLoads();

  @Test
  void theFirstReportCountsAndLaterOnesAreSmoothed() {
    loads.observe(Map.of(1, 100.0));
    assertThat(loads.of(1)).isEqualTo(100);
    loads.observe(Map.of(1, 500.0));
    assertThat(loads.of(1)).isEqualTo(200);
    for (int round = 0; round < 40; round++) {
      loads.observe(Map.of(1, 500.0));
    }
    assertThat(loads.of(1)).isCloseTo(500, within(1.0));
  }

  @Test
  void aMovingShardKeepsItsLoadAndALongUnreportedOneIsEmpty() {
    loads.observe(Map.of(1, 1000.0));
    for (int round = 0; round < 3; round++) {
      loads.observe(Map.of());
      assertThat(loads.of(1)).isEqualTo(1000);
    }
    loads.observe(Map.of(2, 10.0));
    assertThat(loads.shards()).containsExactly(2);
  }
}
