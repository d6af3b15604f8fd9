package io.herald.benchmarks;

import io.herald.testkit.ProcessUsage;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Measures the CPU time of JVMs without their JIT compilers, plus all CPU time of the commands that
 * this process runs to their end. It reads the threads' clocks, because those of processes count
 * hundredths of a second. The time of a thread that ends during the measurement is omitted.
 */
final class CpuMeter {
  private final List<Long> pids;
  private final Map<Path, Long> before;
  private final long childrenBefore = childrenNanos();

  /** Starts the measurement. */
  CpuMeter(List<Long> pids) throws IOException {
    this.pids = pids;
    this.before = nanosByThread();
  }

  long nanos() throws IOException {
    long nanos = childrenNanos() - childrenBefore;
    for (Map.Entry<Path, Long> thread : nanosByThread().entrySet()) {
      nanos += thread.getValue() - before.getOrDefault(thread.getKey(), 0L);
    }
    return nanos;
  }

  private Map<Path, Long> nanosByThread() throws IOException {
    Map<Path, Long> nanos = new HashMap<>();
    for (long pid : pids) {
      try (DirectoryStream<Path> all = Files.newDirectoryStream(Path.of("/proc/" + pid, "task"))) {
        all.forEach(thread -> add(thread, nanos));
      }
    }
    if (nanos.isEmpty()) {
      throw new IOException("this kernel does not report the CPU time of threads");
    }
    return nanos;
  }

  private static void add(Path thread, Map<Path, Long> nanos) {
    try {
      if (!Files.readString(thread.resolve("comm")).contains("CompilerThre")) {
        String counters = Files.readString(thread.resolve("schedstat"));
        nanos.put(thread, Long.parseLong(counters.substring(0, counters.indexOf(' '))));
      }
    } catch (IOException ended) {
      // The thread has ended since the directory was listed.
    }
  }

  private static long childrenNanos() {
    return new ProcessUsage(ProcessHandle.current().pid()).childrenCpu().toNanos();
  }
}
