package io.herald.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@EnabledOnOs(OS.LINUX)
class ProcessUsageTest {
  private final ProcessUsage usage = new ProcessUsage(ProcessHandle.current().pid());

  @Test
  void cpuTimeMatchesWhatTheRuntimeReports() {
    Duration before = reportedCpu();
    Duration cpu = usage.cpu();

    assertThat(cpu).isBetween(before.minusMillis(20), reportedCpu().plusMillis(20));
  }

  private static Duration reportedCpu() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow();
  }

  @Test
  void residentMemoryIsAtLeastTheHeapInUse() {
    Runtime runtime = Runtime.getRuntime();

    assertThat(usage.residentBytes())
        .isGreaterThan((runtime.totalMemory() - runtime.freeMemory()) / 2)
        .isLessThan(64L << 30);
  }

  @Test
  void thePeakIsNeverBelowCurrentResidentMemory() {
    long resident = usage.residentBytes();

    assertThat(usage.residentBytesPeak()).isGreaterThanOrEqualTo(resident);
  }

  @Test
  void threadsAreCounted() throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    long before = usage.threads();
    for (int i = 0; i < 200; i++) { // far more than other tests stop in the meantime
      Thread thread = new Thread(() -> awaitQuietly(end));
      thread.start();
    }
    assertThat(usage.threads()).isGreaterThanOrEqualTo(before + 100);
    end.countDown();
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void openFilesAreCountedAndClosedOnesAreNot() throws IOException {
    // A separate process, because other tests open and close files in this one.
    String script = "exec 7</dev/null 8</dev/null; read line; exec 7<&-; read line";
    Process shell = new ProcessBuilder("sh", "-c", script).start();
    try {
      ProcessUsage child = new ProcessUsage(shell.pid());
      Await.until("two files besides the standard three", child::openFiles, files -> files == 5);
      shell.getOutputStream().write('\n');
      shell.getOutputStream().flush();
      Await.until("one of them is closed", child::openFiles, files -> files == 4);
    } finally {
      shell.destroy();
    }
  }
}
