package io.herald.testkit;

import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;
import org.slf4j.LoggerFactory;

/**
 * Starts logging before the first tests run side by side. While one thread starts SLF4J, the others
 * get substitutes for Logback's loggers, to which no test can listen.
 */
public final class EarlyLogging implements LauncherSessionListener {
  @Override
  public void launcherSessionOpened(LauncherSession session) {
    var unused = LoggerFactory.getILoggerFactory();
  }
}
