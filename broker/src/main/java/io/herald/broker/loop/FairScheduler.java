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
 * queuing). Tasks run in arrival order until their owner has used up its share. After that, they
 * wait in the owner's queue, and the owner that has used the least gets the next turn. Between two
 * turns, other tasks may run for as long as the turn took. The thread never idles while tasks wait.
 *
 * <p>A task cannot be interrupted, so long work must split itself into several tasks. All methods
 * must be called on the scheduler's thread. Times are in nanoseconds.
 */
public final class FairScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(FairScheduler.class);

  /** A previously idle topic may use this much run time before its tasks are queued. */
  private static final long BURST = TimeUnit.MILLISECONDS.toNanos(50);

  /** How long one topic's queued tasks may run before the next topic gets its turn. */
  static final long TURN = TimeUnit.MILLISECONDS.toNanos(2);

  /** The most time charged for one task. A longer run time is assumed to be a process pause. */
  private static final long CHARGE_MAX = TimeUnit.MILLISECONDS.toNanos(100);

  /** How much more run time the tasks that bypass the queue may get than the queued ones. */
  private static final long UNQUEUED_LEAD_MAX = TimeUnit.MILLISECONDS.toNanos(20);

  private static final FastThreadLocal<FairScheduler> OF_LOOP = new FastThreadLocal<>();

  private static final class Account {
    final Object owner;
    final Queue<Runnable> waiting = new ArrayDeque<>(0);
    long used; // run time charged so far, in virtual time
    long rank; // the value of "used" when this account was added to the backlog
    boolean isBacklogged;

    Account(Object owner) {
      this.owner = owner;
    }
  }

  private final Executor later;
  private final LongSupplier nanoTime;

  // Weak references, so that a topic's entry is collected along with its last actor or task.
  private final Map<Runnable, Account> byActor = new WeakHashMap<>();
  private final Map<Object, WeakReference<Account>> byOwner = new WeakHashMap<>();

  private final Queue<Account> backlog =
      new PriorityQueue<>(Comparator.comparingLong(account -> account.rank));

  /**
   * A topic's tasks are queued once its total run time reaches this limit, which rises over time.
   */
  private long allowed = BURST;

  private Runnable running;
  private Account charged; // pays for the running task's time; null = none
  private long endedAt;
  private long nextTurnAt;
  private long unqueuedLead; // run time of unqueued tasks minus that of queued ones

  private boolean isTurnPlanned;
  private boolean haveOthersRun;

  /** {@code later} runs a task on the same thread, after the work that has arrived meanwhile. */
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
   * Counts the running actor's time toward the share of an owner, such as a topic, from now on.
   * Does nothing outside an event loop.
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

  /** The topic or other owner whose time share the running actor uses; null if there is none. */
  public static Object actorOwner() {
    FairScheduler loop = OF_LOOP.getIfExists();
    return loop == null || loop.charged == null ? null : loop.charged.owner;
  }

  /**
   * A thread-safe executor whose tasks use the same share of the event loop's time as the running
   * actor. If that actor has no share, it runs tasks directly.
   */
  public static Executor ownersExecutor() {
    FairScheduler loop = OF_LOOP.getIfExists();
    Object owner = actorOwner();
    return owner == null ? Runnable::run : task -> loop.later.execute(() -> loop.run(owner, task));
  }

  /** Runs a task now, or queues it if its owner, such as a topic, has used up its time share. */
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
      allowed += now - endedAt; // idle time raises every topic's run time limit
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
   * Runs queued tasks now if other tasks have had much more time. Otherwise, on a saturated event
   * loop, a stream of new topics, whose first tasks are never queued, would starve the queued
   * tasks.
   */
  private void catchUp(long taskNanos) {
    unqueuedLead = backlog.isEmpty() ? 0 : Math.min(CHARGE_MAX, unqueuedLead + taskNanos);
    if (unqueuedLead >= UNQUEUED_LEAD_MAX && endedAt - nextTurnAt >= 0) {
      while (unqueuedLead > 0 && !backlog.isEmpty()) {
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
    unqueuedLead = Math.max(0, unqueuedLead - (endedAt - began));
    account.isBacklogged = false;
    planTurn(account);
  }

  private void execute(Account account, Runnable task, long began) {
    running = task;
    charged = account;
    try {
      task.run();
    } catch (VirtualMachineError | LinkageError fatal) { // Netty would only log this error
      Thread thread = Thread.currentThread();
      thread.getUncaughtExceptionHandler().uncaughtException(thread, fatal);
    } catch (Throwable failure) { // keep going, because the other tasks must still run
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
