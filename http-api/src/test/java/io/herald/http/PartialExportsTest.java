package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import org.junit.jupiter.api.Test;

class PartialExportsTest {
  private static final BitSet STORED = BitSet.valueOf(new long[] {5});

  private final PartialExports exports = new PartialExports();

  @Test
  void anEntryExpires() {
    long end = 7 + PartialExports.RETENTION.toNanos();
    exports.put("a", 1, STORED, 7);
    exports.put("b", 1, STORED, 7);

    assertThat(exports.take(() -> "a", 1, end)).isEqualTo(STORED);
    assertThat(exports.take(() -> "b", 1, end + 1)).isEqualTo(new BitSet());
  }

  @Test
  void theOldestEntryIsEvicted() {
    for (int n = 0; n <= PartialExports.ENTRIES_MAX; n++) {
      exports.put("r" + n, 1, STORED, 0);
    }

    assertThat(exports.take(() -> "r0", 1, 0)).isEqualTo(new BitSet());
    assertThat(exports.take(() -> "r1", 1, 0)).isEqualTo(STORED);
  }
}
