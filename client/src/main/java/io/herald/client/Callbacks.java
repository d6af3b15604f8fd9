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
 * Runs the callbacks of a producer's messages: one after the other, and on more threads while they
 * block. If the program has set an executor, that runs them instead.
 */
final class Callbacks {
  /** Threads for callbacks that block. */
  private static final int THREADS_MAX = 1_000;

  private static final long IDLE_SECONDS = 10;

  /** Whether this thread runs callbacks, of any producer. */
  private static final ThreadLocal<Boolean> CALLS_BACK = ThreadLocal.withInitial(() -> false);

  /** Messages that were answered together. */
  interface Answer {
    int size();

    /** Memory of a message that has callbacks; 0 if it has none. */
    int bytes(int index);

    /** Completes a message, which runs its callbacks. */
    void complete(int index);
  }

  private final LinkedBlockingDeque<Runnable> waiting = new LinkedBlockingDeque<>();
  private final ThreadPoolExecutor threads =
      new ThreadPoolExecutor(1, 1, IDLE_SECONDS, TimeUnit.SECONDS, waiting, Callbacks::thread);
  private final Executor executor; // these threads, or what the program has set
  private final LongConsumer held;
  private volatile Run newest; // of the thread that was added last; null = none
  private Run newestBefore; // used by relieve() only
  private int messagesBefore; // of that one

  /**
   * Callbacks that this executor runs, or threads of their own.
   *
   * @param held receives the memory of messages whose callbacks are to run, and, as a negative
   *     number, of those whose callbacks have run
   */
  Callbacks(Optional<Executor> given, LongConsumer held) {
    threads.allowCoreThreadTimeOut(true);
    this.executor = given.orElse(threads);
    this.held = held;
  }

  private static Thread thread(Runnable task) {
    return Link.daemon("herald-producer-callbacks", task);
  }

  /** Whether the current thread runs callbacks. */
  static boolean isRunningHere() {
    return CALLS_BACK.get();
  }

  /** Runs the callbacks soon, but never in this thread, which may be the one that reads. */
  void run(Answer answer) {
    long bytes = bytes(answer, 0);
    if (bytes == 0) {
      return;
    }
    held.accept(bytes);
    Run run = new Run(answer, 0, bytes);
    run.givenBy = Thread.currentThread();
    try {
      executor.execute(run);
    } catch (RejectedExecutionException e) { // the program's own executor is shut down or full
      thread(run).start();
    } finally {
      run.givenBy = null;
    }
  }

  private static long bytes(Answer answer, int from) {
    long bytes = 0;
    for (int i = from; i < answer.size(); i++) {
      bytes += answer.bytes(i);
    }
    return bytes;
  }

  /** Those whose turn is next, or null. */
  Answer next() {
    return waiting.peek() instanceof Run run ? run.answer : null;
  }

  /**
   * Adds a thread if callbacks wait for one that has not ended since the last time; call it
   * periodically.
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

  /** Ends the threads when all callbacks have run. */
  void shutdown() {
    threads.shutdown();
  }

  private final class Run implements Runnable {
    private final Answer answer;
    private final AtomicInteger next;
    private long bytes; // guarded by the threads
    private boolean isOvertaken; // guarded by the threads
    private Thread givenBy; // while that hands this over

    Run(Answer answer, int from, long bytes) {
      this.answer = answer;
      this.next = new AtomicInteger(from);
      this.bytes = bytes;
    }

    @Override
    public void run() {
      if (givenBy == Thread.currentThread()) { // by an executor that runs its tasks at once
        thread(this).start();
        return;
      }
      boolean isNested = CALLS_BACK.get(); // in a pool whose threads help each other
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
        held.accept(-end());
      }
    }

    /**
     * Continues the other callbacks on an additional thread, beginning with the rest of these
     * messages.
     */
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
     * Ends a thread if there is one more because of this; so callbacks take turns again. Returns
     * the bytes of the messages whose callbacks have run.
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
