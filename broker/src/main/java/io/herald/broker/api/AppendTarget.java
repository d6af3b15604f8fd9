package io.herald.broker.api;

/**
 * Where an append is to be stored. The overflow partition is a topic's extra partition for
 * low-priority messages, such as those above the publish limit.
 */
public enum AppendTarget {
  /** In the partition that receives the append. */
  DIRECT,
  /**
   * In the receiving partition, unless a message with the same deduplication key is already in the
   * overflow partition.
   */
  NORMAL,
  /**
   * In the overflow partition, unless a message with the same deduplication key is already in the
   * regular partition for that key.
   */
  OVERFLOW
}
