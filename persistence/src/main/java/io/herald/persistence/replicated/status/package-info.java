/** What the replicated store tells the broker about its Raft groups and the other nodes' disks. */
package io.herald.persistence.replicated.status;
