package io.herald.apps.server;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.io.IOException;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;

class RatisLogTest {
  @Test
  void repeatedWarningsAreLimitedAndHideNoOthers() {
    var context = new LoggerContext();
    var seen = new ListAppender<ILoggingEvent>();
    seen.start();
    context.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(seen);
    context.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.INFO);
    RatisLog.install(context);

    Logger noisy = context.getLogger("org.apache.ratis.Noisy");
    for (int n = 0; n < 1000; n++) {
      noisy.warn("failed {}", n, new IOException(new IOException("rejected")));
    }
    noisy.error("late request", new ServerNotReadyException("current state is CLOSING"));
    noisy.error("Failed to append {}", TermIndex.valueOf(Long.MAX_VALUE, -1));
    noisy.error("closed");
    context.getLogger("org.apache.ratis.Other").warn("lost leadership");

    assertThat(seen.list)
        .extracting(ILoggingEvent::getFormattedMessage)
        .containsExactly(
            "failed 0: rejected",
            "failed 1: rejected",
            "failed 2: rejected",
            "closed",
            "lost leadership");
  }
}
