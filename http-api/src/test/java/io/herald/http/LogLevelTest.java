package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.herald.config.LogLevel;
import io.herald.http.HttpProbe.Reply;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** Changing the root log level and individual logger levels at runtime. */
@Isolated("changes the log level of the JVM")
class LogLevelTest {
  private static final String ONE = "/config/log_level?logger=some.logger";

  @RegisterExtension static final TestNode nsqd = TestNode.start();
  @RegisterExtension static final TestLookup nsqlookupd = TestLookup.start();

  @BeforeEach
  void begin() {
    LogLevels.start(LogLevel.INFO);
  }

  @AfterEach
  void reset() {
    LogLevels.start(LogLevel.INFO);
    put("/config/log_level", "reset");
  }

  @ParameterizedTest
  @CsvSource({"debug, 1", "info, 2", "WARN, 3", "error, 4", "fatal, 5"})
  void changesAtRuntimeAsInNsqd(String word, String number) {
    assertThat(put("/config/log_level", word).text()).isEqualTo(number);
    assertThat(get("/config/log_level")).isEqualTo(number);
    assertThat(LoggerFactory.getLogger("io.herald.any").isDebugEnabled())
        .isEqualTo(number.equals("1"));
    assertThat(LoggerFactory.getLogger("io.herald.any").isErrorEnabled())
        .isEqualTo(!number.equals("5"));
  }

  @Test
  void resetRestoresTheStartupLevel() {
    LogLevels.start(LogLevel.WARN);
    assertThat(put("/config/log_level", "debug").text()).isEqualTo("1");

    assertThat(put("/config/log_level", "reset").text()).isEqualTo("3");
    assertThat(LoggerFactory.getLogger("io.herald.any").isInfoEnabled()).isFalse();
  }

  @Test
  void changingOneLoggerLeavesTheOthersAlone() {
    assertThat(put(ONE, "debug").text()).isEqualTo("1");

    assertThat(get(ONE)).isEqualTo("1");
    assertThat(get(ONE + ".child")).isEqualTo("1");
    assertThat(get("/config/log_level?logger=other")).isEqualTo("2");
    assertThat(get("/config/log_level?logger=some")).isEqualTo("2");
    assertThat(get("/config/log_level")).isEqualTo("2");
  }

  @Test
  void aResetLoggerInheritsFromItsParent() {
    put(ONE, "error");
    put(ONE + ".child", "debug");

    assertThat(put(ONE + ".child", "reset").text()).isEqualTo("4");
    assertThat(put(ONE, "Reset").text()).isEqualTo("2");
    assertThat(LoggerFactory.getLogger("some.logger.child").isInfoEnabled()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "?logger=some.library"})
  void aResetRestoresTheLevelThatALibraryWasStartedWith(String query) {
    ((Logger) LoggerFactory.getLogger("some.library")).setLevel(Level.WARN);
    put("/config/log_level?logger=some.library", "info");
    put("/config/log_level?logger=some.library", "debug");
    put(ONE, "debug");

    put("/config/log_level" + query, "reset");

    assertThat(get("/config/log_level?logger=some.library")).isEqualTo("3");
    assertThat(get(ONE)).isEqualTo(query.isEmpty() ? "2" : "1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a%20b", "ROOT", "root", "a/b", "audit", "audit.child"})
  void rejectsAnInvalidLogger(String logger) {
    Reply reply = put("/config/log_level?logger=" + logger, "debug");

    assertThat(reply.code()).isEqualTo(400);
    assertThat(reply.text()).startsWith("{\"message\":\"logger: must be a class or package name");
    assertThat(LogLevels.current()).isEqualTo(LogLevel.INFO);
    assertThat(LoggerFactory.getLogger("audit").isDebugEnabled()).isFalse();
  }

  @Test
  void rejectsAnOverlongLoggerName() {
    String logger = "l".repeat(200);
    assertThat(get("/config/log_level?logger=" + logger)).isEqualTo("2");
    assertThat(get("/config/log_level?logger=" + logger + "l")).contains("logger: must be");
  }

  @Test
  void rejectsAnUnknownLevelAsNsqdDoes() {
    Reply reply = put(ONE, "verbose");

    assertThat(reply.code()).isEqualTo(400);
    assertThat(reply.text()).isEqualTo("{\"message\":\"INVALID_VALUE\"}");
  }

  @ParameterizedTest
  @CsvSource({"0, ERROR", "1, WARN", "2, INFO", "3, DEBUG", "4, DEBUG"})
  void youzansLevelsAreNumbers(String number, LogLevel level) {
    for (HttpProbe site : new HttpProbe[] {nsqd.probe(), nsqlookupd.probe()}) {
      LogLevels.set(LogLevel.FATAL);
      assertThat(site.post("/loglevel/set?loglevel=" + number, "").code()).isEqualTo(200);
      assertThat(LogLevels.current()).isEqualTo(level);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"x", "-1", "5", "02", "2.0", "99999999999"})
  void rejectsOtherNumbers(String number) {
    Reply reply = nsqd.probe().post("/loglevel/set?loglevel=" + number, "");

    assertThat(reply.code()).isEqualTo(400);
    assertThat(reply.text())
        .isEqualTo(
            "{\"message\":\"BAD_LEVEL_STRING: loglevel must be 0 (error), 1 (warn), 2 (info),"
                + " 3 (debug) or 4 (debug)\"}");
    assertThat(nsqd.probe().post("/loglevel/set", "").text())
        .isEqualTo("{\"message\":\"MISSING_ARG_LEVEL\"}");
  }

  private static String get(String target) {
    return nsqd.probe().get(target).text();
  }

  private static Reply put(String target, String body) {
    return nsqd.probe().send("PUT", target, body.getBytes(UTF_8));
  }
}
