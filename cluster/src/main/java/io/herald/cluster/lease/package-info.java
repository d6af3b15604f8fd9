/**
 * Leadership with Cassandra, which neither elects leaders nor fences writers. Each shard has a
 * lease. A node renews all its leases with one session, and checks the lease between each write and
 * its OK. Events carry their writer's epoch, so that readers can skip late ones.
 */
package io.herald.cluster.lease;
