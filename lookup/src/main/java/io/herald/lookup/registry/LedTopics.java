package io.herald.lookup.registry;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;

/**
 * Computes what a node with a shared store registers with external nsqlookupds: the topics of which
 * it leads a partition, and its ephemeral topics and channels. Not thread-safe.
 */
public final class LedTopics {
  /** How long a former leader stays registered, so that the next one registers first. */
  static final Duration OVERLAP = Duration.ofSeconds(5);

  private final ProducerId self;
  private final Supplier<RegistryParts> registry;
  private final Supplier<Set<Integer>> ledShards;
  private final IntSupplier shardCount;
  private final ToIntFunction<TopicOrPartition> shardOf;
  private final Map<Integer, Long> ledAtNanos = new HashMap<>();
  private final Map<Integer, Set<Registration>> reported = new HashMap<>(); // by part
  private RegistryParts seen = RegistryParts.EMPTY;
  private int seenShardCount;
  private OptionalLong splitNanos = OptionalLong.empty(); // present for the overlap after a split

  LedTopics(
      NodeId self,
      Supplier<RegistryParts> registry,
      Supplier<Set<Integer>> ledShards,
      IntSupplier shardCount,
      ToIntFunction<TopicOrPartition> shardOf) {
    this.self = ProducerId.broker(self);
    this.registry = registry;
    this.ledShards = ledShards;
    this.shardCount = shardCount;
    this.seenShardCount = shardCount.getAsInt();
    this.shardOf = shardOf;
  }

  /** Reports the changes since the last call; {@code nowNanos} is the monotonic clock. */
  public void update(long nowNanos, Consumer<Registration> added, Consumer<Registration> removed) {
    Set<Integer> shardsBefore = Set.copyOf(ledAtNanos.keySet());
    ledShards.get().forEach(shard -> ledAtNanos.put(shard, nowNanos));
    ledAtNanos.values().removeIf(then -> nowNanos - then > OVERLAP.toNanos());
    boolean haveShardsChanged = endsSplit(nowNanos) || !shardsBefore.equals(ledAtNanos.keySet());
    RegistryParts parts = registry.get();
    for (int index = 0; index < RegistryParts.COUNT; index++) {
      if (haveShardsChanged || !parts.part(index).equals(seen.part(index))) {
        Set<Registration> before = reported.getOrDefault(index, Set.of());
        Set<Registration> now = new HashSet<>();
        parts.part(index).topics().forEach((topic, rows) -> collect(topic, rows, before, now));
        before.stream().filter(each -> !now.contains(each)).forEach(removed);
        now.stream().filter(each -> !before.contains(each)).forEach(added);
        reported.put(index, now);
      }
    }
    seen = parts;
  }

  /** Whether the overlap after a split has just ended. A split moves topics out of a led shard. */
  private boolean endsSplit(long nowNanos) {
    int count = shardCount.getAsInt();
    if (count != seenShardCount) {
      seenShardCount = count;
      splitNanos = OptionalLong.of(nowNanos);
    } else if (splitNanos.isPresent() && nowNanos - splitNanos.getAsLong() > OVERLAP.toNanos()) {
      splitNanos = OptionalLong.empty();
      return true;
    }
    return false;
  }

  private void collect(
      String topic, TopicRows rows, Set<Registration> before, Set<Registration> into) {
    boolean stays =
        splitNanos.isPresent() && before.contains(new Registration(topic, TopicRows.TOPIC));
    if (rows.isStored()
        ? (stays || leads(topic, rows))
        : rows.isRegistered(self, TopicRows.TOPIC)) {
      rows.rows().keySet().stream()
          .filter(row -> rows.life(row).isStored() || rows.isRegistered(self, row))
          .forEach(row -> into.add(new Registration(topic, row)));
    }
  }

  private boolean leads(String topic, TopicRows rows) {
    return !ledAtNanos.isEmpty() // a new node has no shards yet
        && rows.layout()
            .keys(topic)
            .anyMatch(key -> ledAtNanos.containsKey(shardOf.applyAsInt(key)));
  }
}
