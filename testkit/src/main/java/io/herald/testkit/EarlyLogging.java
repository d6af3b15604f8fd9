package io.herald.testkit;

import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;
import org.slf4j.LoggerFactory;

/**
 * Initializes logging before tests start running in parallel. While one thread initializes SLF4J,
 * other threads get substitute loggers, whose output tests cannot capture.
 */
public final class EarlyLogging implements LauncherSessionListener {
  @Override
  public void launcherSessionOpened(LauncherSession session) {
    var unused = LoggerFactory.getILoggerFactory();
  }
}
