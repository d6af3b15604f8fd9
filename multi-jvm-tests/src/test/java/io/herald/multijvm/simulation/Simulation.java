package io.herald.multijvm.simulation;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.testkit.Await;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import scala.Function0;
import scala.concurrent.BlockContext;
import scala.concurrent.CanAwait;

/**
 * One queue of events in simulated time, from which all tasks and timers of all hosts run. Tasks
 * take no time, and the seed decides the delays between them.
 *
 * <p>Only one thread runs at a time. A task that blocks keeps its thread and passes the queue on to
 * another, so blocking code runs unchanged, provided that it holds no lock that another task wants.
 * A JVM runs one simulation at a time.
 */
public final class Simulation {
  private static final long EPOCH_NANOS =
      TimeUnit.SECONDS.toNanos(Instant.parse("2026-01-01T00:00:00Z").getEpochSecond());
  private static final long EVENTS_MAX = 30_000_000;

  /** How long one task may take in real time. */
  private static final Duration STUCK_AFTER = Duration.ofSeconds(Long.getLong("stuck", 120));

  private final long seed;
  private final SplittableRandom random;
  private final Queue<Event> queue = new PriorityQueue<>();
  private final List<Carrier> carriers = new ArrayList<>();
  private final Deque<Carrier> idle = new ArrayDeque<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final List<Throwable> failures = new ArrayList<>();
  private volatile Carrier turn;
  private volatile long events;
  private long sequence;
  private long now;
  private long hash;
  private Host host;

  /** Unwinds the threads that are still blocked when the simulation has ended. */
  private static final class Ended extends Error {
    private static final long serialVersionUID = 1L;
  }

  /** A task, or the resumption of a blocked thread. Its future can only be canceled. */
  private static final class Event extends CompletableFuture<Void> implements Comparable<Event> {
    long nanos;
    long sequence;
    Host host;
    Runnable task;
    Carrier blocked;

    @Override
    public boolean cancel(boolean interrupts) {
      task = null;
      return complete(null);
    }

    @Override
    public int compareTo(Event other) {
      return nanos != other.nanos
          ? Long.compare(nanos, other.nanos)
          : Long.compare(sequence, other.sequence);
    }
  }

  public Simulation(long seed) {
    this.seed = seed;
    this.random = new SplittableRandom(seed);
  }

  /** The simulated time since the start. */
  public long nanos() {
    return now;
  }

  /** The simulated time in milliseconds since 1970. */
  public long millis() {
    return TimeUnit.NANOSECONDS.toMillis(EPOCH_NANOS + now);
  }

  /**
   * Advances the time of all hosts at once. Each event that becomes overdue keeps its delay, up to
   * a second, so that running operations end before their timeouts.
   */
  public void leap(long nanos) {
    List<Event> waiting = List.copyOf(queue);
    queue.clear();
    for (Event event : waiting) {
      long delay = Math.min(event.nanos - now, TimeUnit.SECONDS.toNanos(1));
      event.nanos = Math.max(event.nanos, now + nanos + delay);
      queue.add(event);
    }
    now += nanos;
  }

  public SplittableRandom random() {
    return random;
  }

  /** One of the choices, at random. */
  public int oneOf(int... choices) {
    return choices[random.nextInt(choices.length)];
  }

  /** Usually up to this many microseconds, and rarely up to ten milliseconds; in nanoseconds. */
  public long delay(int micros) {
    return 1000 + random.nextLong(random.nextInt(500) == 0 ? 10_000_000 : 1000L * micros);
  }

  /** A hash of the time and host of every event so far, and of what {@link #trace} has added. */
  public long hash() {
    return hash;
  }

  public void trace(long value) {
    hash = Long.rotateLeft(hash ^ value, 23) * 0x9e3779b97f4a7c15L;
  }

  public long events() {
    return events;
  }

  /** What tasks have thrown. */
  public List<Throwable> failures() {
    return failures;
  }

  /** Runs a task on a host for clients until it returns, and abandons all other tasks. */
  public <T> T run(Callable<T> main) throws Exception {
    CompletableFuture<T> result = new CompletableFuture<>();
    Host clients = new Host("client", Runtime.getRuntime().maxMemory());
    Await.use(clients);
    Runnable task =
        () -> {
          try {
            result.complete(main.call());
          } catch (Exception | AssertionError failure) {
            result.completeExceptionally(failure);
          }
          throw new Ended();
        };
    clients.after(0, task);
    Carrier first = new Carrier();
    turn = first;
    first.start();
    awaitEnd();
    for (Carrier each : List.copyOf(carriers)) {
      turn = each;
      LockSupport.unpark(each);
      each.join();
    }
    if (!result.isDone()) {
      throw new IllegalStateException("the simulation has failed", failures.get(0));
    }
    return result.get();
  }

