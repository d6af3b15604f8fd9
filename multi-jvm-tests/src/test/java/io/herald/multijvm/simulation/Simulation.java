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
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import scala.Function0;
import scala.concurrent.BlockContext;
import scala.concurrent.CanAwait;

/**
 * One queue of events in simulated time, from which all tasks and timers of all hosts run. Tasks
 * take no time, and the seed decides the delays between them.
 *
 * <p>Only one thread runs at a time. A task that blocks keeps its thread and passes the queue on to
 * another, so blocking code runs unchanged. It may hold a monitor or a {@link ReentrantLock} that
 * Herald's own classes have taken (see {@link LockAgent}), but no lock that another task wants
 * inside a library. A JVM runs one simulation at a time.
 */
public final class Simulation {
  private static final long EPOCH_NANOS =
      TimeUnit.SECONDS.toNanos(Instant.parse("2026-01-01T00:00:00Z").getEpochSecond());
  private static final long EVENTS_MAX = 30_000_000;

  /** How long one task may take in real time. */
  private static final Duration STUCK_AFTER =
      Duration.ofSeconds(Long.getLong("model.stuck-seconds", 120));

  private final long seed;
  private final SplittableRandom random;
  private final Queue<Event> queue = new PriorityQueue<>();
  private final List<Carrier> carriers = new ArrayList<>();
  private final List<Carrier> holders = new ArrayList<>(); // blocked, with locks
  private final List<Carrier> waiters = new ArrayList<>(); // for locks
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

  /** Unwinds a thread of a killed host, because another task wants one of its locks. */
  private static final class Killed extends Error {
    private static final long serialVersionUID = 1L;
  }

  /** A task, or the resumption of a blocked thread. Its future can only be canceled. */
  private static final class Event extends CompletableFuture<Void> implements Comparable<Event> {
    long nanos;
    long sequence;
    Host host;
    Runnable task;
    Carrier blocked;
    boolean unwinds;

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

  /** The stacks of the blocked tasks of all live hosts. They must not affect the trace. */
  public String blockedTasks() {
    return describeBlocked(on -> on.isAlive);
  }

  private String describeBlocked(Predicate<Host> isWanted) {
    return carriers.stream()
        .filter(each -> each.blockedOn != null && isWanted.test(each.blockedOn))
        .map(Carrier::describe)
        .collect(Collectors.joining());
  }

  /** Waits until no blocked task holds a lock. {@link LockAgent} inserts the calls. */
  public static void beforeLock(Object lock) {
    if (Thread.currentThread() instanceof Carrier carrier) {
      carrier.awaitLock(lock);
      carrier.remember(lock);
    }
  }

  /** Notes that the running task may take a lock. {@link LockAgent} inserts the calls. */
  public static void beforeTryLock(Object lock) {
    if (Thread.currentThread() instanceof Carrier carrier) {
      carrier.remember(lock);
    }
  }

