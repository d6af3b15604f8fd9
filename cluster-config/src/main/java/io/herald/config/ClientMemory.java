package io.herald.config;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The account of all memory that clients can fill, on all ports together: a quarter of the heap. It
 * counts what they have sent and what they have not read yet. The fuller it is, the more of them
 * have to wait:
 *
 * <pre>
 *   0 ───────────────────── 1/2 ─────────────── 3/4 ────────────── all
 *       everything goes on   │ publishers wait   │ long answers     │ long publishes
 *                            │ for their OKs;    │ wait; consumers  │ wait
 *                            │ new clients may   │ that do not read │
 *                            │ not begin a long  │ get little       │
 *                            │ publish           │                  │
 * </pre>
 *
 * <p>Memory already in use is counted by {@link #recount}, and never refused. Before something long
 * is received or made, it gets a {@link Place} in a {@link Line} for its whole size. So no client
 * waits with half of a publish in memory, and every client that has begun can finish. Short things
 * need no place: the limits of connections bound them. Thread-safe.
 */
public final class ClientMemory {
  /** Up to this size, nothing waits. */
  public static final int SHORT_BYTES = 16 << 10;

  private static final int HEAP_SHARE = 4;

  /** Heap for a stored message beside its body: its frame's header, and where it begins. */
  private static final int MESSAGE_BYTES = 40;

  /** With heaps below 2 GB; with larger ones, what is left unused is a smaller part of them. */
  private static final long REGION_BYTES = 1 << 20;

  /** Of the array itself, and of the head of a message in it. */
  private static final int ARRAY_HEAD_BYTES = 64;

  /** What a client that waits in a line may hold: the last input that was read from its socket. */
  private static final int WAITING_BYTES = 256 << 10;

  private static final ClientMemory OF_THIS_PROCESS =
      new ClientMemory(Runtime.getRuntime().maxMemory() / HEAP_SHARE);

  private final long bytesMax;
  private final AtomicLong bytes = new AtomicLong();
  private final Line publishes;
  private final Line answers;

  /** Creates an account of this size, at least 1. */
  public ClientMemory(long bytesMax) {
    this.bytesMax = bytesMax;
    this.publishes = new Line(bytesMax);
    this.answers = new Line(bytesMax / 4 * 3);
  }

  /** The account of this process, which all its ports share. */
  public static ClientMemory ofThisProcess() {
    return OF_THIS_PROCESS;
  }

  /** What a publish takes until it is stored: its body as it came, and its messages as frames. */
  public static long ofPublish(long bodyBytes, long messages) {
    return 2 * ofArray(bodyBytes) + MESSAGE_BYTES * messages;
  }

  /** The G1 collector gives whole regions to each array that is larger than half of one. */
  private static long ofArray(long bytes) {
    long regions = (bytes + ARRAY_HEAD_BYTES + REGION_BYTES - 1) / REGION_BYTES;
    return bytes > REGION_BYTES / 2 ? regions * REGION_BYTES : bytes;
  }

  public long bytes() {
    return bytes.get();
  }

  public long bytesMax() {
    return bytesMax;
  }

  /** Whether publishers have to wait for the answers to their publishes. */
  public boolean isHalfFull() {
    return bytes.get() > bytesMax / 2;
  }

  /** Whether memory is so short that output to clients that do not read is minimized. */
  public boolean isShort() {
    return bytes.get() > answers.limit;
  }

  /** Whether a client waits for memory. Clients that hold memory must then not be slow. */
  public boolean isCrowded() {
    return publishes.waiting > 0 || answers.waiting > 0;
  }

  /** The clients that wait to send a long publish. */
  public Line publishes() {
    return publishes;
  }

  /** The clients that wait for a long answer. */
  public Line answers() {
    return answers;
  }

  /**
   * Counts what a client holds now. Only whole blocks of {@link #SHORT_BYTES} count, so that most
   * clients never touch what all threads share.
   *
   * @param counted what the previous call for this client returned; at first 0
   * @param held bytes that it holds; 0 when it has disconnected
   * @return what is counted now
   */
  public long recount(long counted, long held) {
    long blocks = held - held % SHORT_BYTES;
    if (blocks != counted) {
      add(blocks - counted);
    }
    return blocks;
  }

  private void add(long more) {
    bytes.addAndGet(more);
    if (more < 0 && isCrowded()) {
      serve();
    }
  }

  private void serve() {
    List<Place> next = new ArrayList<>();
    synchronized (this) {
      publishes.admit(next);
      answers.admit(next);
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
      synchronized (ClientMemory.this) {
        place.isAdmitted = tryTake(place.bytes);
        if (place.isAdmitted) {
          return place;
        }
        queue.add(place);
        waiting = queue.size();
      }
      serve(); // memory may have been released just before this client joined the line
      return place;
    }

    private long share(long wanted) {
      return wanted <= SHORT_BYTES ? 0 : Math.min(wanted, limit / 4 * 3);
    }

    /** Takes memory until {@link #giveBack}, if enough is free and no other client waits. */
    public boolean tryTake(long wanted) {
      synchronized (ClientMemory.this) {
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
      synchronized (ClientMemory.this) {
        if (isAdmitted) {
          ClientMemory.this.bytes.addAndGet(-bytes);
        } else {
          line.queue.remove(this);
        }
        bytes = 0;
      }
      serve();
    }
  }
}
