package io.herald.persistence.replicated;

/**
 * This node's replica of one Raft group, as last measured.
 *
 * @param group the zero-based group number
 * @param role leader, follower or candidate; learner while the replica is not a voting member
 * @param term the current Raft term; 0 before the replica exists
 * @param leader the cluster address of the leader; empty if none is known
 * @param commitIndex the last entry that this replica knows to be committed; -1 if there is none
 * @param lag the number of committed entries that this replica has not applied
 * @param elections the number of newly elected leaders that this process has seen
 * @param inSync whether it is an undamaged voting member that keeps up with a leader
 * @param stalledSeconds how long it has been out of sync without making progress; otherwise 0
 */
public record ReplicaStatus(
    int group,
    String role,
    long term,
    String leader,
    long commitIndex,
    long lag,
    long elections,
    boolean inSync,
    long stalledSeconds) {}
