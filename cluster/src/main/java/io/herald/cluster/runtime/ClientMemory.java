package io.herald.cluster.runtime;

import io.herald.cluster.runtime.HeapBudget.Reservation;
import io.herald.cluster.runtime.HeapBudget.WaitQueue;
import io.herald.protocol.name.TopicName;

/**
 * Admission control for {@link HeapBudget#CLIENTS}, which all ports share. The budget counts input
 * from clients and responses that they have not read yet. As it fills, more clients have to wait:
 *
 * <pre>
 *   0 ───────────────────── 1/2 ─────────────── 3/4 ────────────── full
 *       no client waits      │ publishers wait   │ large responses  │ large publishes
 *                            │ for their OKs;    │ wait             │ wait
 *                            │ new clients may   │                  │
 *                            │ not start a large │                  │
 *                            │ publish           │                  │
 * </pre>
 *
 * <p>Memory already in use is counted by {@link #recount} and is never rejected. Before a large
 * request is received or a large response is built, it reserves its full size with a {@link
 * Reservation} in a {@link WaitQueue}. As a result, no client waits with half a publish in memory,
 * and every client that has started can finish. Small items need no reservation, because the
 * connection limits bound them. Thread-safe.
 */
public final class ClientMemory {
  /** Requests and responses up to this size never wait for memory. */
  public static final int SMALL_BYTES = HeapBudget.BLOCK_BYTES;

  /**
   * The maximum number of messages in one publish: one per 384 bytes of heap. A publish is stored
   * and read back as one event, which is many times larger than the request if its messages are
   * small. With nsqd's default body size, a 384 MiB heap admits every MPUB.
   */
  public static final long PUBLISH_MESSAGES_MAX = Runtime.getRuntime().maxMemory() / 384;

  /** A message with headers is charged as this many messages, because its headers are copied. */
  private static final int HEADERS_WEIGHT = 16;

  /** Heap overhead per stored message: the frame header and the start position. */
  private static final int MESSAGE_BYTES = 40;

  /** The G1 region size for heaps below 2 GB. Larger heaps waste a smaller fraction. */
  private static final long REGION_BYTES = 1 << 20;

  /** An allowance for the JVM's array header and one message header, added to an array's length. */
  private static final int ARRAY_HEAD_BYTES = 64;

  /**
   * The most input that a connection may buffer after it has asked to stop reading. Applies only
   * while the budget is over half full.
   */
  private static final int UNREQUESTED_BYTES_MAX = 1 << 20;

  private static final NodeRuntime.Local<ClientMemory> OF_THIS_PROCESS =
      new NodeRuntime.Local<>(() -> new ClientMemory(HeapBudget.CLIENTS));

  private final HeapBudget budget;
  private final HeapBudget heads;
  private final HeapBudget throttled;
  private final long shortBytes;
  private final WaitQueue publishes;
  private final WaitQueue responses;

  public ClientMemory(long bytesMax) {
    this(new HeapBudget("clients", bytesMax));
  }

  private ClientMemory(HeapBudget budget) {
    this.budget = budget;
    this.heads = new HeapBudget("heads", Math.max(1, budget.bytesMax() / 4));
    this.throttled = new HeapBudget("throttled", Math.max(1, budget.bytesMax() / 4));
    this.shortBytes = budget.bytesMax() / 4 * 3;
    this.publishes = budget.line(budget.bytesMax());
    this.responses = budget.line(shortBytes);
  }

  private ClientMemory(ClientMemory all, HeapBudget budget) {
    this.budget = budget;
    this.heads = all.heads;
    this.throttled = all.throttled;
    this.shortBytes = all.shortBytes;
    this.publishes = all.publishes.of(budget.owner());
    this.responses = all.responses.of(budget.owner());
  }

  /**
   * A view that charges memory to a topic. Check for free memory on this view too, because each
   * topic is guaranteed a minimum share of the budget.
   */
  public ClientMemory of(TopicName topic) {
    return new ClientMemory(this, budget.of(topic));
  }

  /** A view that charges something other than a topic; see {@link HeapBudget#of(String)}. */
  public ClientMemory of(String owner) {
    return new ClientMemory(this, budget.of(owner));
  }

  public static ClientMemory ofThisProcess() {
    return OF_THIS_PROCESS.get();
  }

  /** The message count to compare with {@link #PUBLISH_MESSAGES_MAX}; headers multiply it. */
  public static long weighted(long messages, boolean hasHeaders) {
    return hasHeaders ? messages * HEADERS_WEIGHT : messages;
  }

  /** The error for a publish that exceeds {@link #PUBLISH_MESSAGES_MAX}. */
  public static String tooManyMessages(boolean hasHeaders) {
    return "this node has memory for %d messages in one publish; send fewer, or raise HERALD_HEAP%s"
        .formatted(
            PUBLISH_MESSAGES_MAX,
            hasHeaders ? "; a message with headers counts as " + HEADERS_WEIGHT : "");
  }

  /** The memory that a publish uses until it is stored: the raw body plus the message frames. */
  public static long ofPublish(long bodyBytes, long messages) {
    return 2 * ofArray(bodyBytes) + MESSAGE_BYTES * messages;
  }

  /** The heap used by an array. G1 gives whole regions to an array larger than half a region. */
  private static long ofArray(long bytes) {
    long regions = (bytes + ARRAY_HEAD_BYTES + REGION_BYTES - 1) / REGION_BYTES;
    return bytes > REGION_BYTES / 2 ? regions * REGION_BYTES : bytes;
  }

  public HeapBudget budget() {
    return budget;
  }

  /**
   * A separate limit, within this budget, for large HTTP request lines and headers. A connection
   * keeps the buffer of its largest request, so idle connections could otherwise fill the budget.
   */
  public HeapBudget heads() {
    return heads;
  }

  /** A separate limit, within this budget, for publishes that a topic's rate limit delays. */
  public HeapBudget throttled() {
    return throttled;
  }

  public long bytes() {
    return budget.bytes();
  }

  public long bytesMax() {
    return budget.bytesMax();
  }

  /** Whether the budget is over half full, so that publishers must await their OKs to send more. */
  public boolean isHalfFull() {
    return bytes() > bytesMax() / 2;
  }

  /**
   * Whether memory is so low that the node minimizes its output to clients that are not reading.
   */
  public boolean isLow() {
    return budget.effectiveBytes(0) > shortBytes;
  }

  /**
   * Whether usage exceeds the budget by over 12.5%. Clients that send more are then disconnected.
   */
  public boolean isOverdrawn() {
    return budget.effectiveBytes(0) > bytesMax() + bytesMax() / 8;
  }

  /**
   * Whether to close a connection because too much input has arrived despite backpressure. One read
   * can return many TLS records, and when a client hangs up, io_uring reads all that it has sent.
   */
  public boolean rejectsUnrequested(long waitingBytes, long newBytes) {
    return (waitingBytes + newBytes > UNREQUESTED_BYTES_MAX
            && budget.effectiveBytes(newBytes) > bytesMax() / 2)
        || (waitingBytes >= SMALL_BYTES && isOverdrawn());
  }

  /** Whether any client is waiting for memory. If so, slow clients must release their memory. */
  public boolean hasWaiters() {
    return budget.hasWaiters();
  }

  /** The queue of clients waiting to send a large publish. */
  public WaitQueue publishes() {
    return publishes;
  }

  /** The queue of clients waiting for a large response. */
  public WaitQueue responses() {
    return responses;
  }

  /** Updates the memory charged to a client; see {@link HeapBudget#recount}. */
  public long recount(long counted, long used) {
    return budget.recount(counted, used);
  }
}
