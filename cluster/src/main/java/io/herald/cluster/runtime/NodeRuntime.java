package io.herald.cluster.runtime;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.herald.common.concurrent.DaemonThread;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * The process-wide resources that a node uses besides Akka and the {@link NodeClock}: threads,
 * timers, a heap, secrets and singletons. The simulation installs a separate runtime for each
 * simulated node (docs/design/testing.md). Thread-safe.
 */
public class NodeRuntime {
  /** The size of a {@link #pool} that starts a thread whenever none is idle. */
  public static final int UNBOUNDED = Integer.MAX_VALUE;

  private static volatile NodeRuntime current = new NodeRuntime();

  private final Map<Local<?>, Object> locals = new ConcurrentHashMap<>();

  protected NodeRuntime() {}

  public static NodeRuntime current() {
    return current;
  }

  /** Replaces the runtime of this process. */
  public static void install(NodeRuntime runtime) {
    current = runtime;
  }

  /** A pool of daemon threads for blocking work. They exit when they are idle. */
  public ExecutorService pool(String name, int threads) {
    var factory = new DaemonThread(name);
    return threads == UNBOUNDED ? Executors.newCachedThreadPool(factory) : factory.pool(threads);
  }

  /** Runs a task after a delay. All tasks share a thread, so it must not block. */
  public Future<?> schedule(long delayNanos, Runnable task) {
    return Timer.THREAD.schedule(task, delayNanos, NANOSECONDS);
  }

  /** Blocks like {@link CompletableFuture#join}. */
  public <T> T await(CompletableFuture<T> future) {
    return future.join();
  }

  /** Blocks for up to this long. */
  public void pause(long nanos) {
    LockSupport.parkNanos(nanos);
  }

  public long heapBytes() {
    return Runtime.getRuntime().maxMemory();
  }

  /** An unguessable random number. Take all others from {@code ThreadLocalRandom}. */
  public long secret() {
    return Secrets.RANDOM.nextLong();
  }

  /** Like {@link CompletableFuture#completeOnTimeout}, on this runtime's timer. */
  public final <T> CompletableFuture<T> completeAfter(
      Duration timeout, CompletableFuture<T> future, T value) {
    if (!future.isDone()) {
      Future<?> timer = schedule(timeout.toNanos(), () -> future.complete(value));
      var unused = future.whenComplete((result, failure) -> timer.cancel(false));
    }
    return future;
  }

  /** A lazily created singleton, one per runtime. Use it for all mutable static state. */
  public static final class Local<T> implements Supplier<T> {
    private record Value<T>(NodeRuntime owner, T value) {}

    private final Supplier<T> factory;
    private Value<T> last = new Value<>(null, null); // a cache; the race is harmless

    public Local(Supplier<T> factory) {
      this.factory = factory;
    }

    @Override
    public T get() {
      Value<T> known = last;
      return known.owner() == current ? known.value() : find(current);
    }

    @SuppressWarnings("unchecked") // only this method stores the value
    private T find(NodeRuntime runtime) {
      synchronized (this) {
        if (!runtime.locals.containsKey(this)) { // computeIfAbsent forbids nested calls
          runtime.locals.put(this, factory.get());
        }
      }
      T value = (T) runtime.locals.get(this);
      last = new Value<>(runtime, value);
      return value;
    }
  }

  private static final class Secrets {
    static final SecureRandom RANDOM = new SecureRandom();
  }

  private static final class Timer {
    static final ScheduledThreadPoolExecutor THREAD =
        new ScheduledThreadPoolExecutor(1, new DaemonThread("herald-timer"));

    static {
      THREAD.setRemoveOnCancelPolicy(true);
    }
  }
}
