/**
 * Cluster membership of a node: joining, agreement on settings, health, and the view of the others.
 *
 * <p>With every store, nodes exchange heartbeats, and no node is removed automatically. They also
 * form an Akka cluster, only to gossip the lookup registry.
 */
package io.herald.cluster.membership;
