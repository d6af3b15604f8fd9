/**
 * The interfaces to Raft and to the links between nodes. Ratis implements them in production, and a
 * model in the simulation. One contract test checks both, and both use {@link
 * io.herald.persistence.replicated.raft.FollowerPacing}.
 */
package io.herald.persistence.replicated.raft;
