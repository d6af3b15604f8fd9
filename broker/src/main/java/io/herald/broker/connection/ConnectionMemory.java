package io.herald.broker.connection;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.name.TopicName;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.LongPredicate;

/**
 * Tracks the share of {@link HeapBudget#CONNECTIONS} that one connection uses even while idle.
 * Sizes are estimates and include the off-heap buffers for TLS and compression. Thread-safe.
 */
final class ConnectionMemory {
  /** Memory for the stream and a small, partially received command. */
  static final int CONNECTION_BYTES = 16 << 10;

  /** Memory for a subscription to one partition, including its state in the channel. */
  static final int PARTITION_BYTES = 1 << 10;

  static final int TLS_BYTES = 48 << 10;
  static final int SNAPPY_BYTES = 96 << 10;
  static final int DEFLATE_BYTES = 256 << 10;

  /** Memory per character of a client's identity, including the copies made for /stats. */
  static final int CHARACTER_BYTES = 16;

  /** Memory per topic publish counter, including the copies made to render {@code /stats}. */
  static final int PUBLISH_COUNT_BYTES = 400;

  static final String SHORTAGE = "this node is low on memory for connections; try again later";

  /** The budget account that connections are charged to until they publish or subscribe. */
  static final HeapBudget UNASSIGNED = HeapBudget.CONNECTIONS.of("connections without a topic");

  /** The allocations whose size depends on client input. */
  enum Part {
    IDENTITY,
    LAYERS,
    SECRET,
    GRANT,
    SUBSCRIPTION,
    PUBLISH_COUNTS
  }

  private final HeapBudget accepted; // where the listener has charged CONNECTION_BYTES
  private final LongPredicate reclaims;
  private HeapBudget budget;
  private final Map<Part, Long> taken = new EnumMap<>(Part.class);
  private boolean isReleased;

  /** If the budget is full, {@code reclaims} frees bytes as {@code Slot.reclaim} does. */
  ConnectionMemory(HeapBudget budget, LongPredicate reclaims) {
    this.reclaims = reclaims;
    this.accepted = budget;
    this.budget = budget;
  }

  /** Charges the connection to a topic, and rejects the command if that exceeds the budget. */
  void assign(TopicName topic, ErrorCode code, String command) throws ProtocolException {
    HeapBudget ofTopic = accepted.of(topic);
    chargeTo(ofTopic);
    if (!reclaims.test(Math.min(ofTopic.excessBytes(0), bytes()))) {
      ofTopic.reportShortage();
      throw new ProtocolException(code, command + " failed: " + SHORTAGE);
    }
  }

  /** The bytes charged for this connection. */
  synchronized long bytes() {
    return CONNECTION_BYTES + taken.values().stream().mapToLong(Long::longValue).sum();
  }

  private synchronized void chargeTo(HeapBudget next) {
    if (!next.owner().equals(budget.owner())) {
      budget.transfer(bytes(), next);
      budget = next;
    }
  }

  /**
   * Grows a part's reservation to this size. Returns false if the budget is full, or if this
   * connection's memory has already been released.
   */
  boolean tryGrow(Part part, long bytes) {
    long missing = grow(part, bytes, false);
    // Reclaiming locks other connections, so this one must not be locked meanwhile.
    return missing == 0 || (reclaims.test(missing) && grow(part, bytes, true) == 0);
  }

  /** Returns the bytes that could not be reserved; 0 on success. */
  private synchronized long grow(Part part, long bytes, boolean mayOverdraw) {
    long more = Math.max(0, bytes - taken.getOrDefault(part, 0L));
    if (more == 0 || isReleased) {
      return more;
    }
    if (mayOverdraw) {
      budget.add(more);
    } else if (!budget.tryTake(more)) {
      return more;
    }
    taken.put(part, bytes);
    return 0;
  }

  /** Like {@link #tryGrow}, but rejects the command with the given error on failure. */
  void require(Part part, long bytes, ErrorCode code, String command) throws ProtocolException {
    if (!tryGrow(part, bytes)) {
      throw new ProtocolException(code, command + " failed: " + SHORTAGE);
    }
  }

  synchronized void release() {
    isReleased = true;
    taken.values().forEach(bytes -> budget.add(-bytes));
    taken.clear();
    chargeTo(accepted); // the listener releases CONNECTION_BYTES when the socket closes
  }
}
