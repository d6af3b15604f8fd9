package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Seeds;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CanceledKeysTest {
  private final CanceledKeys table = new CanceledKeys();

  @Test
  void itAgreesWithAMapOfTheLatestMarkers() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    Map<String, Long> model = new HashMap<>();
    for (int step = 1; step <= 20_000; step++) {
      String key = "k" + random.nextInt(3000);
      long offset = 1 + random.nextInt(step);
      if (random.nextInt(500) == 0) {
        table.removeUpTo(offset);
        model.values().removeIf(before -> before <= offset);
      } else if (random.nextBoolean()) {
        table.add(key, offset);
        model.merge(key, offset, Math::max);
      }
      long before = model.getOrDefault(key, 0L);
      assertThat(table.cancels(key, before)).as("seed %d", seed).isFalse();
      assertThat(before == 0 || table.cancels(key, before - 1)).as("seed %d", seed).isTrue();
      assertThat(table.size()).as("seed %d", seed).isEqualTo(model.size());
    }
  }

  @Test
  void aMarkerTakesAtMost40BytesUntilItIsRemoved() {
    for (int n = 1; n <= 20_000; n++) {
      table.add("k" + n, n);
      assertThat(table.heapBytes()).isLessThanOrEqualTo(40L * Math.max(4, n));
    }
    table.removeUpTo(20_000);
    assertThat(table.heapBytes()).isZero();
    assertThat(table.cancels("k7", 1)).isFalse();
  }
}
