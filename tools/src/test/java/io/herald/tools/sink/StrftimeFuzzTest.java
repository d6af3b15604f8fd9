package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.time.ZonedDateTime;
import java.util.List;

/** Any text is a format, and one whose percent signs are doubled gives the original text. */
class StrftimeFuzzTest extends FuzzTarget {
  private static final ZonedDateTime TIME =
      ZonedDateTime.parse("2026-12-20T09:05:00+01:00[Europe/Berlin]");

  @Override
  protected List<byte[]> samples() {
    return utf8("%Y-%m-%d_%H", "%a %A %b %B %I:%M:%S %p %y %z %Z 100%% 'é'");
  }

  @Override
  protected boolean check(byte[] input) {
    String format = new String(input, UTF_8);
    assertThat(Strftime.format(format.replace("%", "%%"), TIME)).isEqualTo(format);
    try {
      String text = Strftime.format(format, TIME);
      assertThat(Strftime.format("%Y" + format, TIME)).isEqualTo("2026" + text);
      return !text.equals(format);
    } catch (IllegalArgumentException unknownCode) {
      return false;
    }
  }
}
