/**
 * The partitions of topics. {@link io.herald.broker.partition.TopicPartition} accepts messages,
 * {@link io.herald.broker.partition.PartitionLog} stores them, and the channels receive them once
 * they are stored.
 *
 * <p>{@link io.herald.broker.partition.SegmentPlanner} decides what happens to segments. A segment
 * is deleted when every channel has finished it and it exceeds the retention age or size. Old
 * segments are compacted when at least half of their bytes are finished, or an eighth in a full
 * partition.
 *
 * <p>If a write fails, the outcome of its appends is reported as unknown, and the queued appends
 * are rejected. The segment is then recovered from the store after a backoff.
 */
package io.herald.broker.partition;
