/**
 * A node, which neither parses arguments nor prints. {@link io.herald.node.NodeCore} starts and
 * stops it, and {@link io.herald.node.Node} adds the real ports.
 *
 * <p>Startup order: port checks, data directory lock, event loops, actor system, cluster, stored
 * topic names, lookup registry, client ports. HTTP routes and the console are created on first use.
 * With a shared store, the ports open before the store recovers, which may wait for a quorum.
 *
 * <p>Shutdown order: fail readiness, close the TCP port, hand off partitions, send CLOSE_WAIT and
 * wait for consumers, flush cursors, leave the cluster, stop the actors and then the loops.
 */
package io.herald.node;
