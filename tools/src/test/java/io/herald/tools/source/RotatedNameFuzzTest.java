package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.util.List;

/** A log keeps its stem when logrotate numbers and compresses it. */
class RotatedNameFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "app.log.2.gz",
        "app.log-20261219",
        "0.log.20261222-030000",
        "app.2026-12-19.0.log",
        "a_19-12-2026T10.txt");
  }

  @Override
  protected boolean check(byte[] input) {
    String name = new String(input, UTF_8);
    String stem = RotatedName.stem(name);
    assertThat(stem.isEmpty()).isEqualTo(name.isEmpty());
    assertThat(RotatedName.mayBeCopy(name + ".1", name)).isTrue();
    if (!RotatedName.isRotated(name) && name.matches("[A-Za-z].*")) {
      assertThat(RotatedName.stem(name + ".1")).isEqualTo(name);
      assertThat(RotatedName.stem(name + ".2.gz")).isEqualTo(name);
    }
    return RotatedName.isRotated(name);
  }
}
