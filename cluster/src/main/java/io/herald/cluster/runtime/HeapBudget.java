package io.herald.cluster.runtime;

import io.herald.common.retry.LogLimit;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Limits and counts the heap used by one kind of data that grows with client activity. All of a
 * node's budgets are declared here so that their sum is easy to check. The rest of the heap is left
 * for the node itself and the garbage collector.
 *
 * <p>A budget only counts. Callers decide what to do when it is full: wait in a {@link WaitQueue},
 * reject or evict. All sizes are in bytes. Thread-safe.
 *
 * <p>Memory is charged to an owner, usually a topic, through the view that {@link #of} returns. The
 * constants below charge a default owner. Each owner is guaranteed a minimum of one eighth of the
 * budget. <b>For a request within that minimum, whatever other owners use above their minimums is
 * ignored.</b> Their excess often cannot be reclaimed, so total usage may exceed the budget by an
 * eighth.
 *
 * <p>A restart or failover can load a topic that is larger than the whole budget. Even then, three
 * eighths of the budget remain available for the guaranteed minimums.
 */
public final class HeapBudget {
  /** The unit in which {@link #recount} charges memory. Reservations up to this size never wait. */
  public static final int BLOCK_BYTES = 16 << 10;

  private static final int CHANNEL_BLOCK_BYTES = 2 << 10;

  private static final int MINIMUMS_PER_BUDGET = 8;

  /**
   * How many eighths of the budget stay available even when it is overdrawn. The topic that filled
   * the budget gets one eighth, clients without a topic get another, and all other topics share the
   * third.
   */
  private static final int GUARANTEED_MINIMUMS = 3;

  private static final String COMMON_OWNER = "clients without a topic";

  /** Topics, partitions and channels, excluding their messages. */
  public static final HeapBudget TOPICS = share("topics", 19, () -> -lentBytes());

  /** NSQ connections and their subscriptions. They can borrow the unused topic budget. */
  public static final HeapBudget CONNECTIONS =
      share("connections", 2, () -> unusedTopicBytes(HeapBudget.KEYS.borrowedBytes()));

  /** The deduplication keys that publishers choose. They can borrow most of what is left. */
  public static final HeapBudget KEYS =
      share("keys", 1, () -> unusedTopicBytes(CONNECTIONS.borrowedBytes()) / 4 * 3);

  /** Generated deduplication keys. They are evicted when others need what they have borrowed. */
  public static final HeapBudget AUTOMATIC_KEYS =
      share("automatic_keys", 1, () -> unusedTopicBytes(lentBytes()) / 4);

  /** Input from clients, and responses that they have not read; see {@link ClientMemory}. */
  public static final HeapBudget CLIENTS = share("clients", 12, () -> 0);

  /** Messages in transit from channels to consumer sockets. */
  public static final HeapBudget DELIVERIES = share("deliveries", 4, () -> 0);

  /** Channel state for unfinished and traced messages. */
  public static final HeapBudget CHANNELS = share("channels", 6, () -> 0);

  /** The newest messages of all partitions, and the messages of ephemeral topics. */
  public static final HeapBudget CACHE = share("cache", 4, () -> 0);

  /** Buffers for reads from the store. */
  public static final HeapBudget READS = share("reads", 3, () -> 0);

  /** Messages that channels have read and cannot deliver yet. */
  public static final HeapBudget READ_AHEAD = share("read_ahead", 2, () -> 0);

  /** Copies of delayed messages. They only use borrowed memory, and are evicted to return it. */
  public static final HeapBudget PREFETCH =
      share("prefetch", 0, () -> (unusedTopicBytes(lentBytes()) + READ_AHEAD.freeBytes()) / 2);

  /** The state that rate limits and statistics keep for each publisher and header value. */
  public static final HeapBudget PUBLISHERS = share("publishers", 1, () -> 0);

  /** Counters of other nodes, from which the console computes rates. */
  public static final HeapBudget CONSOLE = share("console", 1, () -> 0);

  /** The most memory that a waiting client can retain: the last input read from its socket. */
  private static final int WAITING_BYTES = 256 << 10;

  private final Supplier<Pool> pool;
  private final String owner;

  /** The state that all views of a budget share. Its lock guards reservations and queues. */
  private static final class Pool {
    final String name;
    final long bytesMax;
    final long minimum;
    final LongSupplier borrowable;
    final AtomicLong bytes = new AtomicLong();
    final AtomicLong withinMinimums = new AtomicLong(); // counts each owner up to its minimum
    final Map<String, Long> byOwner = new ConcurrentHashMap<>(); // only owners that use memory
    final List<Line> lines = new CopyOnWriteArrayList<>();
    final LogLimit shortages = new LogLimit(Duration.ofMinutes(1));
    final AtomicReference<String> shortage = new AtomicReference<>();
    volatile boolean hasWaiters;

    Pool(String name, long bytesMax, LongSupplier borrowable) {
      this.name = name;
      this.bytesMax = bytesMax;
      this.minimum = bytesMax / MINIMUMS_PER_BUDGET;
      this.borrowable = borrowable;
    }

    void charge(String owner, long more) {
      if (more == 0) {
        return;
      }
      bytes.addAndGet(more);
      Long sum = byOwner.merge(owner, more, (had, added) -> had + added == 0 ? null : had + added);
      long after = sum == null ? 0 : sum;
      withinMinimums.addAndGet(Math.min(after, minimum) - Math.min(after - more, minimum));
    }

    void serve() {
      List<Runnable> next = new ArrayList<>();
      synchronized (this) {
        lines.forEach(line -> line.admit(next));
        hasWaiters = lines.stream().anyMatch(line -> line.waiting > 0);
      }
      next.forEach(Runnable::run);
    }
  }

  /** Creates a standalone budget, which is not one of the node's shares of the heap. */
  public HeapBudget(String name, long bytesMax) {
    this(name, bytesMax, () -> 0);
  }

  /** Creates a budget that may exceed its size by the amount that {@code borrowable} returns. */
  public HeapBudget(String name, long bytesMax, LongSupplier borrowable) {
    Pool only = new Pool(name, bytesMax, borrowable);
    this.pool = () -> only;
    this.owner = COMMON_OWNER;
  }

  private HeapBudget(Supplier<Pool> pool, String owner) {
    this.pool = pool;
    this.owner = owner;
  }

  /** A view that charges a topic. Memory must be released through a view of the same owner. */
  public HeapBudget of(TopicName topic) {
    return of("topic " + topic);
  }

  /** A view that charges an owner other than a topic. The name is used as is in log lines. */
  public HeapBudget of(String otherOwner) {
    return new HeapBudget(pool, otherOwner);
  }

  public String owner() {
    return owner;
  }

  private static HeapBudget share(String name, int sixtyFourths, LongSupplier borrowable) {
    return new HeapBudget(
        new NodeRuntime.Local<>(
            () ->
                new Pool(name, NodeRuntime.current().heapBytes() / 64 * sixtyFourths, borrowable)),
        COMMON_OWNER);
  }

  /** What {@link #TOPICS} has lent, and cannot take back. */
  private static long lentBytes() {
    return CONNECTIONS.borrowedBytes() + KEYS.borrowedBytes();
  }

  private static long unusedTopicBytes(long lentToOthers) {
    return Math.max(0, TOPICS.freeBytes() - lentToOthers);
  }

  private Pool pool() {
    return pool.get();
  }

  /** All shares of this process's heap. */
  public static List<HeapBudget> all() {
    return List.of(
        TOPICS,
        CONNECTIONS,
        KEYS,
        AUTOMATIC_KEYS,
        CLIENTS,
        DELIVERIES,
        CHANNELS,
        CACHE,
        READS,
        READ_AHEAD,
        PREFETCH,
        PUBLISHERS,
        CONSOLE);
  }

  /** The budget's label in the metrics. */
  public String name() {
    return pool().name;
  }

  /** The bytes that all owners use. This can exceed the limit, because {@link #add} never fails. */
  public long bytes() {
    return pool().bytes.get();
  }

  /** The bytes that this owner uses. */
  public long ownBytes() {
    return pool().byOwner.getOrDefault(owner, 0L);
  }

  /**
   * The budget's usage after this owner takes {@code more} bytes, for comparing with a threshold.
   * If this owner stays within its guaranteed minimum, the others count only up to their minimums,
   * so that one topic cannot push all topics over the threshold.
   */
  public long effectiveBytes(long more) {
    long all = bytes() + more;
    boolean isProtected =
        all > pool().minimum && ownBytes() + more <= pool().minimum && areMinimumsAvailable(more);
    return isProtected ? pool().withinMinimums.get() + more : all;
  }

  /** Whether this owner may take {@code more} bytes no matter how full the budget is. */
  public boolean isGuaranteed(long more) {
    return pool().withinMinimums.get() + more <= GUARANTEED_MINIMUMS * pool().minimum
        && ownBytes() + more <= pool().minimum;
  }

  /** Whether this owner may take {@code more} bytes. Pass 0 to check its current usage. */
  public boolean fits(long more) {
    return excessBytes(more) == 0;
  }

  /** The bytes that this owner must release before {@code more} bytes fit. */
  public long excessBytes(long more) {
    long excess = bytes() + more - limitBytes();
    if (excess > 0
        && areMinimumsAvailable(more)
        && pool().withinMinimums.get() + more <= Math.max(bytesMax(), limitBytes())) {
      excess = Math.min(excess, ownBytes() + more - pool().minimum);
    }
    return Math.max(0, excess);
  }

  private boolean areMinimumsAvailable(long more) {
    return pool().withinMinimums.get() + more <= GUARANTEED_MINIMUMS * pool().minimum
        || bytes() + more - pool().minimum <= limitBytes();
  }

  /** The budget's nominal size, without borrowing or lending. */
  public long bytesMax() {
    return pool().bytesMax;
  }

  /** The budget's nominal size, plus what it can currently borrow or minus what it has lent. */
  public long limitBytes() {
    return pool().bytesMax + pool().borrowable.getAsLong();
  }

  /** The bytes in use beyond the budget's nominal size. */
  public long borrowedBytes() {
    return Math.max(0, bytes() - pool().bytesMax);
  }

  private long freeBytes() {
    return Math.max(0, pool().bytesMax - bytes());
  }

  /** The view of the owner that uses the most memory. */
  public HeapBudget largest() {
    return pool().byOwner.entrySet().stream()
        .max(Map.Entry.comparingByValue())
        .map(most -> of(most.getKey()))
        .orElse(this);
  }

  /** Describes the usage for the log. Never send this to a client: it names the largest owner. */
  public String describe() {
    HeapBudget largest = largest();
    return String.format(
        Locale.ROOT,
        "the %s budget has %.1f of %.1f MiB in use, and its largest user is %s with %.1f MiB",
        name(),
        mebibytes(bytes()),
        mebibytes(limitBytes()),
        largest.owner,
        mebibytes(largest.ownBytes()));
  }

  private static double mebibytes(long bytes) {
    return (double) bytes / (1 << 20);
  }

  /** Records for the log, at most once a minute, that this owner did not get memory. */
  public void reportShortage() {
    if (pool().shortages.allows(NodeClock.monotonicNanos())) {
      pool().shortage.set("not enough memory for " + owner + ": " + describe());
    }
  }

  /** Removes and returns the description of the latest shortage, for the log. */
  public Optional<String> takeShortage() {
    return Optional.ofNullable(pool().shortage.getAndSet(null));
  }

  public boolean hasWaiters() {
    return pool().hasWaiters;
  }

  /** Counts memory that is already in use, or releases it if {@code more} is negative. */
  public void add(long more) {
    pool().charge(owner, more);
    if (more < 0 && pool().hasWaiters) {
      pool().serve();
    }
  }

  /** Moves a charge from this owner to another owner of the same budget. */
  public void transfer(long moved, HeapBudget to) {
    if (moved != 0) {
      synchronized (pool()) {
        pool().charge(owner, -moved);
        pool().charge(to.owner, moved);
      }
      if (pool().hasWaiters) {
        pool().serve();
      }
    }
  }

  /** Reserves memory if it fits, bypassing the queues; release it with {@link #add}. */
  public boolean tryTake(long wanted) {
    synchronized (pool()) {
      if (fits(wanted)) {
        pool().charge(owner, wanted);
        return true;
      }
    }
    reportShortage();
    return false;
  }

  /**
   * Updates the amount charged to one connection or channel. The amount is rounded down to whole
   * blocks, so most calls do not touch shared state.
   *
   * @param counted the result of this caller's previous call; initially 0
   * @param used the bytes that the caller now retains; 0 when it stops
   * @return the amount now charged
   */
  public long recount(long counted, long used) {
    return recount(counted, used, BLOCK_BYTES);
  }

  /** Like {@link #recount(long, long)}, with smaller blocks, because channels are so numerous. */
  public long recountChannel(long counted, long used) {
    return recount(counted, used, CHANNEL_BLOCK_BYTES);
  }

  private long recount(long counted, long used, int blockBytes) {
    long blocks = used - used % blockBytes;
    if (blocks != counted) {
      add(blocks - counted);
    }
    return blocks;
  }

  /**
   * Adds a queue in which clients wait for memory. A client is admitted if the budget's usage then
   * stays within {@code limit}. Queues are served in the order in which they were added.
   */
  public WaitQueue line(long limit) {
    Line line = new Line(pool(), limit);
    pool().lines.add(line);
    return new WaitQueue(line, this);
  }

  /** The state that all views of a queue share. */
  private static final class Line {
    final Pool pool;
    final long limit;
    final Map<String, Deque<Reservation>> byOwner = new LinkedHashMap<>(); // round-robin order
    volatile int waiting;
    long keptBytes; // already charged to reservations that are waiting to grow

    Line(Pool pool, long limit) {
      this.pool = pool;
      this.limit = limit;
    }

    void add(Reservation reservation, boolean isFirst) {
      Deque<Reservation> queue =
          byOwner.computeIfAbsent(reservation.budget.owner, any -> new ArrayDeque<>());
      if (isFirst) {
        queue.addFirst(reservation);
      } else {
        queue.addLast(reservation);
      }
      keptBytes += reservation.bytes;
      pool.hasWaiters = true;
      count(1);
    }

    void remove(Reservation reservation) {
      Queue<Reservation> queue = byOwner.get(reservation.budget.owner);
      if (queue != null && queue.remove(reservation)) {
        keptBytes -= reservation.bytes;
        count(-1);
        if (queue.isEmpty()) {
          byOwner.remove(reservation.budget.owner);
        }
      }
    }

    private void count(int more) {
      int before = waiting; // safe: written only under the pool's lock
      waiting = before + more;
    }

    void admit(List<Runnable> admitted) {
      for (Reservation next = next(); next != null; next = next()) {
        String owner = next.budget.owner;
        remove(next);
        Deque<Reservation> rest = byOwner.remove(owner);
        if (rest != null) {
          byOwner.put(owner, rest);
        }
        next.admit();
        admitted.add(next.admitted); // awaitGrowth may replace this field after the unlock
      }
    }

    /**
     * Returns the next reservation to admit, or null. Owners take turns, but an owner within its
     * guaranteed minimum may skip ahead. Owners with partly granted reservations go first.
     * Otherwise, more and more clients would get some memory and then wait for the rest.
     */
    private Reservation next() {
      boolean hasTurn = true;
      for (Queue<Reservation> queue : byOwner.values()) {
        Reservation first = queue.element();
        boolean isEligible = keptBytes == 0 || queue.stream().anyMatch(each -> each.bytes > 0);
        if ((hasTurn && isEligible && fits(first.missing))
            || first.budget.isGuaranteed(first.missing)) {
          return first;
        }
        hasTurn = hasTurn && !isEligible;
      }
      return null;
    }

    boolean fits(long wanted) {
      return pool.bytes.get() + wanted <= limit;
    }
  }

  /**
   * A queue of clients waiting for a large reservation. Owners take turns, and the clients of one
   * owner are admitted in order. A reservation within its owner's guaranteed minimum does not wait
   * for other owners.
   */
  public static final class WaitQueue {
    private final Line line;
    private final HeapBudget budget;

    private WaitQueue(Line line, HeapBudget budget) {
      this.line = line;
      this.budget = budget;
    }

    public WaitQueue of(String owner) {
      return new WaitQueue(line, budget.of(owner));
    }

    /** The number of waiting clients of all owners. */
    public int waiting() {
      return line.waiting;
    }

    /** Whether a client must be rejected because waiting clients already retain too much memory. */
    public boolean rejects(long wanted) {
      return share(wanted) > 0 && isFull(Math.max(1, budget.bytesMax() / WAITING_BYTES));
    }

    /**
     * Whether the queue is full for this owner. The normal limit is {@code places} clients. It is
     * an eighth higher for an owner with few waiting clients, so that other owners cannot shut it
     * out.
     */
    public boolean isFull(long places) {
      if (line.waiting < places) {
        return false;
      }
      long minimum = Math.max(1, places / MINIMUMS_PER_BUDGET);
      synchronized (line.pool) {
        Queue<Reservation> own = line.byOwner.get(budget.owner);
        return line.waiting >= places + minimum || (own != null && own.size() >= minimum);
      }
    }

    /**
     * Reserves memory, or waits for it. A reservation is capped at three quarters of the capacity,
     * because a larger one might never be granted.
     *
     * @param admitted runs on any thread; not called if the memory is available immediately
     */
    public Reservation enter(long wanted, Runnable admitted) {
      Reservation reservation = new Reservation(this, admitted);
      synchronized (budget.pool()) {
        reservation.isAdmitted = reservation.covers(wanted);
        if (reservation.isAdmitted) {
          return reservation;
        }
        reservation.missing = share(wanted);
        line.add(reservation, false);
      }
      budget.reportShortage();
      line.pool.serve(); // memory may have been released just before this client joined the queue
      return reservation;
    }

    private long share(long wanted) {
      return wanted <= BLOCK_BYTES ? 0 : Math.min(wanted, line.limit / 4 * 3);
    }

    /** Reserves memory until {@link #release}, if that is possible without waiting. */
    public boolean tryTake(long wanted) {
      synchronized (budget.pool()) {
        boolean fits =
            wanted == 0
                || (line.waiting == 0 && line.fits(wanted))
                || (!line.byOwner.containsKey(budget.owner) && budget.isGuaranteed(wanted));
        line.pool.charge(budget.owner, fits ? wanted : 0);
        return fits;
      }
    }

    /** Releases memory that {@link #tryTake} reserved. */
    public void release(long taken) {
      budget.add(-taken);
    }

    /**
     * Runs {@code work} as soon as its memory is available, and keeps the memory reserved until the
     * work completes.
     *
     * @param executor runs the work if it had to wait
     * @param ifGone receives an action to run if the client disconnects; the wait then ends, and
     *     {@code work} never runs
     */
    public <T> CompletionStage<T> spend(
        long wanted,
        Executor executor,
        Consumer<Runnable> ifGone,
        Function<Reservation, CompletionStage<T>> work) {
      CompletableFuture<Void> turn = new CompletableFuture<>();
      Reservation reservation = enter(wanted, () -> executor.execute(() -> turn.complete(null)));
      if (reservation.isAdmitted()) {
        turn.complete(null);
      } else {
        ifGone.accept(reservation::stopWaiting);
      }
      return turn.thenCompose(go -> work.apply(reservation))
          .whenComplete((done, failure) -> reservation.close());
    }
  }

  /** A client's place in a {@link WaitQueue}, and then the memory reserved for it. */
  public static final class Reservation implements AutoCloseable {
    private final WaitQueue queue;
    private final HeapBudget budget;
    private Runnable admitted;
    private long bytes; // already charged to the budget
    private long missing; // to be charged on admission
    private volatile boolean isAdmitted;

    private Reservation(WaitQueue queue, Runnable admitted) {
      this.queue = queue;
      this.budget = queue.budget;
      this.admitted = admitted;
    }

    private void admit() {
      budget.pool().charge(budget.owner, missing);
      bytes += missing;
      isAdmitted = true;
    }

    public boolean isAdmitted() {
      return isAdmitted;
    }

    /** Extends the reservation to {@code wanted} bytes. Returns false if it would have to wait. */
    public boolean covers(long wanted) {
      long more = Math.max(0, queue.share(wanted) - bytes);
      boolean isReserved = queue.tryTake(more);
      bytes += isReserved ? more : 0;
      return isReserved;
    }

    /** Releases what exceeds {@code wanted} bytes. */
    public void shrink(long wanted) {
      long excess = Math.max(0, bytes - wanted);
      bytes -= excess;
      budget.add(-excess);
    }

    /**
     * Queues this reservation to grow to {@code wanted} bytes, ahead of clients that have no memory
     * yet. While it waits, it keeps only the {@code used} bytes.
     *
     * @param onAdmitted runs on any thread
     * @return false, without waiting, if the reservations that are waiting to grow would retain
     *     more than a quarter of the capacity, because they could then deadlock
     */
    public boolean awaitGrowth(long wanted, long used, Runnable onAdmitted) {
      synchronized (budget.pool()) {
        long kept = Math.min(bytes, used);
        if (queue.line.keptBytes + kept > queue.line.limit / 4) {
          return false;
        }
        budget.pool().charge(budget.owner, kept - bytes);
        bytes = kept;
        missing = Math.max(0, queue.share(wanted) - kept);
        admitted = onAdmitted;
        isAdmitted = false;
        queue.line.add(this, true);
      }
      budget.pool().serve();
      return true;
    }

    /** Leaves the queue; does nothing if the memory is already reserved. */
    private void stopWaiting() {
      if (!isAdmitted) {
        close();
      }
    }

    /** Releases the memory or stops waiting. Idempotent. */
    @Override
    public void close() {
      synchronized (budget.pool()) {
        if (!isAdmitted) {
          queue.line.remove(this);
        }
        budget.pool().charge(budget.owner, -bytes);
        bytes = 0;
      }
      budget.pool().serve();
    }
  }
}
