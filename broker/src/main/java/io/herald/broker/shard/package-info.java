/**
 * The broker's side of a shard: the topics and partitions that {@code ShardHost} runs, and the
 * gateways and proxies through which clients reach them.
 *
 * <p>When a partition's node stops responding or its shard gets a new leader, pending appends are
 * reported as unknown, and publishes go to the topic's other partitions. Publishes with a partition
 * key or to an ordered topic wait for their partition.
 *
 * <p>A partition that is being handed off writes nothing after the first append that it rejects, so
 * resent appends stay in order.
 */
package io.herald.broker.shard;
