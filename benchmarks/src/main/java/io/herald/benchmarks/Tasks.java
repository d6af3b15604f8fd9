package io.herald.benchmarks;

import java.util.Collection;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.LongStream;

/** Runs blocking work on a limited number of threads. Closing it interrupts them. */
final class Tasks implements AutoCloseable {
  /** The usual number of concurrent requests to a broker. */
  static final int REQUESTS = 16;

  private final ExecutorService threads;
  private final CompletionService<Void> ended;
  private int running;

  interface Work {
    void run() throws Exception;
  }

  interface Step<T> {
    void run(T item) throws Exception;
  }

  Tasks(int threadCount) {
    threads = Executors.newFixedThreadPool(threadCount);
    ended = new ExecutorCompletionService<>(threads);
  }

  static <T> void forEach(Collection<T> items, int threadCount, Step<T> step) throws Exception {
    try (Tasks tasks = new Tasks(threadCount)) {
      items.forEach(item -> tasks.start(() -> step.run(item)));
      tasks.await();
    }
  }

  /** Runs the step for each number below {@code count}. */
  static void times(long count, Step<Long> step) throws Exception {
    forEach(LongStream.range(0, count).boxed().toList(), REQUESTS, step);
  }

  void start(Work work) {
    running++;
    var unused =
        ended.submit(
            () -> {
              work.run();
              return null;
            });
  }

  /** Waits until all work has ended, or any has failed. */
  void await() throws InterruptedException, ExecutionException {
    for (; running > 0; running--) {
      ended.take().get();
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }
}
