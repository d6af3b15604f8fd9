/**
 * Decides which shards move to balance the load. Plain Java, with no Akka and no clock.
 *
 * <p>A shard contains several partitions, which move together. Its load is the number of messages
 * per second that are published, plus those finished by each channel, plus one for each KiB
 * published. An idle partition also has a small load ({@link
 * io.herald.broker.placement.PlacementRule.Limits#idleLoad}), so that idle partitions are spread
 * evenly.
 *
 * <pre>
 * counters ─► LoadMeter (each node) ─► ShardLoads (on one node) ─► PlacementRule ─► Move
 * </pre>
 */
package io.herald.broker.placement;
