package io.herald.cluster.placement;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * The loads of the shards that have partitions, averaged over several rounds. The last value
 * remains valid while a shard moves and its new node has not measured it yet.
 */
public final class ShardLoads {
  /** Weight of a new report in the average. */
  private static final double WEIGHT = 0.25;

  /** Rounds without a report after which a shard counts as empty. */
  private static final int SILENT_ROUNDS_MAX = 3;

  private record Known(double load, int silentRounds) {}

  private final Map<Integer, Known> known = new HashMap<>();

  /** Updates the averages with the load that was reported for each shard in this round. */
  public void observe(Map<Integer, Double> reports) {
    known.replaceAll((shard, before) -> new Known(before.load(), before.silentRounds() + 1));
    reports.forEach(
        (shard, load) ->
            known.merge(
                shard,
                new Known(load, 0),
                (before, now) -> new Known(before.load() + WEIGHT * (load - before.load()), 0)));
    known.values().removeIf(each -> each.silentRounds() > SILENT_ROUNDS_MAX);
  }

  public Set<Integer> shards() {
    return Set.copyOf(known.keySet());
  }

  /** The load of one of the {@link #shards}, in messages per second. */
  public double of(int shard) {
    return known.get(shard).load();
  }
}
