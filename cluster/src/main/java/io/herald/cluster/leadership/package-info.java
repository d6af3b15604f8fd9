/**
 * Decides which node runs which topics and partitions. Every store implements {@link
 * io.herald.cluster.leadership.Leadership}, and nothing else determines who leads a shard.
 */
package io.herald.cluster.leadership;
