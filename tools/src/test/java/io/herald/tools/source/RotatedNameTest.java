package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RotatedNameTest {
  @ParameterizedTest(name = "{0}: {1}")
  @CsvSource({
    "logrotate, app.log.2.gz, app.log, app",
    "date -Iseconds, app.log.2026-12-19T15:01:00+01:00, app.log, app",
    "cronolog, app.log.19Dec2026, app.log, app",
    "cronolog, app-19-Dec-2026.log, app.log, app",
    "mv --backup, app.log.~1~, app.log, app",
    "Caddy, app-2026-12-19T15-01-05.000-size.log.gz, app.log, app",
    "pm2, app__2026-12-19_15-01-00.log, app.log, app",
    "logrotate, app.log-20261219, app.log, app",
    "logrotate, app.log-20261219-1797638400.gz, app.log, app",
    "logrotate, app.log-19-12-2026, app.log, app",
    "logrotate, app.log_2026_12_19, app.log, app",
    "logrotate, access_log-2026121913, access_log, access_log",
    "logrotate, app-20261219.log, app.log, app",
    "Log4j, app-2026-12-19-1.log.gz, app.log, app",
    "Log4j, app-12-19-2026-1.log.gz, app.log, app",
    "Logback, app.log.2026-12-19.0.gz, app.log, app",
    "Logback, app.2026-12.log, app.log, app",
    "Python, app.log.2026-12-19_13-04-05, app.log, app",
    "lumberjack, app-2026-12-19T13-04-05.000.log.gz, app.log, app",
    "Docker, 0a20261219f3-json.log.1, 0a20261219f3-json.log, 0a20261219f3-json",
    "kubelet, 0.log.20261222-030000.gz, 0.log, 0",
    "winston, app-2026-12-19-13.log.1, app.log, app",
    "winston, 2026-12-19-app.log, app.log, app",
    "winston, app-2026-12-19.error.log, app.error.log, app",
    "winston, 2026-12-19.log, .log, log",
    "Serilog, log20261219.txt, log.txt, log",
    "Serilog, log202612.txt, log.txt, log",
    "Serilog, app-2026121913_001.txt, app.txt, app",
    "rotatelogs, access_log.1797638400, access_log, access_log",
    "rotatelogs, error.2026-12-19-13_04_05, error, error",
    "rotatelogs, access.2026.12.19.log, access.log, access",
    "PostgreSQL, postgresql-2026-12-19_000000.log, postgresql.log, postgresql",
    "PostgreSQL, postgresql-Mon.log, postgresql.log, postgresql",
    "IIS, u_ex261219.log, u_ex.log, u_ex"
  })
  void aRotatedFileBelongsToItsLog(String program, String name, String stem, String topic) {
    assertThat(RotatedName.stem(name)).as(program).isEqualTo(stem);
    assertThat(RotatedName.base(name)).isEqualTo(topic);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "worker-1.log",
        "worker-2001123.log",
        "10.0.0.7",
        "10.0.0.7.log",
        "postgresql-16-main.log",
        "web_shop_app-3fa20261219.log"
      })
  void otherNumbersArePartOfTheName(String name) {
    assertThat(RotatedName.isRotated(name)).isFalse();
  }
}
