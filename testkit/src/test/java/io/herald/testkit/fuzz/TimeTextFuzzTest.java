package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.text.TimeText;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.util.List;

/** A time is rejected, or is within the supported range and the same in RFC 3339. */
class TimeTextFuzzTest extends FuzzTarget {
  private static final ZonedDateTime NOW =
      ZonedDateTime.parse("2026-12-20T09:05:00+01:00[Europe/Berlin]");

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "now",
        "2d1h30m",
        "yesterday 14:30",
        "9:04:59.5",
        "2026-10-25",
        "2026-10-25T01:30:00",
        "2026-12-19 14:30:00.123456+01",
        "2026-12-19T14:30:00Z",
        "Sat Dec 19 14:30:00 UTC 2026",
        "1795685400000");
  }

  @Override
  protected boolean check(byte[] input) {
    Instant time;
    try {
      time = TimeText.parse(new String(input, UTF_8), NOW);
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    assertThat(time).isBetween(Instant.EPOCH, TimeText.LAST);
    assertThat(TimeText.parse(time.toString(), NOW)).isEqualTo(time);
    return true;
  }
}
