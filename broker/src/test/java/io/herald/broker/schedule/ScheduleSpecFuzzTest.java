package io.herald.broker.schedule;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.time.Instant;
import java.util.List;

/**
 * A schedule is rejected with the name of its invalid part, or keeps having occurrences. An input
 * is a cron expression in one line, followed by a zone.
 */
class ScheduleSpecFuzzTest extends FuzzTarget {
  private static final long BEFORE_A_CLOCK_CHANGE =
      Instant.parse("2027-03-27T12:00:00Z").toEpochMilli();

  @Override
  protected List<byte[]> samples() {
    return utf8("30 2 * * *\nEurope/Berlin", " */15\t1-5/2,23 29 FEB mon-fri\n+05:45", "@Weekly\n");
  }

  @Override
  protected int rounds() {
    return 300;
  }

  @Override
  protected boolean check(byte[] input) {
    String[] lines = new String(input, UTF_8).split("\n", 2);
    ScheduleSpec spec;
    try {
      spec = ScheduleSpec.of(lines[0], lines.length == 1 ? "" : lines[1], "run");
    } catch (IllegalArgumentException invalid) {
      assertThat(invalid.getMessage()).matches("(?s)(cron|zone): .*");
      return false;
    }
    assertThat(ScheduleSpec.of(spec.cron(), spec.zone(), spec.body())).isEqualTo(spec);
    Cron cron = Cron.of(spec.cron(), spec.zone());
    long next = cron.next(BEFORE_A_CLOCK_CHANGE);
    assertThat(next).isStrictlyBetween(BEFORE_A_CLOCK_CHANGE, Cron.NEVER);
    assertThat(cron.next(next - 1)).isEqualTo(next);
    return true;
  }
}
