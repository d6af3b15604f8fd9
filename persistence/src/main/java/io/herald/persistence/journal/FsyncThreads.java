package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;

/**
 * Fsyncs many files concurrently. File systems merge the journal commits of concurrent fsyncs:
 * eight files took 20 ms sequentially and 1.5 ms on eight threads (ext4, virtual disk).
 */
final class FsyncThreads implements AutoCloseable {
  private final ExecutorService threads;

  FsyncThreads(String name, int threadCount) {
    this(NodeRuntime.current().pool(name, threadCount));
  }

  FsyncThreads(ExecutorService threads) {
    this.threads = threads;
  }

  /** Runs all tasks, the first on this thread, and waits for all of them, even if some fail. */
  void runAll(List<Runnable> tasks) {
    CompletableFuture<?>[] all = new CompletableFuture<?>[tasks.size()];
    for (int n = all.length - 1; n >= 0; n--) {
      all[n] = CompletableFuture.runAsync(tasks.get(n), n == 0 ? Runnable::run : this::execute);
    }
    NodeRuntime.current().await(CompletableFuture.allOf(all));
  }

  /** Runs a task on another thread, or on this one if no thread can be created. */
  void execute(Runnable task) {
    try {
      threads.execute(task);
    } catch (OutOfMemoryError noThread) {
      task.run();
    }
  }

  @Override
  public void close() {
    threads.shutdown();
  }
}
