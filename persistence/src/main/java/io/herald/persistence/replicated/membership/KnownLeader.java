package io.herald.persistence.replicated.membership;

/** The leader of a group in an {@linkplain ClusterMap.Group#epoch epoch}. */
public record KnownLeader(RaftMember member, long epoch) {}
