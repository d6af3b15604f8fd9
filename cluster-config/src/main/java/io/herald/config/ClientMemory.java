package io.herald.config;

import io.herald.config.HeapBudget.Line;
import io.herald.config.HeapBudget.Place;

/**
 * The rules of {@link HeapBudget#CLIENTS}, which all ports share. It counts what clients have sent,
 * and the answers that they have not read yet. The fuller it is, the more of them have to wait:
 *
 * <pre>
 *   0 ───────────────────── 1/2 ─────────────── 3/4 ────────────── all
 *       everything goes on   │ publishers wait   │ long answers     │ long publishes
 *                            │ for their OKs;    │ wait             │ wait
 *                            │ new clients may   │                  │
 *                            │ not begin a long  │                  │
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
  public static final int SHORT_BYTES = HeapBudget.BLOCK_BYTES;

  /**
   * The most messages in one publish: one for each 384 bytes of heap. A publish is stored and read
   * back as one event, in which the frame headers of short messages take many times the size of the
   * request. With nsqd's default body size, 384 MiB admit every MPUB, and 1 GiB every {@code
   * /mpub}.
   */
  public static final long PUBLISH_MESSAGES_MAX = Runtime.getRuntime().maxMemory() / 384;

  /** The reason for refusing a publish above {@link #PUBLISH_MESSAGES_MAX}. */
  public static final String TOO_MANY_MESSAGES =
      "this node has memory for %d messages in one publish; send fewer, or raise HERALD_HEAP"
          .formatted(PUBLISH_MESSAGES_MAX);

  /** Heap for a stored message beside its body: its frame's header, and where it begins. */
  private static final int MESSAGE_BYTES = 40;

  /** With heaps below 2 GB; with larger ones, what is left unused is a smaller part of them. */
  private static final long REGION_BYTES = 1 << 20;

  /** Of the array itself, and of the head of a message in it. */
  private static final int ARRAY_HEAD_BYTES = 64;

  /** Limit of {@link #refusesUnrequested} while the budget is half full. */
  private static final int UNREQUESTED_BYTES_MAX = 1 << 20;

  private static final ClientMemory OF_THIS_PROCESS = new ClientMemory(HeapBudget.CLIENTS);

  private final HeapBudget budget;
  private final HeapBudget heads;
  private final long shortBytes;
  private final Line publishes;
  private final Line answers;

  /** Creates an account of this size, at least 1. */
  public ClientMemory(long bytesMax) {
    this(new HeapBudget("clients", bytesMax));
  }

  private ClientMemory(HeapBudget budget) {
    this.budget = budget;
    this.heads = new HeapBudget("heads", Math.max(1, budget.bytesMax() / 4));
    this.shortBytes = budget.bytesMax() / 4 * 3;
    this.publishes = budget.line(budget.bytesMax());
    this.answers = budget.line(shortBytes);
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

  public HeapBudget budget() {
    return budget;
  }

  /**
   * The part of the budget that long HTTP request heads may take; they are charged to both. A
   * connection retains its longest head, so without this limit idle ones could block all others.
   */
  public HeapBudget heads() {
    return heads;
  }

  public long bytes() {
    return budget.bytes();
  }

  public long bytesMax() {
    return budget.bytesMax();
  }

  /** Whether publishers have to wait for the answers to their publishes. */
  public boolean isHalfFull() {
    return bytes() > bytesMax() / 2;
  }

  /** Whether memory is so short that output to clients that do not read is minimized. */
  public boolean isShort() {
    return bytes() > shortBytes;
  }

  /**
   * Whether unreserved memory has grown beyond the budget by an eighth. Clients that would add to
   * it must be disconnected.
   */
  public boolean isOverdrawn() {
    return bytes() > bytesMax() + bytesMax() / 8;
  }

  /**
   * Whether a connection must be closed, because more input has arrived than it has requested. One
   * read can return many TLS records, and when a client hangs up, io_uring and epoll read all that
   * it has sent.
   *
   * @param waitingBytes the input that was already waiting
   * @param newBytes the input that has just arrived
   */
  public boolean refusesUnrequested(long waitingBytes, long newBytes) {
    return (waitingBytes + newBytes > UNREQUESTED_BYTES_MAX && isHalfFull())
        || (waitingBytes >= SHORT_BYTES && isOverdrawn());
  }

  /** Whether a client waits for memory. Clients that hold memory must then not be slow. */
  public boolean isCrowded() {
    return budget.isCrowded();
  }

  /** The clients that wait to send a long publish. */
  public Line publishes() {
    return publishes;
  }

  /** The clients that wait for a long answer. */
  public Line answers() {
    return answers;
  }

  /** Counts what a client holds now; see {@link HeapBudget#recount}. */
  public long recount(long counted, long held) {
    return budget.recount(counted, held);
  }
}
