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
 * A share of the heap for something that clients can multiply, and how much of it is in use. All
 * shares of a node are declared here, so that their sum is known. The rest of the heap is for the
 * node itself and the garbage collector.
 *
 * <p>A budget counts. Its users decide what happens when it is full: they wait in a {@link Line},
 * refuse or evict. All sizes are bytes. Thread-safe.
 */
public final class HeapBudget {
  /** {@link #recount} counts whole blocks of this size, and one block or less never waits. */
  public static final int BLOCK_BYTES = 16 << 10;

  private static final int CHANNEL_BLOCK_BYTES = 2 << 10;

  /** Topics, partitions and channels, without their messages. */
  public static final HeapBudget TOPICS = new HeapBudget("topics", sixtyFourths(19));

  /** NSQ connections and their subscriptions. They may also use what topics leave free. */
  public static final HeapBudget CONNECTIONS =
      new HeapBudget("connections", sixtyFourths(2), TOPICS::freeBytes);

  /** Deduplication keys. They may also use half of what topics and connections leave free. */
  public static final HeapBudget KEYS =
      new HeapBudget(
          "keys",
          sixtyFourths(2),
          () -> Math.max(0, TOPICS.freeBytes() - CONNECTIONS.borrowedBytes()) / 2);

  /** What clients have sent, and answers that they have not read; see {@link ClientMemory}. */
  public static final HeapBudget CLIENTS = new HeapBudget("clients", sixtyFourths(12));

  /** Messages between their channels and the sockets of consumers. */
  public static final HeapBudget DELIVERIES = new HeapBudget("deliveries", sixtyFourths(4));

  /** What channels know of their unfinished and traced messages. */
  public static final HeapBudget CHANNELS = new HeapBudget("channels", sixtyFourths(6));

  /** The newest messages of all partitions, and the messages of ephemeral topics. */
  public static final HeapBudget CACHE = new HeapBudget("cache", sixtyFourths(4));

  /** Buffers of reads from the store. */
  public static final HeapBudget READS = new HeapBudget("reads", sixtyFourths(3));

  /** Messages that channels have read and cannot deliver yet. */
  public static final HeapBudget READ_AHEAD = new HeapBudget("read_ahead", sixtyFourths(2));

  /** Counters of other nodes, from which the console computes rates. */
  public static final HeapBudget CONSOLE = new HeapBudget("console", sixtyFourths(1));

  /** What a client that waits in a line may hold: the last input that was read from its socket. */
  private static final int WAITING_BYTES = 256 << 10;

  private final String name;
  private final long bytesMax;
  private final LongSupplier borrowable;
  private final AtomicLong bytes = new AtomicLong();
  private final List<Line> lines = new CopyOnWriteArrayList<>();
  private volatile boolean isCrowded;

  /** Creates a budget of {@code bytesMax}, at least 1, that is not one of the node's shares. */
  public HeapBudget(String name, long bytesMax) {
    this(name, bytesMax, () -> 0);
  }

