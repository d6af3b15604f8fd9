package io.herald.cluster.runtime;

/**
 * How busy the stages of one Raft group are on this node. They overlap, so their sum means nothing.
 *
 * @param replicating while this node leads, and an entry has been proposed but not yet applied
 * @param fsyncing while the Raft log is being fsynced
 * @param applying while the group's thread writes committed entries to the store
 */
public record RaftBusyTimes(
    int group, BusyTime replicating, BusyTime fsyncing, BusyTime applying) {}
