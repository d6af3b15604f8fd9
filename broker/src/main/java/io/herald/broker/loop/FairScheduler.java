package io.herald.broker.loop;

import io.herald.cluster.runtime.NodeClock;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.FastThreadLocal;
import java.lang.ref.WeakReference;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Divides one thread's time among the owners of its tasks, such as topics (start-time fair
 * queuing). Tasks run in their order of arrival while their owner has credit. After that, they wait
 * in the owner's queue, and the owner that has used the least gets the next turn. Between two
 * turns, other tasks may run for as long as the turn took. The thread never idles while tasks wait.
 *
 * <p>A task cannot be interrupted, so long work must split itself into several tasks. All methods
 * must be called on the scheduler's thread. Times are in nanoseconds.
 */
public final class FairScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(FairScheduler.class);

  /**
   * How much run time a previously idle topic may use before its tasks are queued. This lets
   * ordinary bursts run in arrival order.
   */
  private static final long BURST = TimeUnit.MILLISECONDS.toNanos(50);

  /** How long one topic's queued tasks may run before the next topic gets its turn. */
  static final long TURN = TimeUnit.MILLISECONDS.toNanos(2);

  /** The maximum charge per task; anything longer is assumed to be a process pause. */
  private static final long CHARGE_MAX = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * Once tasks that run directly have had this much more run time than the queued tasks, the queued
   * tasks run immediately, without waiting for their next scheduled turn.
   */
  private static final long OWED_MAX = TimeUnit.MILLISECONDS.toNanos(20);

  private static final FastThreadLocal<FairScheduler> OF_LOOP = new FastThreadLocal<>();

  private static final class Account {
    final Object owner;
    final Queue<Runnable> waiting = new ArrayDeque<>(0);
    long used; // run time charged so far, in virtual time
    long rank; // the value of used when it joined the backlog
    boolean isBacklogged;

    Account(Object owner) {
      this.owner = owner;
    }
  }

  private final Executor later;
  private final LongSupplier nanoTime;

  // Weak references, so that an account is collected along with its last actor or task.
  private final Map<Runnable, Account> byActor = new WeakHashMap<>();
  private final Map<Object, WeakReference<Account>> byOwner = new WeakHashMap<>();

  private final Queue<Account> backlog =
      new PriorityQueue<>(Comparator.comparingLong(account -> account.rank));

  /** Virtual time: an account has credit while it has used less than this. */
  private long allowed = BURST;

  private Runnable running;
  private Account charged; // for the running task; null = none
  private long endedAt;
  private long nextTurnAt;
  private long owed; // how much more run time direct tasks have had than queued ones

  private boolean isTurnPlanned;
  private boolean haveOthersRun;

  /**
   * Creates a scheduler.
   *
   * @param later runs a task on the same thread, after the work that has arrived in the meantime
   */
  public FairScheduler(Executor later, LongSupplier nanoTime) {
    this.later = later;
    this.nanoTime = nanoTime;
    this.endedAt = nanoTime.getAsLong();
    this.nextTurnAt = endedAt;
  }

  /** The scheduler of the event loop on which this is called. */
  @SuppressWarnings("FutureReturnValueIgnored") // each task reports its own failure
  static FairScheduler of(EventLoop loop) {
    FairScheduler scheduler = OF_LOOP.get();
    if (scheduler == null) {
      // Unlike an ordinary task, a scheduled one runs only after the sockets have been polled.
      scheduler =
          new FairScheduler(
              task -> loop.schedule(task, 0, TimeUnit.NANOSECONDS), NodeClock::monotonicNanos);
      OF_LOOP.set(scheduler);
    }
    return scheduler;
  }

  /**
   * Charges the running actor's time to an owner from now on. Does nothing outside an event loop.
   *
   * @param owner compared with {@code equals}, and must not refer to the actor; null = no change
   */
  public static void chargeActorTo(Object owner) {
    FairScheduler loop = OF_LOOP.getIfExists();
    boolean isActor = loop != null && loop.running != null;
    if (isActor && owner != null && (loop.charged == null || !loop.charged.owner.equals(owner))) {
      loop.charged = loop.account(owner);
      loop.byActor.put(loop.running, loop.charged); // Akka submits the same task for each run
    }
  }

  /** The owner of the running actor; null if it has none. */
  public static Object actorOwner() {
    FairScheduler loop = OF_LOOP.getIfExists();
    return loop == null || loop.charged == null ? null : loop.charged.owner;
  }

  /**
   * A thread-safe executor whose tasks are scheduled for, and charged to, the running actor's
   * owner. If there is no owner, it runs tasks directly.
   */
  public static Executor ownersExecutor() {
    FairScheduler loop = OF_LOOP.getIfExists();
    Object owner = actorOwner();
    return owner == null ? Runnable::run : task -> loop.later.execute(() -> loop.run(owner, task));
  }

  /** Runs a task now, or in a later turn of its owner. */
  public void run(Object owner, Runnable task) {
    runOrQueue(account(owner), task);
  }

  /** Like {@link #run}, for a task that Akka has submitted. */
  void runActor(Runnable task) {
    runOrQueue(byActor.get(task), task);
  }

  /** Completes when the tasks that are waiting now have run. */
  CompletableFuture<Void> caughtUp() {
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (Account account : backlog) {
      CompletableFuture<Void> reached = new CompletableFuture<>();
      account.waiting.add(() -> reached.complete(null));
      all.add(reached);
    }
    return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new));
  }

  private Account account(Object owner) {
    WeakReference<Account> known = byOwner.get(owner);
    Account account = known == null ? null : known.get();
    if (account == null) {
      account = new Account(owner);
      byOwner.remove(owner); // put() would keep the old key object, which may be collected
      byOwner.put(owner, new WeakReference<>(account));
    }
    return account;
  }

  private void runOrQueue(Account account, Runnable task) {
    long now = nanoTime.getAsLong();
    if (backlog.isEmpty()) {
      allowed += now - endedAt; // idle time restores all owners' credit
    }
    if (account == null || (!account.isBacklogged && account.used < allowed)) {
      haveOthersRun = true;
      execute(account, task, now);
      catchUp(endedAt - now);
    } else {
      account.waiting.add(task);
      planTurn(account);
    }
  }

  /**
   * Runs queued tasks immediately if directly run tasks have used too much more time. A saturated
   * event loop rarely gets to its scheduled turns. Without this, a stream of new topics, whose
   * tasks all run directly on their initial credit, would starve the queued tasks.
   */
  private void catchUp(long taskNanos) {
    owed = backlog.isEmpty() ? 0 : Math.min(CHARGE_MAX, owed + taskNanos);
    if (owed >= OWED_MAX && endedAt - nextTurnAt >= 0) {
      while (owed > 0 && !backlog.isEmpty()) {
        serveNext(endedAt);
      }
    }
  }

  private void planTurn(Account account) {
    if (!account.isBacklogged && !account.waiting.isEmpty()) {
      account.isBacklogged = true;
      account.rank = account.used;
      backlog.add(account);
    }
    if (!isTurnPlanned && !backlog.isEmpty()) {
      isTurnPlanned = true;
      later.execute(this::takeTurn);
    }
  }

  private void takeTurn() {
    if (backlog.isEmpty()) {
      isTurnPlanned = false;
      return;
    }
    long began = nanoTime.getAsLong();
    boolean isTooEarly = haveOthersRun && began - nextTurnAt < 0;
    haveOthersRun = false;
    if (isTooEarly) {
      later.execute(this::takeTurn);
      return;
    }
    isTurnPlanned = false;
    serveNext(began);
  }

  private void serveNext(long began) {
    Account account = backlog.remove();
    allowed = Math.max(allowed, account.used + TURN);
    endedAt = began;
    while (!account.waiting.isEmpty() && endedAt - began < TURN) {
      execute(account, account.waiting.remove(), endedAt);
    }
    nextTurnAt = endedAt + Math.min(CHARGE_MAX, endedAt - began);
    owed = Math.max(0, owed - (endedAt - began));
    account.isBacklogged = false;
    planTurn(account);
  }

  private void execute(Account account, Runnable task, long began) {
    running = task;
    charged = account;
    try {
      task.run();
    } catch (VirtualMachineError | LinkageError fatal) { // Netty would only log it
      Thread thread = Thread.currentThread();
      thread.getUncaughtExceptionHandler().uncaughtException(thread, fatal);
    } catch (Throwable failure) { // the waiting tasks must still run
      LOG.error("A task failed; please report this as a bug", failure);
    }
    endedAt = nanoTime.getAsLong();
    if (charged != null) {
      charged.used =
          Math.max(charged.used, allowed - BURST) + Math.min(CHARGE_MAX, endedAt - began);
    }
    running = null;
    charged = null;
  }
}
