/**
 * The lookup registry: which nsqd produces which topic, as in nsqlookupd, but replicated to all
 * nodes.
 *
 * <p>{@link io.herald.lookup.registry.LookupRegistry} is the entry point. A change takes this path:
 *
 * <pre>
 *   LookupRegistry
 *     '-------> Registry (actor) -> Replica: applies the change, collects the changed parts
 *                 |   when the mailbox is empty:
 *                 |-> publishes a RegistryView, which HTTP threads read directly
 *                 |-> Replicator: one update per changed part -> gossip of deltas -> other nodes
 *                 '-> replies
 *   changes from other nodes:  Replicator -> Registry -> Replica.merge -> publishes a RegistryView
 * </pre>
 *
 * <p><b>Keys.</b> Topics and producers are distributed by hash over 1,024 parts, each of which is
 * one key in Distributed Data. A key per topic would not work: Distributed Data never frees a key,
 * and 5,000 topics would be 5,000 writes. Even with 100,000 topics, a part stays far below the
 * maximum frame size. A delta contains only the topics that changed; large bursts are sent as whole
 * parts ({@link io.herald.lookup.registry.DeltaBudget}).
 *
 * <p><b>Writers.</b> Only a node itself writes its producers and their registrations ({@link
 * io.herald.lookup.registry.TopicRows.OwnerSlot}, {@link io.herald.lookup.registry.ProducerSlot}).
 * The higher version wins, so removed entries stay removed. Any node may add and remove rows and
 * set tombstones: the later stamp wins, and a removal wins a tie. Removing a row also removes all
 * registrations with earlier stamps. When a node leaves the cluster, its producers are hidden
 * immediately; the topics and channels stay listed, as in nsqlookupd. A row that a broker has
 * deleted from its own store is retired: it is hidden unless another producer has it.
 *
 * <p><b>Shared stores.</b> A durable topic or channel is marked as stored instead of being
 * registered by a node. Queries compute its nodes from its {@link
 * io.herald.lookup.registry.TopicLayout} and the current leaders.
 *
 * <p><b>Restarts.</b> The replicator runs in the node's gossip system, which restarts when clusters
 * merge. The replica outlives it, and writes all of its parts to the next replicator.
 *
 * <p><b>Cleanup.</b> Once the members have been the same and reachable for ten minutes, the markers
 * of entries that were removed before that are dropped. Gossip would bring the markers back, so the
 * first member also raises the part's horizon, and replicas that still have them drop them when
 * they merge. A node that was cut off for longer may find its own entries below the horizon, and
 * writes them again. While there are many markers, they are dropped after 90 seconds, or after one
 * on a single node.
 *
 * <p><b>PING.</b> Pings are not replicated. Only the node that a producer is connected to tracks
 * its last PING. Other nodes are notified when it becomes inactive or active, and receive the time
 * of its last PING once a minute: 1,000 nsqds send 67 pings a second, but cause 17 small deltas.
 *
 * <p><b>Members.</b> The node reports the members ({@code LookupRegistry.members}); Akka Cluster
 * has no say in whose producers are listed.
 */
package io.herald.lookup.registry;
