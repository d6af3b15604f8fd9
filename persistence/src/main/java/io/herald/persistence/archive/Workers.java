package io.herald.persistence.archive;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.IoCallable;
import io.herald.common.text.GoDuration;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;

/**
 * Threads for blocking calls to an object store. A running call fails if it reports no {@link
 * #progress} within the timeout, so a large upload may take arbitrarily long as long as it
 * advances. A queued call fails if none of the running calls makes progress within the timeout.
 *
 * <p>A thread is never interrupted, because that would close the file that it is reading, which the
 * store may share.
 */
public final class Workers {
  private static final ThreadLocal<Call<?>> CURRENT = new ThreadLocal<>();

  /** Aborts calls that have timed out. That can block, so it must not run on the timer thread. */
  private static final NodeRuntime.Local<Executor> ABORTS =
      new NodeRuntime.Local<>(() -> NodeRuntime.current().pool("herald-archive-abort", 4));

  /** How often a call that is paused by the rate limit checks whether it has been canceled. */
  private static final long PAUSE_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final ExecutorService pool;
  private final LongUnaryOperator pauseNanos;
  private final Duration timeout;
  private final Set<Call<?>> running = ConcurrentHashMap.newKeySet();
  private volatile long progressNanos = NodeClock.monotonicNanos();
  private volatile boolean isClosed;

  public Workers(String name, int threads, Duration timeout) {
    this(name, threads, timeout, bytes -> 0);
  }

  /** Creates rate-limited workers. {@code pauseNanos} maps a byte count to the required pause. */
  Workers(String name, int threads, Duration timeout, LongUnaryOperator pauseNanos) {
    this.pauseNanos = pauseNanos;
    this.timeout = timeout;
    this.pool = NodeRuntime.current().pool(name, threads);
  }

  /** Queues a call. If the returned future is canceled first, the call does not start. */
  public <T> CompletableFuture<T> submit(IoCallable<T> work) {
    var call = new Call<>(work);
    call.watch();
    Future<?> queued = pool.submit(call);
    var unused = call.result.whenComplete((value, failure) -> call.finish(queued));
    return call.result;
  }

  /** The longest time for which a running call has made no progress. */
  Duration silence() {
    long now = NodeClock.monotonicNanos();
    return Duration.ofNanos(
        running.stream().mapToLong(call -> now - call.ownProgressNanos).max().orElse(0));
  }

  /** Waits for a nested request. Its completion restarts the timeout of this thread's call. */
  public static <T> T await(CompletableFuture<T> call) throws IOException {
    try {
      T value = NodeRuntime.current().await(call);
      progress();
      return value;
    } catch (CancellationException e) {
      throw new IOException("the request was canceled", e);
    } catch (CompletionException e) {
      throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
    }
  }

  /** Makes queued calls fail, and running calls when they next report progress. */
  public void close() {
    isClosed = true;
  }

  /**
   * Restarts the timeout of this thread's call.
   *
   * @throws IOException if the call has timed out or been canceled
   */
  static void progress() throws IOException {
    Call<?> call = CURRENT.get();
    if (call != null) {
      call.advance();
    }
  }

  /**
   * Counts bytes that this thread's call writes to the object store, and pauses if the pool's rate
   * limit requires it. The pause counts as progress.
   *
   * @throws IOException if the call has timed out or been canceled
   */
  static void throttle(int bytes) throws IOException {
    Call<?> call = CURRENT.get();
    if (call != null) {
      call.pauseFor(bytes);
    }
  }

  /**
   * Sets the action that unblocks this thread if its call times out.
   *
   * @throws IOException if the call has timed out or been canceled
   */
  static void onTimeout(Runnable abort) throws IOException {
    Call<?> call = CURRENT.get();
    if (call != null) {
      call.abort = abort;
      call.checkIsWanted();
    }
  }

  private final class Call<T> implements Runnable {
    private final IoCallable<T> work;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private volatile long ownProgressNanos = NodeClock.monotonicNanos();
    private volatile boolean isStarted;
    private volatile Runnable abort = () -> {};
    private volatile Future<?> check;

    Call(IoCallable<T> work) {
      this.work = work;
    }

    @Override
    public void run() {
      CURRENT.set(this);
      try {
        checkIsWanted();
        ownProgressNanos = NodeClock.monotonicNanos();
        isStarted = true;
        running.add(this);
        T value = work.run();
        progressNanos = NodeClock.monotonicNanos();
        CURRENT.remove();
        result.complete(value);
      } catch (Throwable failure) {
        CURRENT.remove();
        result.completeExceptionally(failure);
      } finally {
        running.remove(this);
      }
    }

    void advance() throws IOException {
      checkIsWanted();
      ownProgressNanos = NodeClock.monotonicNanos();
      progressNanos = ownProgressNanos;
    }

    void pauseFor(int bytes) throws IOException {
      advance();
      long left = pauseNanos.applyAsLong(bytes);
      for (long end = NodeClock.monotonicNanos() + left;
          left > 0;
          left = end - NodeClock.monotonicNanos()) {
        NodeRuntime.current().pause(Math.min(left, PAUSE_STEP_NANOS));
        advance();
      }
    }

    void checkIsWanted() throws IOException {
      if (result.isDone() || isClosed) {
        throw new IOException("the request was canceled");
      }
    }

    void watch() {
      long now = NodeClock.monotonicNanos();
      long idle = now - ownProgressNanos;
      long left = timeout.toNanos() - (isStarted ? idle : Math.min(idle, now - progressNanos));
      if (result.isDone()) {
        return;
      }
      if (left > 0) {
        check = NodeRuntime.current().schedule(left, this::watch);
      } else if (result.completeExceptionally(
          new IOException("no response for " + GoDuration.format(timeout)))) {
        ABORTS.get().execute(abort);
      }
    }

    void finish(Future<?> queued) {
      running.remove(this); // the call's thread may stay blocked forever
      Future<?> scheduled = check;
      if (scheduled != null) {
        scheduled.cancel(false);
      }
      if (!isStarted) {
        queued.cancel(false); // lets the queued work be garbage collected
      }
    }
  }
}
