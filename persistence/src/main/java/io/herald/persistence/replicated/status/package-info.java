/**
 * What the replicated store tells the broker about its Raft groups and the disks of other nodes.
 */
package io.herald.persistence.replicated.status;
