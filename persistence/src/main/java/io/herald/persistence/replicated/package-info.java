/**
 * The replicated store: the embedded stores of several nodes, each of which has every message. Raft
 * (Apache Ratis) puts all changes into one order and commits them once a majority has fsynced them;
 * then every member applies them to its own store.
 *
 * <pre>
 * leader:  EmbeddedStore.write ─► ReplicaGroup ─► Raft log ═══► Raft logs of the others
 *               (own store) ◄──── ReplicaMachine ◄── committed ──► ReplicaMachine ──► their stores
 * </pre>
 */
package io.herald.persistence.replicated;
