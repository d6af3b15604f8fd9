/**
 * Decides which shards move to balance the load. {@code LoadBalancer} collects the loads and
 * carries out the moves; the rest is plain Java, with no Akka and no clock.
 *
 * <p>A shard contains several partitions, which move together. Its load is the number of messages
 * per second that are published, plus those finished by each channel, plus one for each KiB
 * published. An idle partition also has a small load ({@link
 * io.herald.cluster.placement.PlacementRule.Limits#idleLoad}), so that idle partitions are spread
 * evenly.
 *
 * <pre>
 * counters ─► LoadMeter (each node) ─► BalancingRounds (on one node) ─► PlacementRule ─► Move
 * </pre>
 */
package io.herald.cluster.placement;
