/**
 * The partitions of topics. {@link io.herald.broker.partition.TopicPartition} accepts messages,
 * {@link io.herald.broker.partition.PartitionLog} stores them, and the channels receive stored
 * ones. While the disk is busy, messages are collected for the next write.
 */
package io.herald.broker.partition;
