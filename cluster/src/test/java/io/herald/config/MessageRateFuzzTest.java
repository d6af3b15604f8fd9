package io.herald.config;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.util.List;

/** A rate is rejected, or is the same after it has been formatted. */
class MessageRateFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8("50", "0/h", "100/m", "7/S", "2147483647/h");
  }

  @Override
  protected boolean check(byte[] input) {
    MessageRate rate;
    try {
      rate = MessageRate.parse(new String(input, UTF_8));
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    assertThat(rate.count()).isNotNegative();
    assertThat(MessageRate.parse(rate.toString())).isEqualTo(rate);
    return true;
  }
}
