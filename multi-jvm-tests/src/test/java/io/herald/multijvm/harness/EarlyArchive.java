package io.herald.multijvm.harness;

import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;

/**
 * Builds the {@link ClassArchive} while JUnit is still discovering tests and checking module rules,
 * so that the first nodes do not have to wait for it. {@code -Dherald.no-nodes} saves that work in
 * a run that starts none.
 */
public final class EarlyArchive implements LauncherSessionListener {
  @Override
  public void launcherSessionOpened(LauncherSession session) {
    if (!BrokerProcess.isNsqd() && !Boolean.getBoolean("herald.no-nodes")) {
      Thread thread = new Thread(EarlyArchive::make, "class-archive");
      thread.setDaemon(true);
      thread.start();
    }
  }

  private static void make() {
    try {
      ClassArchive.options();
    } catch (Exception | AssertionError failure) {
      // The tests that start a node report it.
    }
  }
}