  private static boolean isHeld(Object lock) {
    return Thread.holdsLock(lock)
        || (lock instanceof ReentrantLock explicit && explicit.isHeldByCurrentThread());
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
        "a task blocks outside the simulation:\n" + turn.describe() + describeBlocked(any -> true));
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
      if (next.isDone() || (!next.host.isAlive && !next.unwinds)) {
        queue.remove();
      } else if (next.host.postponed != null && !next.unwinds) {
        next.host.postponed.add(queue.remove());
      } else {
        return next;
      }
    }
    failures.add(
        0, new IllegalStateException("no end after " + events + " events\n" + blockedTasks()));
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
    Host own = host;
    self.blockedOn = own;
    self.forgetReleased();
    if (!self.locks.isEmpty()) {
      holders.add(self);
    }
    try {
      Carrier next = peek().blocked != null ? take().blocked : idle.poll();
      self.passTo(next == null ? new Carrier() : next);
    } finally {
      self.blockedOn = null;
      self.isUnwinding = false;
      holders.remove(self);
    }
    wakeWaiters(self);
    if (!own.isAlive) {
      throw new Killed();
    }
  }

  /** They check again as soon as the holder has finished its task, or blocks again. */
  private void wakeWaiters(Carrier holder) {
    for (Carrier waiter : waiters) {
      if (waiter.waitsFor == holder) {
        waiter.waitsFor = null;
        var unused = add(now + delay(10), waiter.blockedOn, null, waiter);
      }
    }
  }

  private final class Carrier extends Thread implements BlockContext {
    private static final int LOCKS_MAX = 32;

    /** The locks that it holds, and while it runs some that it has released. */
    private final List<Object> locks = new ArrayList<>();

    private Host blockedOn; // null unless its task is blocked
    private Object wanted; // the lock that it waits for, if any
    private Carrier waitsFor; // the holder of that lock, until it wakes this one
    private boolean isUnwinding; // whether it is about to resume for that

    Carrier() {
      super("simulation-" + carriers.size());
      setDaemon(true);
      Determinism.number(this, carriers.size());
      carriers.add(this);
    }

    void remember(Object lock) {
      if (locks.size() >= LOCKS_MAX) {
        forgetReleased();
      }
      if (!knows(lock)) {
        locks.add(lock);
      }
    }

    void forgetReleased() {
      locks.removeIf(each -> !isHeld(each));
    }

    @SuppressWarnings("ReferenceEquality") // a lock is an identity
    private boolean knows(Object lock) {
      for (int n = locks.size() - 1; n >= 0; n--) {
        if (locks.get(n) == lock) {
          return true;
        }
      }
      return false;
    }

    private Carrier holderOf(Object lock) {
      for (Carrier each : holders) {
        if (each.knows(lock)) {
          return each;
        }
      }
      return null;
    }

    /** Whether a task that has waited for this lock is about to check again. */
    private boolean isAwaited(Object lock) {
      for (Carrier each : waiters) {
        if (each.wanted == lock && each.waitsFor == null && each.blockedOn.isAlive) {
          return true;
        }
      }
      return false;
    }

    void awaitLock(Object lock) {
      if (isAwaited(lock) && !isHeld(lock)) {
        host.pause(delay(20)); // or a loop that takes the lock would starve the others
      }
      for (Carrier holder = holderOf(lock); holder != null; holder = holderOf(lock)) {
        if (!holder.blockedOn.isAlive) { // a static lock, which a real process would not share
          holder.unwind();
        }
        wanted = lock;
        waitsFor = holder;
        waiters.add(this);
        try {
          block();
        } finally {
          waiters.remove(this);
          wanted = null;
        }
      }
    }

    private void unwind() {
      if (!isUnwinding) {
        isUnwinding = true;
        add(now, blockedOn, null, this).unwinds = true;
      }
    }

    String describe() {
      StringBuilder text = new StringBuilder(getName());
      text.append(" on ").append((blockedOn == null ? host : blockedOn).name);
      if (wanted != null) {
        text.append(" waits for a lock of ").append(wanted.getClass().getName());
      }
      locks.forEach(lock -> text.append(", holds ").append(lock.getClass().getName()));
      Arrays.stream(getStackTrace()).forEach(frame -> text.append("\n\tat ").append(frame));
      return text.append('\n').toString();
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
        if (event.host.isAlive) {
          failures.add(failure);
        }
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
    private List<Event> postponed; // null unless it is suspended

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
      return new Lane(this, threads);
    }

    /** The threads with this name, which outlive any of their users. */
    public Lane lane(String lane, int threads) {
      Lane shared = lanes.computeIfAbsent(lane, any -> new Lane(this, threads));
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

    @Override
    public long secret() {
      return random.nextLong();
    }

    public boolean isAlive() {
      return isAlive;
    }

    /** The stacks of its blocked tasks. They must not affect the trace. */
    public String blockedTasks() {
      return describeBlocked(on -> on == this);
    }

    /** Whether it is alive and not suspended. */
    public boolean isRunning() {
      return isAlive && postponed == null;
    }

    /** Drops all its tasks. If one of them calls this, it never returns. */
    public void kill() {
      isAlive = false;
      holders.stream().filter(each -> each.blockedOn == this).forEach(Simulation.this::wakeWaiters);
      if (host == this) {
        // It may hold a library's locks that the others need to unwind, so it must end first.
        carriers.remove(turn);
        carriers.add(0, turn);
        block();
      }
    }

    /** Suspends the process, as SIGSTOP does. */
    public void suspend() {
      postponed = postponed == null ? new ArrayList<>() : postponed;
    }

    public void resume() {
      for (Event event : postponed == null ? List.<Event>of() : postponed) {
        event.nanos = now;
        event.sequence = sequence++;
        queue.add(event);
      }
      postponed = null;
    }
  }

  /** A thread pool, which starts its tasks in order. The seed makes some pools slow. */
  public final class Lane extends AbstractExecutorService {
    private final Host owner;
    private final int threads;
    private final int micros = oneOf(5, 20, 100, 500);
    private final Queue<Runnable> tasks = new ArrayDeque<>();
    private int running;
    private boolean isAkka;
    private boolean isShutdown;

    private Lane(Host owner, int threads) {
      this.owner = owner;
      this.threads = threads;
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
      owner.after(delay(micros), this::runNext);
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
