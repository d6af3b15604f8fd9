package io.herald.cluster.membership;

/**
 * A node's replica of one Raft group, in the {@code /cluster} response.
 *
 * @param group the group's number, from 0
 * @param role leader, follower or candidate; learner while the replica is not a voting member
 * @param term the current Raft term; 0 before the replica exists
 * @param leader the cluster address of the leader; empty if the node knows none
 * @param commitIndex the last entry that the replica knows to be committed; -1 if there is none
 * @param lag the number of committed entries that the replica has not applied
 * @param elections the number of newly elected leaders that the node has seen since startup
 * @param inSync whether it is an undamaged voting member on a healthy disk, at most 10 s behind a
 *     leader
 * @param stalledSeconds how long it has been out of sync without making progress; otherwise 0
 */
public record ReplicaSummary(
    int group,
    String role,
    long term,
    String leader,
    long commitIndex,
    long lag,
    long elections,
    boolean inSync,
    long stalledSeconds) {}
