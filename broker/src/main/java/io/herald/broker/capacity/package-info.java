/**
 * Whether a node has room: {@link io.herald.broker.capacity.TopicHeap} admits topics and channels,
 * {@link io.herald.broker.capacity.DiskReserve} admits writes, and {@link
 * io.herald.broker.capacity.DiskKeeper} has the partitions free disk space.
 */
package io.herald.broker.capacity;
