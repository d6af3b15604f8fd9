/**
 * Leadership with Cassandra, which neither elects leaders nor fences writers. Each shard has a
 * lease, and a node renews all its leases with one session. After each write, the node checks its
 * lease before acknowledging the write. Events carry their writer's epoch, so that readers can skip
 * those of a former leader.
 */
package io.herald.cluster.lease;
