package io.herald.broker.channel;

import io.herald.config.OrderBy;
import io.herald.protocol.message.MessageBatch;

/**
 * The hashes of a channel's ordering keys. Channels with the same partition and {@code order-by}
 * share recent hashes, so a message is parsed only once for all channels that are at about the same
 * position.
 */
final class SharedKeyHashes {
  private static final int ENTRIES = 1 << 14;

  /** A cache of recent hashes, as (message identifier, hash) pairs. Uses 256 KiB per event loop. */
  private static final ThreadLocal<long[]> RECENT =
      ThreadLocal.withInitial(() -> new long[2 * ENTRIES]);

  private final OrderingKeys keys;
  private final WorkSlice work;
  private final long source;

  /**
   * {@code partition} must change whenever the partition restarts, because offsets may be reused.
   */
  SharedKeyHashes(String partition, OrderBy by, WorkSlice work) {
    this.keys = OrderingKeys.of(by);
    this.work = work;
    this.source = OrderingKeys.hash(partition + " " + by);
  }

  long of(MessageBatch batch, long offset) {
    long[] recent = RECENT.get();
    long tag = source + offset;
    int at = 2 * (int) (tag & (ENTRIES - 1));
    if (recent[at] != tag) {
      long before = keys.examinedBytes();
      recent[at + 1] = keys.hash(batch, offset);
      recent[at] = tag;
      work.spend(keys.examinedBytes() - before);
    }
    work.spend(WorkSlice.MESSAGE_UNITS);
    return recent[at + 1];
  }
}
