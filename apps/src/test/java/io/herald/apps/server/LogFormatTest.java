package io.herald.apps.server;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LoggingEvent;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogFormatTest {
  private static String line(Throwable thrown) {
    return line("an actor has failed", thrown);
  }

  private static String line(String message, Throwable thrown) {
    Logger logger = new LoggerContext().getLogger("akka.actor.OneForOneStrategy");
    LoggingEvent event = new LoggingEvent("", logger, Level.ERROR, message, thrown, null);
    return new LogFormat.Line().doLayout(event);
  }

  @Test
  void aFailureInHeraldCodeHasItsStackTrace() {
    assertThat(line(new IllegalStateException("why")))
        .contains("ERROR: OneForOneStrategy: an actor has failed" + System.lineSeparator())
        .contains(
            "java.lang.IllegalStateException: why", "\tat io.herald.apps.server.LogFormatTest");
  }

  /** Text from clients and servers must not be able to inject log lines. */
  @Test
  void nothingFromOutsideCanForgeALine() {
    String forged = "x\n[herald] forged\r\u001b[2J\u009b2J\u2028\u0085[herald] forged";
    Exception suppressed = new IllegalArgumentException(forged);
    Exception failure = new IllegalStateException(forged, new IllegalArgumentException(forged));
    failure.addSuppressed(suppressed);
    Exception foreign = new IllegalStateException(forged);
    foreign.setStackTrace(new StackTraceElement[0]);
    for (String line : List.of(line(forged, null), line("", foreign), line("", failure))) {
      assertThat(line.lines().skip(1))
          .allMatch(next -> next.matches("(\t|(Suppressed: |Caused by: )?java\\.).*"));
      assertThat(line).doesNotContainPattern("[\u001b\u009b\u2028\u0085\r]");
    }
    assertThat(line("", failure)).contains("\nSuppressed: java", "\nCaused by: java");
  }

  @Test
  void credentialsAreMaskedInMessagesAndFailures() {
    assertThat(line("to http://ann:sesame@host", new IllegalStateException("/a?token=sesame")))
        .contains("http://...@host", "token=...")
        .doesNotContain("sesame");
  }

  @Test
  void journalLinesHaveAPriorityPrefix() {
    assertThat(LogFormat.Journal.prioritized("a\n\tat b\n", Level.ERROR))
        .isEqualTo("<3>a\n<3>\tat b\n");
    assertThat(LogFormat.Journal.prioritized("a\n", Level.WARN)).isEqualTo("<4>a\n");
    assertThat(LogFormat.Journal.prioritized("a\n", Level.INFO)).isEqualTo("<6>a\n");
    assertThat(LogFormat.Journal.prioritized("a\n", Level.DEBUG)).isEqualTo("<7>a\n");
  }

  @Test
  void aFailureWithinALibraryIsOneLine() {
    Exception foreign = new IllegalStateException("why");
    foreign.setStackTrace(
        new StackTraceElement[] {
          new StackTraceElement("akka.actor.Actor", "receive", "Actor.scala", 1),
          new StackTraceElement("io.herald.broker.loop.EventLoops", "run", "EventLoops.java", 2)
        });
    assertThat(line(foreign))
        .endsWith(
            "ERROR: OneForOneStrategy: an actor has failed (java.lang.IllegalStateException: why)"
                + System.lineSeparator())
        .hasLineCount(1);
  }
}
