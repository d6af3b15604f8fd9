package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.DedupKey;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class DedupWindowTest {
  private static final long WINDOW_MILLIS = 3000;
  private static final int AUTOMATIC_MAX = 100;

  private record Added(DedupKey key, long offset, long millis, int automaticBefore) {}

  @Test
  void chosenKeysLastForTheWindowWhileTheTableGrowsAndShrinks() {
    var random = new SplittableRandom(1);
    var window =
        new DedupWindow(() -> WINDOW_MILLIS, () -> AUTOMATIC_MAX, age -> true, 0x9E3779B97F4A7C15L);
    List<Added> all = new ArrayList<>();
    long now = 1_800_000_000_000L;
    int automatic = 0;
    for (long offset = 1L << 47; all.size() < 200_000; offset += 1 + random.nextInt(3)) {
      now += random.nextInt(20_000) == 0 ? random.nextLong(2 * WINDOW_MILLIS) : random.nextInt(2);
      DedupKey key = new DedupKey(random.nextLong(), random.nextLong());
      key = random.nextInt(4) == 0 ? key.asAutomatic() : key;
      window.evict(now);
      window.add(key, offset, now);
      all.add(new Added(key, offset, now, automatic));
      automatic += key.isAutomatic() ? 1 : 0;

      Added old = all.get(all.size() - 1 - random.nextInt(Math.min(all.size(), 10_000)));
      boolean isEvicted = old.key.isAutomatic() && automatic - old.automaticBefore > AUTOMATIC_MAX;
      boolean isGone = isEvicted || old.millis < now - WINDOW_MILLIS;
      assertThat(window.find(old.key, now)).isEqualTo(isGone ? DedupWindow.NONE : old.offset);
      assertThat(window.find(new DedupKey(old.key.high() + 1, old.key.low()), now))
          .isEqualTo(DedupWindow.NONE);
    }
  }

  @Test
  void theKeysOfLostMessagesAreForgotten() {
    var window =
        new DedupWindow(() -> WINDOW_MILLIS, () -> AUTOMATIC_MAX, age -> true, 0x9E3779B97F4A7C15L);
    for (int n = 0; n < 200; n++) {
      window.add(DedupKey.of("k" + n), n, 0);
    }
    window.removeFrom(70);
    window.add(DedupKey.of("new"), 70, 0);

    assertThat(window.find(DedupKey.of("k69"), 0)).isEqualTo(69);
    assertThat(window.find(DedupKey.of("k70"), 0)).isEqualTo(DedupWindow.NONE);
    assertThat(window.find(DedupKey.of("new"), 0)).isEqualTo(70);
  }
}
