package io.herald.client;

import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;

/**
 * Runs a producer's callbacks sequentially, adding threads when callbacks block. If the application
 * has set an executor, callbacks run there instead.
 */
final class Callbacks {
  /** The maximum number of threads for blocking callbacks. */
  private static final int THREADS_MAX = 1_000;

  private static final long IDLE_SECONDS = 10;

  /** Whether the current thread is running callbacks for any producer. */
  private static final ThreadLocal<Boolean> CALLS_BACK = ThreadLocal.withInitial(() -> false);

  /** Messages that completed together. */
  interface Completion {
    int size();

    /** The memory used by a message that has callbacks; 0 if it has none. */
    int bytes(int index);

    /** Completes a message, which runs its callbacks. */
    void complete(int index);
  }

  private final LinkedBlockingDeque<Runnable> waiting = new LinkedBlockingDeque<>();
  private final ThreadPoolExecutor threads =
      new ThreadPoolExecutor(1, 1, IDLE_SECONDS, TimeUnit.SECONDS, waiting, Callbacks::thread);
  private final Executor executor; // the internal pool or the application's executor
  private final LongConsumer memory;
  private volatile Run newest; // the run on the most recently added thread; null = none
  private Run newestBefore; // used by relieve() only
  private int messagesBefore; // progress of newestBefore

  /**
   * Runs callbacks on the given executor, or on an internal pool if there is none.
   *
   * @param memory receives the memory size of messages when their callbacks are queued, and the
   *     negated size once they have run
   */
  Callbacks(Optional<Executor> given, LongConsumer memory) {
    threads.allowCoreThreadTimeOut(true);
    this.executor = given.orElse(threads);
    this.memory = memory;
  }

  private static Thread thread(Runnable task) {
    return Link.daemon("herald-producer-callbacks", task);
  }

  /** Whether the current thread is running callbacks. */
  static boolean isRunningHere() {
    return CALLS_BACK.get();
  }

  /** Schedules the callbacks. They never run on the calling thread, which may be the reader. */
  void run(Completion answer) {
    long bytes = bytes(answer, 0);
    if (bytes == 0) {
      return;
    }
    memory.accept(bytes);
    Run run = new Run(answer, 0, bytes);
    run.givenBy = Thread.currentThread();
    try {
      executor.execute(run);
    } catch (RejectedExecutionException e) { // the application's executor is shut down or full
      thread(run).start();
    } finally {
      run.givenBy = null;
    }
  }

  private static long bytes(Completion answer, int from) {
    long bytes = 0;
    for (int i = from; i < answer.size(); i++) {
      bytes += answer.bytes(i);
    }
    return bytes;
  }

  /** The messages whose callbacks run next, or null. */
  Completion next() {
    return waiting.peek() instanceof Run run ? run.answer : null;
  }

  /**
   * Adds a thread if a callback has been blocking since the previous call. Call this periodically.
   */
  void relieve() {
    Run slow = executor == threads ? newest : null;
    int messages = slow == null ? 0 : slow.next.get();
    if (slow != null && slow == newestBefore && messages == messagesBefore) {
      slow.overtake();
    }
    newestBefore = slow;
    messagesBefore = messages;
  }

  /** Stops the threads once all callbacks have run. */
  void shutdown() {
    threads.shutdown();
  }

  private final class Run implements Runnable {
    private final Completion answer;
    private final AtomicInteger next;
    private long bytes; // guarded by the threads
    private boolean isOvertaken; // guarded by the threads
    private Thread givenBy; // set while that thread submits this run

    Run(Completion answer, int from, long bytes) {
      this.answer = answer;
      this.next = new AtomicInteger(from);
      this.bytes = bytes;
    }

    @Override
    public void run() {
      if (givenBy == Thread.currentThread()) { // the executor runs tasks on the calling thread
        thread(this).start();
        return;
      }
      boolean isNested = CALLS_BACK.get(); // possible in a work-stealing pool
      CALLS_BACK.set(true);
      newest = this;
      try {
        for (int n = next.getAndIncrement(); n < answer.size(); n = next.getAndIncrement()) {
          if (answer.bytes(n) > 0) {
            answer.complete(n);
          }
        }
      } finally {
        CALLS_BACK.set(isNested);
        memory.accept(-end());
      }
    }

    /** Runs the remaining callbacks on an additional thread, starting with the rest of this run. */
    private void overtake() {
      synchronized (threads) {
        int count = threads.getCorePoolSize() + 1;
        if (newest != this || isOvertaken || count > THREADS_MAX) {
          return;
        }
        int from = Math.min(next.getAndSet(answer.size()), answer.size());
        long rest = Callbacks.bytes(answer, from);
        if (rest > 0) {
          bytes -= rest;
          waiting.addFirst(new Run(answer, from, rest));
        }
        if (!waiting.isEmpty()) {
          isOvertaken = true;
          threads.setMaximumPoolSize(count);
          threads.setCorePoolSize(count);
        }
      }
    }

    /**
     * Removes the thread that was added for this run, if any, so that callbacks run sequentially
     * again. Returns the size of the messages whose callbacks have run.
     */
    private long end() {
      synchronized (threads) {
        newest = newest == this ? null : newest;
        if (isOvertaken) {
          int count = threads.getCorePoolSize() - 1;
          threads.setCorePoolSize(count);
          threads.setMaximumPoolSize(count);
        }
        return bytes;
      }
    }
  }
}
