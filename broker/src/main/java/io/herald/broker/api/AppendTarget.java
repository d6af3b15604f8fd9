package io.herald.broker.api;

/** Where an append is to be stored. */
public enum AppendTarget {
  /** In the partition that receives it. */
  DIRECT,
  /** In its normal partition, unless the overflow has its deduplication key. */
  NORMAL,
  /** In the overflow, unless its normal partition has its deduplication key. */
  OVERFLOW
}
