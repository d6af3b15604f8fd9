/**
 * Simulates the replicated store without brokers: the real replication code and the real store, on
 * simulated disks and a model of Raft. {@link io.herald.multijvm.replication.ReplicationSimulator}
 * runs it.
 */
package io.herald.multijvm.replication;
