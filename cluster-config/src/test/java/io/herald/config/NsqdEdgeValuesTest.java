package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Unusual values with which nsqd 1.3.0 starts. */
class NsqdEdgeValuesTest {
  @ParameterizedTest
  @CsvSource({
    "tls-required,                0,           false,       false",
    "tls-required,                F,           false,       false",
    "max-output-buffer-timeout,   10ms,        10ms,        false",
    "http-client-request-timeout, 0,           1h,          false",
    "http-client-connect-timeout, 0ms,         1h,          false",
    "statsd-address,              :8125,       :8125,       false",
    "https-address,               :,           0.0.0.0:0,   false",
    "max-output-buffer-size,      -1,          64,          true",
    "http-address,                '',          127.0.0.1:0, false",
    "tcp-address,                 0.0.0.0:,    0.0.0.0:0,   false",
    "tcp-address,                 nsqd.sock,   nsqd.sock,   false",
    "min-output-buffer-timeout,   0,           1ms,         true",
    "statsd-interval,             0s,          100ms,       true",
    "mem-queue-size,              -1,          0,           true",
    "max-rdy-count,               9999999999,  2147483647,  true",
    "max-body-size,               10737418240, 1GiB,        true",
    "max-msg-timeout,             100000h,     8760h,       true"
  })
  void areAccepted(String flag, String given, String effective, boolean warns) {
    LoadedSettings loaded = load("--" + flag + "=" + given);

    assertThat(loaded.values())
        .filteredOn(each -> each.key().equals(flag))
        .extracting(LoadedSettings.Value::value)
        .containsExactly(effective);
    assertThat(loaded.warnings())
        .hasSize(warns ? 1 : 0)
        .allMatch(line -> line.startsWith("--" + flag) && line.endsWith("; using " + effective));
  }

  @ParameterizedTest
  @ValueSource(strings = {"--broadcast-address=", "--data-path="})
  void anEmptyValueSelectsTheDefault(String flag) {
    assertThat(load(flag).values()).isEqualTo(load().values());
  }

  private static LoadedSettings load(String... flags) {
    return SettingsLoader.load(Program.NSQD, List.of(flags), Map.of());
  }
}
