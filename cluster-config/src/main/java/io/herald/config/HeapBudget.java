package io.herald.config;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A share of the heap for something that clients can multiply, and how much of it is in use. All
 * shares of a node are declared here, so that their sum is known. The rest of the heap is for the
 * node itself, the Raft log and the garbage collector.
 *
 * <p>A budget only counts. Its users decide what happens when it is full: they wait, refuse or
 * evict. All sizes are bytes. Thread-safe.
 */
public final class HeapBudget {
  /** What clients have sent, and what they have not read yet; see {@link ClientMemory}. */
  public static final HeapBudget CLIENTS = share("clients", 16);

  /** Topics, partitions and channels, without their messages. */
  public static final HeapBudget TOPICS = share("topics", 20);

  /** What channels know of their unfinished messages: in flight, requeued and deferred. */
  public static final HeapBudget CHANNELS = share("channels", 8);

  /** The newest messages of all partitions, and the messages of ephemeral topics. */
  public static final HeapBudget CACHE = share("cache", 4);

  /** {@link #recount} counts whole blocks of this size. */
  public static final int BLOCK_BYTES = 16 << 10;

  private final String name;
  private final long bytesMax;
  private final AtomicLong bytes = new AtomicLong();

  /** Creates a budget of {@code bytesMax}, at least 1, that is not one of the node's shares. */
  public HeapBudget(String name, long bytesMax) {
    this.name = name;
    this.bytesMax = bytesMax;
  }

  private static HeapBudget share(String name, int sixtyFourths) {
    return new HeapBudget(name, Runtime.getRuntime().maxMemory() / 64 * sixtyFourths);
  }

  /** All shares of this process's heap. */
  public static List<HeapBudget> all() {
    return List.of(CLIENTS, TOPICS, CHANNELS, CACHE);
  }

  /** The budget's label in the metrics. */
  public String name() {
    return name;
  }

  /** What is in use; can exceed {@link #bytesMax}, because {@link #add} refuses nothing. */
  public long bytes() {
    return bytes.get();
  }

  public long bytesMax() {
    return bytesMax;
  }

  /** Whether more than the budget is in use. */
  public boolean isExceeded() {
    return bytes.get() > bytesMax;
  }

  /** Counts memory that is already in use, or releases it if {@code more} is negative. */
  public void add(long more) {
    bytes.addAndGet(more);
  }

  /** Reserves memory if it fits; {@link #add} releases it. */
  public boolean tryTake(long wanted) {
    long before = bytes.getAndUpdate(used -> used + wanted <= bytesMax ? used + wanted : used);
    return before + wanted <= bytesMax;
  }

  /**
   * Counts what one user holds now. Only whole blocks count, so that most calls do not touch what
   * all threads share; the user's fixed cost must cover one block.
   *
   * @param counted what the previous call for this user returned; at first 0
   * @param held what it holds; 0 when it ends
   * @return what is counted now
   */
  public long recount(long counted, long held) {
    long blocks = held - held % BLOCK_BYTES;
    if (blocks != counted) {
      add(blocks - counted);
    }
    return blocks;
  }
}
