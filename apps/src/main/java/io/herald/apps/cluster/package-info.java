/**
 * Cluster membership of a node: joining, agreement on settings, health, and the view of the others.
 *
 * <p>Independent nodes only exchange heartbeats and the lookup registry. Nodes with a shared store
 * form one Akka cluster, whose split brain resolver uses a lease in that store.
 */
package io.herald.apps.cluster;
