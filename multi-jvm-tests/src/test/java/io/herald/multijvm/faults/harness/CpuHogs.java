package io.herald.multijvm.faults.harness;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Cores;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Sixteen busy processes per core: {@code stress-ng} if it is installed, otherwise shell loops. */
public final class CpuHogs implements AutoCloseable {
  private static final int COUNT = 16 * Cores.ACTUAL;

  private final List<ChildProcess> processes = new ArrayList<>();

  private CpuHogs() {}

  /** Starts the processes. If this JVM is killed, they exit within 15 minutes. */
  public static CpuHogs start() throws IOException {
    CpuHogs hogs = new CpuHogs();
    if (Programs.find("stress-ng").isPresent()) {
      hogs.run("stress-ng", "--cpu", Integer.toString(COUNT), "--timeout", "15m");
    } else {
      for (int i = 0; i < COUNT; i++) {
        hogs.run("sh", "-c", "while kill -0 $PPID; do :; done");
      }
    }
    return hogs;
  }

  private void run(String... command) throws IOException {
    processes.add(ChildProcess.start(List.of(command), WorkDirectory.newLog("hog")));
  }

  /** Uses SIGTERM, so that stress-ng stops its workers. */
  @Override
  public void close() {
    processes.forEach(ChildProcess::signalTerminate);
    processes.forEach(process -> process.awaitEnd(Duration.ofMinutes(1)));
  }
}
