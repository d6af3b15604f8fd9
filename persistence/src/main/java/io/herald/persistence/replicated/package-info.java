/**
 * The replicated store: the embedded stores of several nodes, with three replicas of each message.
 * Raft (Apache Ratis) orders all changes and commits them once a majority has fsynced them; then
 * every member applies them to its own store. A group's leader runs its topics and partitions, and
 * is the only node that changes their data.
 *
 * <pre>
 * leader:  EmbeddedStore.write ─► ReplicaGroup ─► Raft log ═══► Raft logs of the others
 *               (own store) ◄──── ReplicaStateMachine ◄── committed ──► ReplicaStateMachine ──► their stores
 * </pre>
 *
 * <p>This package is the facade, and manages leadership transfers and membership changes. It builds
 * on {@code disk}, {@code replica}, {@code peer}, {@code raft}, {@code membership} and {@code
 * settings}, each of which may use only the packages after it in this list. {@code ratis}
 * implements {@code raft}.
 *
 * <p>Corruption is never truncated or skipped here. Reads fail and are retried until the log has
 * been copied from another replica. If a Raft entry cannot be decoded, every node skips it and its
 * sender gets an error.
 */
package io.herald.persistence.replicated;
