package io.herald.persistence.journal;

import java.util.OptionalLong;

/** The background compression of this node's sealed segments. Thread-safe; nothing blocks. */
public interface Compression {
  /** For a store that Herald does not compress. */
  Compression NONE =
      new Compression() {
        @Override
        public OptionalLong diskBytes(String persistenceId) {
          return OptionalLong.empty();
        }

        @Override
        public boolean isPending() {
          return false;
        }

        @Override
        public void hurry() {}

        @Override
        public Counters counters() {
          return new Counters(0, 0, 0, 0, 0, 0);
        }
      };

  /**
   * Totals since the node started.
   *
   * @param files the number of log files that were compressed
   * @param originalBytes their size before compression
   * @param compressedBytes their size after compression
   * @param incompressibleFiles the number of files that were found not to be worth compressing
   * @param failures the number of failed attempts, which are retried
   * @param pendingBytes the current size of the files that are waiting to be compressed; a gauge,
   *     not a total
   */
  record Counters(
      long files,
      long originalBytes,
      long compressedBytes,
      long incompressibleFiles,
      long failures,
      long pendingBytes) {}

  /**
   * The size of a sealed segment's log files on this node, compressed or not. Empty for other logs,
   * and until the segment has been measured after it was sealed or the node started.
   */
  OptionalLong diskBytes(String persistenceId);

  /** The space that an open segment with so many bytes of messages takes on this node. */
  default long openDiskBytes(String persistenceId, long messageBytes) {
    return messageBytes;
  }

  /** Whether compression may soon free space: there is work, and the last attempt did not fail. */
  boolean isPending();

  /** Whether the {@link #diskBytes} of a sealed segment may soon change. */
  default boolean isPending(String persistenceId) {
    return isPending();
  }

  /** Compresses the segments that are already sealed without waiting for the usual delay. */
  void hurry();

  Counters counters();
}
