package io.herald.config;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * A share of the heap for data that grows with client activity, and its current usage. All of a
 * node's budgets are declared here so that their sum is easy to check. The rest of the heap is left
 * for the node itself and the garbage collector.
 *
 * <p>A budget only counts. Callers decide what to do when it is full: wait in a {@link WaitQueue},
 * reject or evict. All sizes are in bytes. Thread-safe.
 */
public final class HeapBudget {
  /**
   * The block size in which {@link #recount} counts memory. A request for one block or less never
   * waits.
   */
  public static final int BLOCK_BYTES = 16 << 10;

  private static final int CHANNEL_BLOCK_BYTES = 2 << 10;

  /** The budget for topics, partitions and channels, excluding their messages. */
  public static final HeapBudget TOPICS = new HeapBudget("topics", sixtyFourths(19));

  /**
   * The budget for NSQ connections and their subscriptions. It can borrow the unused part of the
   * topic budget.
   */
  public static final HeapBudget CONNECTIONS =
      new HeapBudget("connections", sixtyFourths(2), TOPICS::freeBytes);

  /**
   * The budget for deduplication keys. It can borrow half of the unused topic and connection
   * budgets.
   */
  public static final HeapBudget KEYS =
      new HeapBudget(
          "keys",
          sixtyFourths(2),
          () -> Math.max(0, TOPICS.freeBytes() - CONNECTIONS.borrowedBytes()) / 2);

  /** Input from clients, and responses that they have not read; see {@link ClientMemory}. */
  public static final HeapBudget CLIENTS = new HeapBudget("clients", sixtyFourths(12));

  /** Messages in transit from channels to consumer sockets. */
  public static final HeapBudget DELIVERIES = new HeapBudget("deliveries", sixtyFourths(4));

  /** Channel state for unfinished and traced messages. */
  public static final HeapBudget CHANNELS = new HeapBudget("channels", sixtyFourths(6));

  /** The newest messages of all partitions, and the messages of ephemeral topics. */
  public static final HeapBudget CACHE = new HeapBudget("cache", sixtyFourths(4));

  /** Buffers for reads from the store. */
  public static final HeapBudget READS = new HeapBudget("reads", sixtyFourths(3));

  /** Messages that channels have read and cannot deliver yet. */
  public static final HeapBudget READ_AHEAD = new HeapBudget("read_ahead", sixtyFourths(2));

  /** The publishers and header values that publish limits and statistics keep track of. */
  public static final HeapBudget PUBLISHERS = new HeapBudget("publishers", sixtyFourths(1));

  /** Counters of other nodes, from which the console computes rates. */
  public static final HeapBudget CONSOLE = new HeapBudget("console", sixtyFourths(1));

  /** The most that a waiting client can hold: the last input read from its socket. */
  private static final int WAITING_BYTES = 256 << 10;

  private final String name;
  private final long bytesMax;
  private final LongSupplier borrowable;
  private final AtomicLong bytes = new AtomicLong();
  private final List<WaitQueue> lines = new CopyOnWriteArrayList<>();
  private volatile boolean hasWaiters;

  /**
   * Creates a standalone budget that is not one of the node's shares; {@code bytesMax} must be at
   * least 1.
   */
  public HeapBudget(String name, long bytesMax) {
    this(name, bytesMax, () -> 0);
  }

  /** Creates a budget that may exceed its size by the amount that {@code borrowable} returns. */
  public HeapBudget(String name, long bytesMax, LongSupplier borrowable) {
    this.name = name;
    this.bytesMax = bytesMax;
    this.borrowable = borrowable;
  }

  private static long sixtyFourths(int count) {
    return Runtime.getRuntime().maxMemory() / 64 * count;
  }

  /** All shares of this process's heap. */
  public static List<HeapBudget> all() {
    return List.of(
        TOPICS,
        CONNECTIONS,
        KEYS,
        CLIENTS,
        DELIVERIES,
        CHANNELS,
        CACHE,
        READS,
        READ_AHEAD,
        PUBLISHERS,
        CONSOLE);
  }

  /** The budget's label in the metrics. */
  public String name() {
    return name;
  }

  /** The bytes in use. This can exceed the limit, because {@link #add} never fails. */
  public long bytes() {
    return bytes.get();
  }

  /** The budget's own share. */
  public long bytesMax() {
    return bytesMax;
  }

  /** The budget's own share plus what it can currently borrow. */
  public long limitBytes() {
    return bytesMax + borrowable.getAsLong();
  }

  /** The bytes in use beyond the budget's own share. */
  public long borrowedBytes() {
    return Math.max(0, bytes.get() - bytesMax);
  }

  private long freeBytes() {
    return Math.max(0, bytesMax - bytes.get());
  }

  /** Whether usage exceeds the limit. */
  public boolean isExceeded() {
    return bytes.get() > limitBytes();
  }

  /** Whether any client is waiting for this budget. */
  public boolean hasWaiters() {
    return hasWaiters;
  }

  /** Counts memory that is already in use, or releases it if {@code more} is negative. */
  public void add(long more) {
    bytes.addAndGet(more);
    if (more < 0 && hasWaiters) {
      serve();
    }
  }

