package io.herald.broker.stats;

import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.RaftBusyTimes;
import java.util.List;
import java.util.Optional;

/**
 * How busy the serial stages of a node are. Any of them can limit it while other cores are idle.
 *
 * @param loops the event loops, by index
 * @param commit the commit thread; empty unless the store is embedded, with {@code power}
 *     durability
 * @param groups the Raft groups that have a replica on this node
 */
public record BusyTimes(
    List<BusyTime> loops, Optional<BusyTime> commit, List<RaftBusyTimes> groups) {
  static final BusyTimes NONE = new BusyTimes(List.of(), Optional.empty(), List.of());
}
