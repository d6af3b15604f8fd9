package io.herald.persistence.replicated.membership;

/** The leader of a group in a term. */
public record KnownLeader(RaftMember member, long term) {}
