/**
 * Joins several nodes into a cluster. This module is independent of NSQ messages and of the stores.
 *
 * <ul>
 *   <li>{@code leadership}: which node leads each shard, and in which epoch. The replicated store
 *       implements it with Raft, and Cassandra with a {@code lease} per shard.
 *   <li>{@code routing}: runs the shards that this node leads, and forwards to the other leaders.
 *   <li>{@code membership}: which nodes exist and respond. It never determines leadership.
 *   <li>{@code placement}: which shards should move to balance the load.
 *   <li>{@code node}: a node's identity and long-lived actors.
 * </ul>
 */
package io.herald.cluster;
