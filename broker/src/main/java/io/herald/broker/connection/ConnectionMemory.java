package io.herald.broker.connection;

import io.herald.config.HeapBudget;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import java.util.EnumMap;
import java.util.Map;

/**
 * What one connection takes of {@link HeapBudget#CONNECTIONS}, even while it is idle. Sizes are
 * estimates, and include the buffers that TLS and compression keep outside of the heap. Used on the
 * connection's event loop.
 */
final class ConnectionMemory {
  /** Its stream, and a short command that has not arrived completely. */
  static final int CONNECTION_BYTES = 16 << 10;

  /** A subscription in one partition, here and in the channel. */
  static final int PARTITION_BYTES = 1 << 10;

  static final int TLS_BYTES = 48 << 10;
  static final int SNAPPY_BYTES = 96 << 10;
  static final int DEFLATE_BYTES = 256 << 10;

  /** A character of a client's identity, with its copies while {@code /stats} is written. */
  static final int CHARACTER_BYTES = 16;

  /** The same for the count of its publishes to one topic. */
  static final int PUBLISH_COUNT_BYTES = 400;

  static final String SHORTAGE = "this node is short of memory for connections; try again later";

  /** What a client can make larger. */
  enum Part {
    IDENTITY,
    LAYERS,
    SECRET,
    GRANT,
    SUBSCRIPTION,
    FILTER_COPIES,
    PUBLISH_COUNTS
  }

  private final HeapBudget budget;
  private final Map<Part, Long> taken = new EnumMap<>(Part.class);

  ConnectionMemory(HeapBudget budget) {
    this.budget = budget;
  }

  /** Lets a part grow to this size until {@link #release}; false if it does not fit. */
  boolean tryGrow(Part part, long bytes) {
    long more = bytes - taken.getOrDefault(part, 0L);
    if (more > 0 && budget.tryTake(more)) {
      taken.put(part, bytes);
      return true;
    }
    return more <= 0;
  }

  /** The same for a command, which is refused with this error if it does not fit. */
  void require(Part part, long bytes, ErrorCode code, String command) throws ProtocolException {
    if (!tryGrow(part, bytes)) {
      throw new ProtocolException(code, command + " failed: " + SHORTAGE);
    }
  }

  /** The same for memory that is already in use. */
  void grown(Part part, long bytes) {
    long more = bytes - taken.getOrDefault(part, 0L);
    if (more > 0) {
      budget.add(more);
      taken.put(part, bytes);
    }
  }

  void release() {
    taken.values().forEach(bytes -> budget.add(-bytes));
    taken.clear();
  }
}
