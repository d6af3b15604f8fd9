package io.herald.broker.partition;

import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.capacity.DiskReserve;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.config.StoreSettings;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import java.time.Duration;

/** Decides whether a partition's log has room for an append, and is in a state to store it. */
final class AppendRules {
  private static final LogLimit TOO_LARGE_LOG = new LogLimit(Duration.ofSeconds(10));

  private final PartitionLog log;
  private final PartitionParts parts;
  private final DiskReserve reserve;
  private final boolean isEphemeral;

  AppendRules(PartitionLog log, PartitionParts parts) {
    this.log = log;
    this.parts = parts;
    this.reserve = log.shared.reserve();
    this.isEphemeral = log.id.topic().isEphemeral();
  }

  /** Why the store rejects this append, or null. */
  String rejection(PartitionProtocol.Append append) {
    if (log.isUnavailable()) {
      return PartitionLog.UNREADABLE;
    } else if (log.isOpenSegmentMissing()) {
      return log.missingRejection();
    }
    String full = isEphemeral ? null : reserve.rejection(log.key);
    boolean fits = full == null || reserve.hasRoomForProgress(log.key, append, append.sizeBytes());
    String rejection = fits ? sizeRejection(append) : full;
    return rejection == null ? parts.rejection(append.metadata()) : rejection;
  }

  /** Why this append is too large for a single write to the store, or null. */
  private String sizeRejection(PartitionProtocol.Append append) {
    if (isEphemeral || append.sizeBytes() <= StoreSettings.BATCH_BYTES_MAX) {
      return null;
    }
    long bytes =
        MessagesAppended.bytesMax(
            append.count(), append.bodyBytes(), append.deferrals(), append.metadata().headers());
    int limit = log.eventBytesMax();
    if (bytes <= limit) {
      return null;
    }
    String rejection =
        "this publish is %d bytes, but the store accepts at most %d in one write"
            .formatted(bytes, limit);
    String ending = TOO_LARGE_LOG.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      log.context
          .getLog()
          .warn("partition {}: rejecting messages: {}{}", log.id, rejection, ending);
    }
    return rejection;
  }
}
