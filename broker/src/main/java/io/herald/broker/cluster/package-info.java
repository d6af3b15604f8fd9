/**
 * Partitions in a cluster with a shared store: placement, rebalancing, remote access and inter-node
 * messages. Not used with the embedded store.
 *
 * <p>When a node has been unresponsive for a second, publishes go to the topic's other partitions.
 * Pending appends are reported as unknown: immediately if they have a deduplication key, otherwise
 * once the node is marked unreachable. Publishes with a partition key or to an ordered topic wait
 * for their partition.
 *
 * <p>A partition that is being handed off writes nothing after the first append that it rejects, so
 * resent appends stay in order.
 */
package io.herald.broker.cluster;