  private void awaitEnd() throws InterruptedException, ExecutionException {
    for (long seen = -1; seen != events; ) {
      seen = events;
      try {
        ended.get(STUCK_AFTER.toSeconds(), TimeUnit.SECONDS);
        turn.join();
        return;
      } catch (TimeoutException running) {
        // Check for progress.
      }
    }
    throw new IllegalStateException(
        "a task blocks outside the simulation: " + Arrays.toString(turn.getStackTrace()));
  }

  private Event add(long nanos, Host on, Runnable task, Carrier blocked) {
    if (turn != null && Thread.currentThread() != turn) {
      failures.add(new IllegalStateException("a thread outside the simulation has added a task"));
    }
    Event event = new Event();
    event.nanos = nanos;
    event.sequence = sequence++;
    event.host = on;
    event.task = task;
    event.blocked = blocked;
    queue.add(event);
    return event;
  }

  /** The next event that can run, which stays in the queue. */
  private Event peek() {
    while (!queue.isEmpty() && events < EVENTS_MAX) {
      Event next = queue.element();
      if (next.isDone() || !next.host.isAlive) {
        queue.remove();
      } else if (next.host.postponed != null) {
        next.host.postponed.add(queue.remove());
      } else {
        return next;
      }
    }
    failures.add(0, new IllegalStateException("no end after " + events + " events"));
    throw new Ended();
  }

  private Event take() {
    Event next = queue.remove();
    now = next.nanos;
    long before = events; // only the thread that has the turn writes it
    events = before + 1;
    trace(now + next.host.name.hashCode());
    if (host != next.host) {
      host = next.host;
      NodeRuntime.install(host);
      NodeClock.install(host.clock);
    }
    return next;
  }

  /** Blocks the running task until an event resumes it. */
  private void block() {
    if (ended.isDone()) {
      throw new Ended();
    }
    Carrier self = turn;
    Carrier next = peek().blocked != null ? take().blocked : idle.poll();
    self.passTo(next == null ? new Carrier() : next);
  }

  private final class Carrier extends Thread implements BlockContext {
    Carrier() {
      super("simulation-" + carriers.size());
      setDaemon(true);
      Determinism.number(this, carriers.size());
      carriers.add(this);
    }

    @Override
    public void run() {
      Determinism.seed(this, seed + carriers.size());
      try {
        while (!ended.isDone()) {
          peek();
          execute(take());
        }
      } catch (Ended expected) {
        ended.complete(null);
      }
    }

    private void execute(Event event) {
      if (event.blocked != null) {
        idle.push(this);
        passTo(event.blocked);
        return;
      }
      try {
        event.task.run();
      } catch (Ended end) {
        throw end;
      } catch (RuntimeException | Error failure) {
        failures.add(failure);
      }
    }

    void passTo(Carrier next) {
      boolean isNew = next.getState() == State.NEW;
      turn = next;
      if (isNew) {
        next.start();
      } else if (next != this) {
        LockSupport.unpark(next);
      }
      while (turn != this) {
        LockSupport.park();
      }
      if (ended.isDone()) {
        throw new Ended();
      }
    }

    /** Akka waits for its first actors while it starts, and does not reveal the future. */
    @Override
    public <T> T blockOn(Function0<T> waiting, CanAwait permission) {
      Host own = host;
      do {
        own.pause(1_000_000);
      } while (own.lanes.values().stream().anyMatch(lane -> lane.isAkka && lane.running > 0));
      return waiting.apply();
    }
  }

  /** One run of a process, from its start to its end. */
  public final class Host extends NodeRuntime implements Await.Time {
    public final String name;
    private final long heapBytes;
    private final NodeClock clock = new NodeClock(() -> EPOCH_NANOS + now, () -> now);
    private final Map<String, Lane> lanes = new HashMap<>();
    private boolean isAlive = true;
    private List<Event> postponed; // null unless it is frozen
    private long diskStalledUntil;

    public Host(String name, long heapBytes) {
      this.name = name;
      this.heapBytes = heapBytes;
    }

    /** The host of the running task. */
    public static Host running() {
      return (Host) NodeRuntime.current();
    }

