package io.herald.broker.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.testkit.Seeds;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CronTest {
  private static long millis(String time) {
    return Instant.parse(time + ":00Z").toEpochMilli();
  }

  /** All times are in UTC. Berlin's clocks change at 01:00 on 28 March and 31 October 2027. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          30 2 * * *    | Europe/Berlin       | 2027-03-26T12:00 | 03-27T01:30 03-28T01:00 03-29T00:30
          */20 2 * * *  | Europe/Berlin       | 2027-03-27T12:00 | 03-28T01:00 03-29T00:00
          */30 * * * *  | Europe/Berlin       | 2027-03-28T00:10 | 03-28T00:30 03-28T01:00 03-28T01:30
          30 2 * * *    | Europe/Berlin       | 2027-10-30T12:00 | 10-31T00:30 11-01T01:30
          30 2 * * *    | Europe/Berlin       | 2027-10-31T01:10 | 11-01T01:30
          */30 * * * *  | Europe/Berlin       | 2027-10-31T00:10 | 10-31T00:30 10-31T01:00 10-31T01:30 10-31T02:00
          */30 2 * * *  | Europe/Berlin       | 2027-10-31T00:10 | 10-31T00:30 11-01T01:00
          5 * 1 12 *    | Europe/Berlin       | 2027-01-01T00:00 | 11-30T23:05 12-01T00:05
          15 2 * * *    | Australia/Lord_Howe | 2027-10-02T00:00 | 10-02T15:30 10-03T15:15
          @daily        | America/Santiago    | 2027-09-04T12:00 | 09-05T04:00 09-06T03:00
          @hourly       | Asia/Kathmandu      | 2027-01-01T00:00 | 01-01T00:15 01-01T01:15
          @weekly       | UTC                 | 2027-01-01T00:00 | 01-03T00:00 01-10T00:00
          0 9 * jan Fri | UTC                 | 2027-01-20T00:00 | 01-22T09:00 01-29T09:00
          0 0 * * 6-7   | UTC                 | 2027-01-01T00:00 | 01-02T00:00 01-03T00:00 01-09T00:00
          0 0 * * SAT,SUN | UTC               | 2027-01-01T00:00 | 01-02T00:00 01-03T00:00 01-09T00:00
          0 0 * * SUN-MON | UTC               | 2027-01-01T00:00 | 01-03T00:00 01-04T00:00 01-10T00:00
          0 0 * * FRI-SUN | UTC               | 2027-01-01T00:00 | 01-02T00:00 01-03T00:00 01-08T00:00
          0 0 13 * 5    | UTC                 | 2027-01-02T00:00 | 01-08T00:00 01-13T00:00 01-15T00:00
          0 0 31 * *    | UTC                 | 2027-01-31T00:00 | 03-31T00:00 05-31T00:00
          """)
  void occurrencesFollowTheLocalClock(String expression, String zone, String from, String times) {
    Cron cron = Cron.of(expression, zone);
    long at = millis(from);
    for (String expected : times.split(" ", -1)) {
      at = cron.next(at);
      assertThat(Instant.ofEpochMilli(at)).hasToString("2027-" + expected + ":00Z");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "* * * * *, 2027-06-01T10:07, 2027-06-01T10:07",
    "* * 1 * *, 2027-06-20T10:07, 2027-06-01T23:59",
    "0 0 29 2 *, 2033-01-01T00:00, 2032-02-29T00:00",
    "0 0 29 2 *, 2027-06-01T00:00, 2028-02-29T00:00"
  })
  void theLatestMissedOccurrenceIsDueOrElseTheNext(String expression, String now, String due) {
    assertThat(Cron.of(expression, "UTC").due(millis("2027-01-01T00:00"), millis(now) + 59_999))
        .isEqualTo(millis(due));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "0 0 30 2 *; UTC; x; cron: no date matches",
        "0 0 31 4,6 *; UTC; x; cron: no date matches",
        "''; UTC; x; cron: must have five fields",
        "0 * * * * *; UTC; x; cron: must have five fields",
        "@reboot; UTC; x; cron: must have five fields",
        "60 * * * *; UTC; x; cron:",
        "*/0 * * * *; UTC; x; cron: the step /0 does not fit",
        "5-1 * * * *; UTC; x; cron: the range 5-1 must ascend",
        "1,,2 * * * *; UTC; x; cron:",
        "1- * * * *; UTC; x; cron:",
        "* * 0 * *; UTC; x; cron:",
        "* * L * *; UTC; x; cron:",
        "* * ? * *; UTC; x; cron:",
        "* * * * 8; UTC; x; cron:",
        "* * * * FUN; UTC; x; cron:",
        "0 1|2 * * *; UTC; x; cron:",
        "* * * * *; Europe/Bern; x; zone: \"Europe/Bern\" is unknown",
        "* * * * *; +01:00:30; x; zone:",
        "* * * * *; UTC; ''; body: must have 1 to 16384 bytes"
      })
  void badInputIsRejectedWithItsName(String cron, String zone, String body, String error) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ScheduleSpec.of(cron, zone, body))
        .withMessageStartingWith(error);
  }

  @Test
  void aScheduleIsNormalized() {
    assertThat(ScheduleSpec.of(" 0\t1  *\u00a0* * ", "", " x "))
        .isEqualTo(new ScheduleSpec("0 1 * * *", "UTC", " x "));
  }

  /** A field of an expression, with the values that crontab(5) gives it. */
  private record Field(String text, SortedSet<Integer> values) {
    static Field random(Random random, int min, int max) {
      List<String> parts = new ArrayList<>();
      SortedSet<Integer> values = new TreeSet<>();
      boolean isStar = random.nextInt(5) < 2;
      for (int left = isStar ? 1 : 1 + random.nextInt(3); left > 0; left--) {
        int from = isStar ? min : random.nextInt(min, max + 1);
        int to = isStar ? max : random.nextBoolean() ? from : random.nextInt(from, max + 1);
        int step = from == to || random.nextBoolean() ? 1 : random.nextInt(2, max);
        String range = isStar ? "*" : from == to ? "" + from : from + "-" + to;
        parts.add(step == 1 ? range : range + "/" + step);
        for (int value = from; value <= to; value += step) {
          values.add(value);
        }
      }
      return new Field(String.join(",", parts), values);
    }
  }

  @Test
  void theLibraryAgreesWithADayByDaySearch() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    List<String> wrong = new ArrayList<>();
    for (int round = 0; round < 1500; round++) {
      List<Field> fields =
          List.of(
              Field.random(random, 0, 59),
              Field.random(random, 0, 23),
              Field.random(random, 1, 31),
              Field.random(random, 1, 12),
              Field.random(random, 0, 7));
      String expression = String.join(" ", fields.stream().map(Field::text).toList());
      long after = millis("2027-01-01T00:00") + random.nextLong(1L << 36);
      try {
        if (Cron.of(expression, "UTC").next(after) != search(fields, after)) {
          wrong.add(expression + " after " + Instant.ofEpochMilli(after));
        }
      } catch (IllegalArgumentException rejected) {
        wrong.add(expression + ": " + rejected.getMessage());
      }
    }
    assertThat(wrong.stream().limit(20)).as("%d wrong, seed %d", wrong.size(), seed).isEmpty();
  }

  private static long search(List<Field> fields, long afterMillis) {
    LocalDate day = LocalDate.ofInstant(Instant.ofEpochMilli(afterMillis), ZoneOffset.UTC);
    for (LocalDate end = day.plusYears(9); day.isBefore(end); day = day.plusDays(1)) {
      for (int hour : matches(fields, day) ? fields.get(1).values() : List.<Integer>of()) {
        for (int minute : fields.get(0).values()) {
          LocalDateTime time = day.atTime(hour, minute);
          if (time.toEpochSecond(ZoneOffset.UTC) * 1000 > afterMillis) {
            return time.toEpochSecond(ZoneOffset.UTC) * 1000;
          }
        }
      }
    }
    return Cron.NEVER;
  }

  private static boolean matches(List<Field> fields, LocalDate day) {
    Field ofMonth = fields.get(2);
    Field ofWeek = fields.get(4);
    boolean isDate = ofMonth.values().contains(day.getDayOfMonth());
    boolean isWeekday =
        ofWeek.values().stream().anyMatch(it -> it % 7 == day.getDayOfWeek().getValue() % 7);
    boolean needsBoth = ofMonth.text().equals("*") || ofWeek.text().equals("*");
    return fields.get(3).values().contains(day.getMonthValue())
        && (needsBoth ? isDate && isWeekday : isDate || isWeekday);
  }
}
