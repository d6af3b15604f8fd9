/**
 * Admission control for a node's heap and disk: {@link io.herald.broker.capacity.TopicHeap} admits
 * topics and channels, {@link io.herald.broker.capacity.DiskReserve} admits writes, and {@link
 * io.herald.broker.capacity.DiskKeeper} makes the partitions free disk space.
 */
package io.herald.broker.capacity;
