package io.herald.broker.api;

/**
 * Where an append is to be stored. The overflow is a topic's extra partition for low-priority
 * messages, such as those above the publish limit.
 */
public enum AppendTarget {
  /** In the partition that receives the append. */
  DIRECT,
  /** In its normal partition, unless the overflow partition already has its deduplication key. */
  NORMAL,
  /** In the overflow partition, unless its normal partition already has its deduplication key. */
  OVERFLOW
}
