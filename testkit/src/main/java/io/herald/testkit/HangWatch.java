package io.herald.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.Timer;
import java.util.TimerTask;
import java.util.concurrent.TimeUnit;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Terminates the JVM if no test has started or finished for {@code -Dherald.hang-seconds}, and
 * writes the running tests and a thread dump to {@code target/hang.txt}. JUnit timeouts only
 * interrupt, which does not break a deadlock. There is no default limit, because some tests may run
 * for hours.
 */
public final class HangWatch implements TestExecutionListener {
  private static final long LIMIT_SECONDS = Long.getLong("herald.hang-seconds", 0);
  private static final Timer TIMER = new Timer("hang-watch", true);

  private final Set<String> running = new LinkedHashSet<>();
  private TimerTask alarm; // null before the first test

  @Override
  public synchronized void executionStarted(TestIdentifier test) {
    running.add(test.getUniqueId());
    postpone();
  }

  @Override
  public synchronized void executionFinished(TestIdentifier test, TestExecutionResult result) {
    running.remove(test.getUniqueId());
    postpone();
  }

  private void postpone() {
    if (alarm != null) {
      alarm.cancel();
    }
    if (LIMIT_SECONDS > 0 && !running.isEmpty()) {
      alarm =
          new TimerTask() {
            @Override
            public void run() {
              giveUp();
            }
          };
      TIMER.schedule(alarm, TimeUnit.SECONDS.toMillis(LIMIT_SECONDS));
    }
  }

  private synchronized void giveUp() {
    List<String> lines = new ArrayList<>();
    running.forEach(test -> lines.add("Hung for " + LIMIT_SECONDS + " s: " + test));
    Thread.getAllStackTraces()
        .forEach((thread, stack) -> lines.add(thread.getName() + " " + Arrays.toString(stack)));
    try {
      Files.write(Path.of("target", "hang.txt"), lines);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
      Runtime.getRuntime().halt(1);
    }
  }
}