    public Simulation simulation() {
      return Simulation.this;
    }

    /** Runs a task on this host after a delay in nanoseconds. */
    public void after(long delay, Runnable task) {
      var unused = schedule(delay, task);
    }

    @Override
    public Future<?> schedule(long delayNanos, Runnable task) {
      return add(now + Math.min(Math.max(0, delayNanos), Long.MAX_VALUE / 4), this, task, null);
    }

    @Override
    public ExecutorService pool(String pool, int threads) {
      return new Lane(this, pool, threads);
    }

    /** The threads with this name, which outlive any of their users. */
    public Lane lane(String lane, int threads) {
      Lane shared = lanes.computeIfAbsent(lane, any -> new Lane(this, lane, threads));
      shared.isAkka = !lane.equals("main");
      return shared;
    }

    @Override
    public <T> T await(CompletableFuture<T> future) {
      if (!future.isDone()) {
        Carrier self = turn;
        var unused =
            future.whenComplete((value, failure) -> add(now + delay(10), this, null, self));
        block();
      }
      return future.join();
    }

    /** Waits for a future, and returns whether it has completed in time. */
    public boolean await(CompletableFuture<?> future, Duration limit) {
      return await(completeAfter(limit, future.handle((value, failure) -> true), false));
    }

    @Override
    public void pause(long nanos) {
      var unused = add(now + nanos, this, null, turn);
      block();
    }

    @Override
    public long nanos() {
      return now;
    }

    @Override
    public double load() {
      return 0;
    }

    @Override
    public long heapBytes() {
      return heapBytes;
    }

    public boolean isAlive() {
      return isAlive;
    }

    /** Whether it is alive and not frozen. */
    public boolean isRunning() {
      return isAlive && postponed == null;
    }

    /** Drops all its tasks. If one of them calls this, it never returns. */
    public void kill() {
      isAlive = false;
      if (host == this) {
        // It may hold locks that the others need to unwind, so its thread must end first.
        carriers.remove(turn);
        carriers.add(0, turn);
        block();
      }
    }

    /** Suspends the process, as SIGSTOP does. */
    public void freeze() {
      postponed = postponed == null ? new ArrayList<>() : postponed;
    }

    public void thaw() {
      for (Event event : postponed == null ? List.<Event>of() : postponed) {
        event.nanos = now;
        event.sequence = sequence++;
        queue.add(event);
      }
      postponed = null;
    }

    /** Stalls the store's threads for this long; 0 ends that for tasks that have not waited. */
    public void stallDisk(long nanos) {
      diskStalledUntil = now + nanos;
    }

    /** The rest of a {@link #stallDisk}, in nanoseconds. */
    public long diskStall() {
      return Math.max(0, diskStalledUntil - now);
    }
  }

  /** A thread pool, which starts its tasks in order. The seed makes some pools slow. */
  public final class Lane extends AbstractExecutorService {
    private final Host owner;
    private final int threads;
    private final boolean waitsForDisk;
    private final int micros = oneOf(5, 20, 100, 500);
    private final Queue<Runnable> tasks = new ArrayDeque<>();
    private int running;
    private boolean isAkka;
    private boolean isShutdown;

    private Lane(Host owner, String name, int threads) {
      this.owner = owner;
      this.threads = threads;
      this.waitsForDisk = name.matches("herald.store(?!-commit).*"); // that one waits in its fsync
    }

    @Override
    public void execute(Runnable task) {
      if (isShutdown) {
        throw new RejectedExecutionException();
      }
      tasks.add(task);
      if (running < threads) {
        running++;
        scheduleNext();
      }
    }

    private void scheduleNext() {
      owner.after(delay(micros) + (waitsForDisk ? owner.diskStall() : 0), this::runNext);
    }

    private void runNext() {
      try {
        if (!tasks.isEmpty()) {
          tasks.remove().run();
        }
      } finally {
        if (tasks.isEmpty()) {
          running--;
        } else {
          scheduleNext();
        }
      }
    }

    @Override
    public void shutdown() {
      isShutdown = !isAkka; // Akka stops an idle dispatcher, and uses it again later
    }

    @Override
    public List<Runnable> shutdownNow() {
      shutdown();
      return List.of();
    }

    @Override
    public boolean isShutdown() {
      return isShutdown;
    }

    @Override
    public boolean isTerminated() {
      return isShutdown && running == 0;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
      return isTerminated();
    }
  }
}
