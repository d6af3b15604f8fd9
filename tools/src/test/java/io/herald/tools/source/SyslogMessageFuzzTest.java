package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;

/** Every line is a message whose text is the end of the line, and whose time is valid. */
class SyslogMessageFuzzTest extends FuzzTarget {
  private static final Instant NOW = Instant.parse("2026-12-20T12:00:00Z");

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "<165>1 2003-10-11T22:14:15.003Z host app 12 ID47 [a@1 iut=\"3\\]\"][b] \uFEFFtext",
        "<34>Oct 11 22:14:15 user.info mymachine info su[12]: failed",
        "<13>Feb 29 2024 11:59:59 PM.123 GMT+01:00 : app[7]: text",
        "<13>Aug  1 12:00:00 Message forwarded from aix: Time Machine[42]: text",
        "<189>123: *Mar  1 18:46:11.123 EDT: %SYS-5-CONFIG_I: Configured from console",
        "<182>8: web RP/0/RP0/CPU0:Sep 30 08:19:30.593 UTC: SSHD_[6]: text",
        "<189>7: 2y10w: %SYS-5-CONFIG_I: text",
        "<13>2025-08-01T12:00:00+0200 host app: text",
        "<13>1 1795685400.123 host app: text");
  }

  @Override
  protected boolean check(byte[] input) {
    String line = new String(input, UTF_8);
    SyslogMessage parsed = SyslogMessage.parse(line, NOW, ZoneId.of("Europe/Berlin"), "10.0.0.1");
    assertThat(line).endsWith(parsed.message());
    assertThat(parsed.host()).isNotNull();
    if (parsed.time() != null) {
      assertThat(Instant.parse(parsed.time())).hasToString(parsed.time());
    }
    return parsed.app() != null;
  }
}
