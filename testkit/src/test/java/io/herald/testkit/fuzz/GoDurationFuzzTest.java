package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.text.GoDuration;
import java.time.Duration;
import java.util.List;

/** A duration is rejected, or is the same after it has been formatted. */
class GoDurationFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8("0", "+1.5h", "7d1h30m15s250ms3us4µs5ns", "2562047h47m");
  }

  @Override
  protected boolean check(byte[] input) {
    Duration duration;
    try {
      duration = GoDuration.parse(new String(input, UTF_8));
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    assertThat(duration.toNanos()).isNotNegative();
    assertThat(GoDuration.parse(GoDuration.format(duration))).isEqualTo(duration);
    return true;
  }
}
