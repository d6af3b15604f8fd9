package io.herald.common.concurrent;

import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.concurrent.ExecutorService;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RunnableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;

/** Creates threads that do not keep the process alive. */
public record DaemonThread(String name) implements ThreadFactory {
  @Override
  public Thread newThread(Runnable task) {
    var thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  public Thread start(Runnable task) {
    Thread thread = newThread(task);
    thread.start();
    return thread;
  }

  /** A bounded pool whose threads exit after being idle for 30 seconds. */
  public ExecutorService pool(int threads) {
    var pool =
        new ThreadPoolExecutor(threads, threads, 30, SECONDS, new LinkedBlockingQueue<>(), this) {
          @Override
          protected <T> RunnableFuture<T> newTaskFor(Runnable task, T result) {
            return new FutureTask<>(task, result) {
              @Override
              public boolean cancel(boolean interrupts) {
                remove(this); // otherwise the queue would grow while all threads hang
                return super.cancel(interrupts);
              }
            };
          }
        };
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }
}
