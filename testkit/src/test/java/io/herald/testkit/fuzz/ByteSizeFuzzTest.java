package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.text.ByteSize;
import java.util.List;

/** A size is rejected, or is the same after it has been formatted. */
class ByteSizeFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8("1048576", "12 B", "64KiB", "1.25gi", " 8388607 TiB");
  }

  @Override
  protected boolean check(byte[] input) {
    long bytes;
    try {
      bytes = ByteSize.parse(new String(input, UTF_8));
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    assertThat(bytes).isNotNegative();
    assertThat(ByteSize.parse(ByteSize.format(bytes))).isEqualTo(bytes);
    return true;
  }
}
