package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.CsvSource;

class SyslogMessageTest {
  private static final Instant NOW = Instant.parse("2026-01-02T00:00:00Z");
  private static final String SENDER = "10.0.0.7";

  private static SyslogMessage parse(String line) {
    return SyslogMessage.parse(line, NOW, ZoneOffset.UTC, SENDER);
  }

  /** Lines as programs and devices write them; the examples of both RFCs are among them. */
  @ParameterizedTest(name = "{0}")
  @CsvFileSource(
      resources = "/syslog-lines.csv",
      delimiter = '|',
      quoteCharacter = '\u0001',
      numLinesToSkip = 1)
  void isReadAsItWasMeant(
      String line,
      String facility,
      String severity,
      String time,
      String host,
      String app,
      String pid,
      String message) {
    SyslogMessage parts = parse(line);
    assertThat(parts.facility()).isEqualTo(facility);
    assertThat(parts.severity()).isEqualTo(severity);
    assertThat(parts.time()).isEqualTo(time);
    assertThat(parts.host()).isEqualTo(host == null ? SENDER : host);
    assertThat(parts.app()).isEqualTo(app);
    assertThat(parts.pid()).isEqualTo(pid);
    assertThat(parts.message()).isEqualTo(message == null ? "" : message);
  }

  @Test
  void structuredDataIsReadWithItsEscapes() {
    SyslogMessage parts =
        parse(
            "<165>1 2003-10-11T22:14:15.003Z host app - ID47 "
                + "[one@32473 iut=\"3\" quote=\"a \\\"b\\\" \\\\ \\] \\x\"][two] text");
    assertThat(parts.data())
        .isEqualTo(
            Map.of("one@32473", Map.of("iut", "3", "quote", "a \"b\" \\ ] \\x"), "two", Map.of()));
    assertThat(parts.msgid()).isEqualTo("ID47");
    assertThat(parts.message()).isEqualTo("text");
  }

  @Test
  void everyValueOfARepeatedParameterOrElementIsKept() {
    assertThat(parse("<14>1 - - - - - [a ip=\"1\" n=\"x\" ip=\"2\"][a ip=\"2\"] text").data())
        .isEqualTo(Map.of("a", Map.of("ip", List.of("1", "2", "2"), "n", "x")));
  }

  @ParameterizedTest(name = "{0} read at {1}")
  @CsvSource({
    "Jun  8 12:00:00, 2026-12-20T12:00:00Z, 2026-06-08T12:00:00Z",
    "Dec 31 23:59:59, 2026-01-01T00:00:01Z, 2025-12-31T23:59:59Z",
    "Jan  1 00:00:01, 2026-12-31T23:59:59Z, 2027-01-01T00:00:01Z",
    "Dec 21 12:00:01, 2026-12-20T12:00:00Z, 2026-12-21T12:00:01Z",
    "Feb 29 12:00:00, 2026-12-20T12:00:00Z, 2024-02-29T12:00:00Z"
  })
  void aTimeWithoutAYearIsNotMonthsAhead(String written, Instant now, String meant) {
    SyslogMessage parts =
        SyslogMessage.parse("<13>" + written + " h a: m", now, ZoneOffset.UTC, SENDER);
    assertThat(parts.time()).isEqualTo(meant);
  }

  @Test
  void aTimeWithoutAZoneIsLocal() {
    ZoneId berlin = ZoneId.of("Europe/Berlin");
    String[] lines = {
      "<13>Aug  1 12:00:00 h a: m",
      "<189>7: *Aug  1 10:00:00 UTC: %SYS-5-CONFIG_I: m",
      "<189>7: Aug  1 06:00:00 EDT: %SYS-5-CONFIG_I: m",
      "<189>7: Aug  1 12:00:00 OurOffice: %SYS-5-CONFIG_I: m",
      "<13>2025-08-01T12:00:00 h a: m"
    };
    assertThat(lines)
        .extracting(line -> SyslogMessage.parse(line, NOW, berlin, SENDER).time())
        .containsOnly("2025-08-01T10:00:00Z");
  }

  @Test
  void jsonHasWhatTheLineHas() throws Exception {
    assertThat(new ObjectMapper().writeValueAsString(parse("<34>Oct 11 22:14:15 web su: failed")))
        .isEqualTo(
            "{\"time\":\"2025-10-11T22:14:15Z\",\"host\":\"web\",\"sender\":\"10.0.0.7\",\"app\":\"su\","
                + "\"facility\":\"auth\",\"severity\":\"crit\",\"message\":\"failed\"}");
  }

  /** Random bytes, and real lines with some bytes changed, cut or doubled. */
  @Test
  void noLineIsEverAnError() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    String[] seeds = {
      "<165>1 2003-10-11T22:14:15.003Z host app 12 ID47 [a@1 iut=\"3\"][b] \uFEFFtext",
      "<34>Oct 11 22:14:15 mymachine su[12]: 'su root' failed for lonvick on /dev/pts/8",
      "<189>123: *Mar  1 18:46:11.123 UTC: %SYS-5-CONFIG_I: Configured from console",
      "<182>8: web RP/0/RP0/CPU0:Sep 30 08:19:30.593 UTC: SSHD_[6]: %SECURITY-SSHD-6-INFO : text"
    };
    for (int i = 0; i < Volume.reduced(30_000); i++) {
      byte[] bytes = seeds[i % seeds.length].getBytes(UTF_8);
      if (i % 4 == 0) {
        bytes = new byte[random.nextInt(60)];
        random.nextBytes(bytes);
      }
      for (int change = random.nextInt(5); change > 0 && bytes.length > 0; change--) {
        bytes[random.nextInt(bytes.length)] = (byte) "<>[]\"\\= :-1\0é".charAt(random.nextInt(13));
      }
      String line = new String(bytes, 0, random.nextInt(bytes.length + 1), UTF_8);
      try {
        parse(line);
      } catch (RuntimeException e) {
        throw new AssertionError("seed " + seed + ": " + line, e);
      }
    }
  }

  @Test
  void noDamagedLineMakesTheParserFail() {
    List<String> lines =
        List.of(
            "<165>1 +999999999-12-31T23:59:59.9-18:00 host app 7 id [a b=\"c\\]\"] text",
            "<13>Feb 29 2024 11:59:59 PM.123 GMT+99:99 : host app[7]: text",
            "<189>12: host: *RP/0/RP0/CPU0:9999 Mar  1 18:46:11.123 UTC: %SYS-5-CONFIG: text",
            "<13>1 9999999999.999999999 0000-00-00T00:00:00.00000000+99:99 host text");
    long seed = Seeds.first();
    Random random = new Random(seed);
    for (int i = 0; i < Volume.reduced(5_000); i++) {
      StringBuilder line = new StringBuilder(lines.get(i % lines.size()));
      int at = random.nextInt(line.length());
      String part = line.substring(at, Math.min(line.length(), at + 1 + random.nextInt(4)));
      int to = random.nextInt(line.length());
      line.replace(to, to + random.nextInt(4), part.repeat(i % 100 == 0 ? 20_000 : 1));
      assertThatCode(() -> SyslogMessage.parse(line.toString(), Instant.EPOCH, ZoneOffset.UTC, "h"))
          .as("seed %d", seed)
          .doesNotThrowAnyException();
    }
  }
}
