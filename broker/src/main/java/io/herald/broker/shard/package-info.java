/**
 * The broker's side of a shard: the topics and partitions that {@code ShardHost} runs, and the
 * gateways and proxies through which clients reach them.
 *
 * <p>When a partition's node stops responding or its shard gets a new leader, pending appends fail
 * with an unknown outcome, and publishes go to the topic's other partitions. Publishes with a
 * partition key or to an ordered topic wait for their partition.
 *
 * <p>During a handoff, a partition sends unwritten appends back to be resent. It writes no later
 * append after that, so the appends stay in order.
 */
package io.herald.broker.shard;
