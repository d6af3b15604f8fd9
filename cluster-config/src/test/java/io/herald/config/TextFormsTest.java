package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.common.text.GoDuration;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Parsing and formatting of durations and addresses. */
class TextFormsTest {
  @ParameterizedTest
  @CsvSource({
    "0, PT0S",
    "250ms, PT0.25S",
    "30s, PT30S",
    "1h30m, PT1H30M",
    "1.5h, PT1H30M",
    "90m, PT1H30M",
    "1m0s, PT1M",
    "100us, PT0.0001S",
    "100µs, PT0.0001S",
    "7ns, PT0.000000007S",
    "+2s, PT2S",
    ".5m, PT30S",
    "5.s, PT5S",
    "720h, PT720H",
    "7d, PT168H",
    "1h1m1s1ms, PT1H1M1.001S"
  })
  void parsesGoDurations(String text, String expected) {
    Duration duration = GoDuration.parse(text);
    assertThat(duration).isEqualTo(Duration.parse(expected));
    assertThat(GoDuration.parse(GoDuration.format(duration))).isEqualTo(duration);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "5", "s", "1w", "1 s", "-1s", "1s2", "1h 30m", ".h", "2000000h2000000h"})
  void rejectsInvalidDurations(String text) {
    assertThatIllegalArgumentException().isThrownBy(() -> GoDuration.parse(text));
  }

  @ParameterizedTest
  @CsvSource({
    "0.0.0.0:4150, 0.0.0.0:4150",
    ":4150, 0.0.0.0:4150",
    "[::1]:0, [::1]:0",
    "host:1, host:1"
  })
  void parsesAddresses(String text, String written) {
    assertThat(Endpoint.parse(text)).hasToString(written);
  }

  /** Registered nsqds report their own host names, and the console connects to them. */
  @Test
  void rejectsAHostThatWouldChangeTheUrl() {
    assertThat(new Endpoint("::1", 4151).url("http")).isEqualTo("http://[::1]:4151");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new Endpoint("10.0.0.9/admin?x=", 4151).url("http"));
  }

  @Test
  void theNodeIdOfAHostIsBelow1024() {
    assertThat(Host.nodeId()).isBetween(0, 1023);
  }
}
