package io.herald.broker.placement;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * The loads of all shards, averaged over several rounds. The last value remains valid while a shard
 * moves and its new node has not measured it yet.
 */
public final class ShardLoads {
  /** Weight of a new report in the average. */
  private static final double WEIGHT = 0.25;

  /** Rounds without a report after which a shard counts as idle. */
  private static final int SILENT_ROUNDS_MAX = 3;

  private record Known(double load, int silentRounds) {}

  private final double idleLoad; // minimum load of an unknown shard, in messages per second
  private final Map<Integer, Known> known = new HashMap<>();

  public ShardLoads(double idleLoad) {
    this.idleLoad = idleLoad;
  }

  /** Adds reports for previously unknown shards. */
  public void adopt(Map<Integer, Double> reports) {
    reports.forEach((shard, load) -> known.putIfAbsent(shard, new Known(load, 0)));
  }

  /**
   * Updates the loads after a round.
   *
   * @param reports the shard loads as reported by the nodes
   */
  public void observe(Set<Integer> placed, Map<Integer, Double> reports) {
    for (int shard : placed) {
      Known before = known.get(shard);
      Double report = reports.get(shard);
      if (before == null && report != null) {
        known.put(shard, new Known(report, 0));
      } else if (before != null) {
        known.put(shard, next(before, report));
      }
    }
  }

  private static Known next(Known before, Double report) {
    int silentRounds = report == null ? before.silentRounds() + 1 : 0;
    if (report == null && silentRounds <= SILENT_ROUNDS_MAX) {
      return new Known(before.load(), silentRounds);
    }
    double now = report == null ? 0 : report;
    return new Known(before.load() + WEIGHT * (now - before.load()), silentRounds);
  }

  /** The load of a shard in messages per second; the average of all if it is unknown. */
  public double of(int shard) {
    Known here = known.get(shard);
    return here == null ? average() : here.load();
  }

  private double average() {
    return Math.max(
        idleLoad, known.values().stream().mapToDouble(Known::load).average().orElse(idleLoad));
  }
}
