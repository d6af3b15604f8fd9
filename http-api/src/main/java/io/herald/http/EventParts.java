package io.herald.http;

import static java.util.Comparator.comparingLong;

import io.herald.broker.request.OrderingRules;
import io.herald.protocol.message.DedupKey;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Splits a batch of events into one part per partition. A part is a list of positions in the batch.
 * Parts must be stored one after another, in the order in which {@link #split} returns them.
 */
final class EventParts {
  private final List<String> keys;
  private final List<byte[]> bodies;
  private final String firstKey;
  private final List<List<Integer>> stored = new ArrayList<>(); // by earlier attempts
  private final BitSet rest = new BitSet();

  /** An event whose partition key is empty goes with the first one that has a key. */
  EventParts(List<String> keys, List<byte[]> bodies) {
    this.keys = keys;
    this.bodies = bodies;
    firstKey = keys.stream().filter(key -> !key.isEmpty()).findFirst().orElse("");
    rest.set(0, bodies.size());
  }

  List<byte[]> bodies() {
    return bodies;
  }

  /** The partition key that routes an event. */
  String keyAt(int position) {
    return keys.get(position).isEmpty() ? firstKey : keys.get(position);
  }

  /** The deduplication key of a part, which tells exactly which events it has. */
  DedupKey keyOf(List<Integer> part, DedupKey ofBatch) {
    return part.size() == bodies.size() ? ofBatch : ofBatch.ofPart(part.toString());
  }

  /** The parts that {@link #findStored} has found, followed by those of the other events. */
  List<List<Integer>> split(int keyPartitions) {
    List<List<Integer>> all = new ArrayList<>(stored);
    all.addAll(splitRest(keyPartitions));
    return all;
  }

  private List<List<Integer>> splitRest(int keyPartitions) {
    Map<Integer, List<Integer>> byPartition = new LinkedHashMap<>();
    for (int n = rest.nextSetBit(0); n >= 0; n = rest.nextSetBit(n + 1)) {
      int partition = OrderingRules.partitionOf(keyAt(n), keyPartitions);
      byPartition.computeIfAbsent(partition, none -> new ArrayList<>()).add(n);
    }
    List<List<Integer>> largestFirst = new ArrayList<>(byPartition.values()); // for the rate limit
    largestFirst.sort(
        comparingLong(part -> -part.stream().mapToLong(n -> bodies.get(n).length).sum()));
    return largestFirst;
  }

  /**
   * Finds the parts that earlier attempts have stored, so that they keep their deduplication keys
   * although partitions were added. It is not known how many partitions the topic had, but for each
   * number, only one part can have been the next to be stored.
   *
   * @param firstKnown gives the index of the first key that the topic knows, or -1
   */
  CompletionStage<Void> findStored(
      int keyPartitions,
      DedupKey ofBatch,
      Function<List<DedupKey>, CompletionStage<Integer>> firstKnown) {
    if (rest.isEmpty()) {
      return CompletableFuture.completedStage(null);
    }
    List<List<Integer>> candidates =
        IntStream.rangeClosed(1, keyPartitions).mapToObj(count -> splitRest(count).get(0)).toList();
    return firstKnown
        .apply(candidates.stream().map(part -> keyOf(part, ofBatch)).toList())
        .thenCompose(
            index -> {
              if (index < 0) {
                return CompletableFuture.completedStage(null);
              }
              stored.add(candidates.get(index));
              candidates.get(index).forEach(rest::clear);
              return findStored(keyPartitions, ofBatch, firstKnown);
            });
  }
}