  /** Reserves memory if it fits, bypassing the queues; release it with {@link #add}. */
  public boolean tryTake(long wanted) {
    long limit = limitBytes();
    long before = bytes.getAndUpdate(used -> used + wanted <= limit ? used + wanted : used);
    return before + wanted <= limit;
  }

  /**
   * Updates the amount charged to one user of the budget. Only whole blocks count, so most calls do
   * not touch shared state; the connection and channel limits bound the remainder.
   *
   * @param counted the result of the previous call for this user; initially 0
   * @param held the bytes that the user now holds; 0 when it stops
   * @return the amount now charged
   */
  public long recount(long counted, long held) {
    return recount(counted, held, BLOCK_BYTES);
  }

  /**
   * Like {@link #recount(long, long)}, but for a channel in one partition. There are so many of
   * these that uncounted blocks of the usual size would use as much heap as all topics.
   */
  public long recountChannel(long counted, long held) {
    return recount(counted, held, CHANNEL_BLOCK_BYTES);
  }

  private long recount(long counted, long held, int blockBytes) {
    long blocks = held - held % blockBytes;
    if (blocks != counted) {
      add(blocks - counted);
    }
    return blocks;
  }

  /**
   * Adds a queue whose members are admitted while usage is at most {@code limit}. Queues are served
   * in the order in which they were added.
   */
  public WaitQueue line(long limit) {
    WaitQueue line = new WaitQueue(limit);
    lines.add(line);
    return line;
  }

  private void serve() {
    List<Reservation> next = new ArrayList<>();
    synchronized (this) {
      lines.forEach(line -> line.admit(next));
      hasWaiters = lines.stream().anyMatch(line -> line.waiting > 0);
    }
    next.forEach(reservation -> reservation.admitted.run());
  }

  /** A FIFO queue of clients waiting for a large reservation. */
  public final class WaitQueue {
    private final long limit;
    private final Queue<Reservation> queue = new ArrayDeque<>();
    private volatile int waiting;

    private WaitQueue(long limit) {
      this.limit = limit;
    }

    /** The number of waiting clients. */
    public int waiting() {
      return waiting;
    }

    /**
     * Whether a client must be rejected because the waiting clients already hold too much memory.
     */
    public boolean rejects(long wanted) {
      return share(wanted) > 0 && waiting >= Math.max(1, bytesMax / WAITING_BYTES);
    }

    /**
     * Reserves memory, or waits for it. A reservation is capped at three quarters of the capacity,
     * because a larger one might never be granted.
     *
     * @param admitted runs on any thread; not called if the memory is available immediately
     */
    public Reservation enter(long wanted, Runnable admitted) {
      Reservation reservation = new Reservation(this, share(wanted), admitted);
      synchronized (HeapBudget.this) {
        reservation.isAdmitted = tryTake(reservation.bytes);
        if (reservation.isAdmitted) {
          return reservation;
        }
        queue.add(reservation);
        hasWaiters = true;
        waiting = queue.size();
      }
      serve(); // memory may have been released just before this client joined the queue
      return reservation;
    }

    private long share(long wanted) {
      return wanted <= BLOCK_BYTES ? 0 : Math.min(wanted, limit / 4 * 3);
    }

    /** Reserves memory until {@link #release}, if enough is free and no other client is waiting. */
    public boolean tryTake(long wanted) {
      synchronized (HeapBudget.this) {
        boolean fits = wanted == 0 || (queue.isEmpty() && bytes.get() + wanted <= limit);
        bytes.addAndGet(fits ? wanted : 0);
        return fits;
      }
    }

    /** Releases memory that {@link #tryTake} reserved. */
    public void release(long taken) {
      add(-taken);
    }

    /**
     * Runs {@code work} as soon as its memory is available, and holds the memory until it
     * completes.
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

    private void admit(List<Reservation> next) {
      while (!queue.isEmpty() && bytes.get() + queue.element().bytes <= limit) {
        Reservation reservation = queue.remove();
        bytes.addAndGet(reservation.bytes);
        reservation.isAdmitted = true;
        next.add(reservation);
      }
      waiting = queue.size();
    }
  }

  /** A client's place in a {@link WaitQueue}, and then the memory reserved for it. */
  public final class Reservation implements AutoCloseable {
    private final WaitQueue line;
    private final Runnable admitted;
    private long bytes;
    private volatile boolean isAdmitted;

    private Reservation(WaitQueue line, long bytes, Runnable admitted) {
      this.line = line;
      this.bytes = bytes;
      this.admitted = admitted;
    }

    /** Whether the memory is reserved. */
    public boolean isAdmitted() {
      return isAdmitted;
    }

    /**
     * Whether the reservation covers {@code wanted} bytes; extends it if necessary and possible.
     */
    public boolean covers(long wanted) {
      long more = Math.max(0, line.share(wanted) - bytes);
      boolean isReserved = line.tryTake(more);
      bytes += isReserved ? more : 0;
      return isReserved;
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
      synchronized (HeapBudget.this) {
        if (isAdmitted) {
          HeapBudget.this.bytes.addAndGet(-bytes);
        } else {
          line.queue.remove(this);
        }
        bytes = 0;
      }
      serve();
    }
  }
}