  /** The same for one that may use more than that: as much as {@code borrowable} says. */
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
        CONSOLE);
  }

  /** The budget's label in the metrics. */
  public String name() {
    return name;
  }

  /** What is in use; can exceed the limit, because {@link #add} refuses nothing. */
  public long bytes() {
    return bytes.get();
  }

  /** The budget's own share. */
  public long bytesMax() {
    return bytesMax;
  }

  /** Its own share, and what it may borrow now. */
  public long limitBytes() {
    return bytesMax + borrowable.getAsLong();
  }

  /** What is in use beyond its own share. */
  public long borrowedBytes() {
    return Math.max(0, bytes.get() - bytesMax);
  }

  private long freeBytes() {
    return Math.max(0, bytesMax - bytes.get());
  }

  /** Whether more than the limit is in use. */
  public boolean isExceeded() {
    return bytes.get() > limitBytes();
  }

  /** Whether one of its lines is not empty. */
  public boolean isCrowded() {
    return isCrowded;
  }

  /** Counts memory that is already in use, or releases it if {@code more} is negative. */
  public void add(long more) {
    bytes.addAndGet(more);
    if (more < 0 && isCrowded) {
      serve();
    }
  }

  /** Reserves memory if it fits, ahead of those who wait; {@link #add} releases it. */
  public boolean tryTake(long wanted) {
    long limit = limitBytes();
    long before = bytes.getAndUpdate(used -> used + wanted <= limit ? used + wanted : used);
    return before + wanted <= limit;
  }

  /**
   * Counts what one user holds now. Only whole blocks count, so that most calls do not touch what
   * all threads share; the limits of connections and channels bound the rest.
   *
   * @param counted what the previous call for this user returned; at first 0
   * @param held what it holds; 0 when it ends
   * @return what is counted now
   */
  public long recount(long counted, long held) {
    return recount(counted, held, BLOCK_BYTES);
  }

  /**
   * Like {@link #recount(long, long)}, for a channel in one partition. These are so many that
   * uncounted blocks of the usual size would take as much heap as all topics.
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
   * Adds a line whose members are admitted while no more than {@code limit} is in use. Lines are
   * served in the order in which they were added.
   */
  public Line line(long limit) {
    Line line = new Line(limit);
    lines.add(line);
    return line;
  }

  private void serve() {
    List<Place> next = new ArrayList<>();
    synchronized (this) {
      lines.forEach(line -> line.admit(next));
      isCrowded = lines.stream().anyMatch(line -> line.waiting > 0);
    }
    next.forEach(place -> place.admitted.run());
  }

  /** Clients that want memory for something long, in the order in which they came. */
  public final class Line {
    private final long limit;
    private final Queue<Place> queue = new ArrayDeque<>();
    private volatile int waiting;

    private Line(long limit) {
      this.limit = limit;
    }

    /** The number of those who wait. */
    public int waiting() {
      return waiting;
    }

    /** Whether a client must be refused, because too many others wait with what they hold. */
    public boolean refuses(long wanted) {
      return share(wanted) > 0 && waiting >= Math.max(1, bytesMax / WAITING_BYTES);
    }

    /**
     * Takes memory, or waits for it. No client waits for more than three quarters of the capacity,
     * or its turn might never come.
     *
     * @param admitted runs on any thread, unless the memory is available at once
     */
    public Place enter(long wanted, Runnable admitted) {
      Place place = new Place(this, share(wanted), admitted);
      synchronized (HeapBudget.this) {
        place.isAdmitted = tryTake(place.bytes);
        if (place.isAdmitted) {
          return place;
        }
        queue.add(place);
        isCrowded = true;
        waiting = queue.size();
      }
      serve(); // memory may have been released just before this client joined the line
      return place;
    }

    private long share(long wanted) {
      return wanted <= BLOCK_BYTES ? 0 : Math.min(wanted, limit / 4 * 3);
    }

    /** Takes memory until {@link #giveBack}, if enough is free and no other client waits. */
    public boolean tryTake(long wanted) {
      synchronized (HeapBudget.this) {
        boolean fits = wanted == 0 || (queue.isEmpty() && bytes.get() + wanted <= limit);
        bytes.addAndGet(fits ? wanted : 0);
        return fits;
      }
    }

    /** Releases memory that {@link #tryTake} reserved. */
    public void giveBack(long taken) {
      add(-taken);
    }

    /**
     * Runs {@code work} as soon as its memory is available, and holds the memory until it
     * completes.
     *
     * @param executor runs what had to wait
     * @param ifGone receives an action to run if the client disconnects; the wait then ends, and
     *     {@code work} never runs
     */
    public <T> CompletionStage<T> spend(
        long wanted,
        Executor executor,
        Consumer<Runnable> ifGone,
        Function<Place, CompletionStage<T>> work) {
      CompletableFuture<Void> turn = new CompletableFuture<>();
      Place place = enter(wanted, () -> executor.execute(() -> turn.complete(null)));
      if (place.isAdmitted()) {
        turn.complete(null);
      } else {
        ifGone.accept(place::stopWaiting);
      }
      return turn.thenCompose(go -> work.apply(place))
          .whenComplete((done, failure) -> place.close());
    }

    private void admit(List<Place> next) {
      while (!queue.isEmpty() && bytes.get() + queue.element().bytes <= limit) {
        Place place = queue.remove();
        bytes.addAndGet(place.bytes);
        place.isAdmitted = true;
        next.add(place);
      }
      waiting = queue.size();
    }
  }

  /** A client's place in a {@link Line}, and then the memory reserved for it. */
  public final class Place implements AutoCloseable {
    private final Line line;
    private final Runnable admitted;
    private long bytes;
    private volatile boolean isAdmitted;

    private Place(Line line, long bytes, Runnable admitted) {
      this.line = line;
      this.bytes = bytes;
      this.admitted = admitted;
    }

    /** Whether the memory is reserved. */
    public boolean isAdmitted() {
      return isAdmitted;
    }

    /** Whether the memory is enough for so much; takes more if necessary and possible. */
    public boolean covers(long wanted) {
      long more = Math.max(0, line.share(wanted) - bytes);
      boolean isReserved = line.tryTake(more);
      bytes += isReserved ? more : 0;
      return isReserved;
    }

    /** Leaves the line; does nothing if the memory is already reserved. */
    private void stopWaiting() {
      if (!isAdmitted) {
        close();
      }
    }

    /** Gives the memory back, or waits no longer. Can be called again. */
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
