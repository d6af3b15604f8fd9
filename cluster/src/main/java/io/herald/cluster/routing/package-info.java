/**
 * Runs the topics and partitions of the shards that this node leads, forwards commands to the other
 * leaders, and watches actors on other nodes.
 */
package io.herald.cluster.routing;
