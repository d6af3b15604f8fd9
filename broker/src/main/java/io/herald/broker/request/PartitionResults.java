package io.herald.broker.request;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * The results from a topic's partitions.
 *
 * @param byPartition at least one result; partitions that lack the channel are omitted
 */
public record PartitionResults(SortedMap<Integer, PartitionResult> byPartition) {

  public PartitionResults {
    byPartition = Collections.unmodifiableSortedMap(new TreeMap<>(byPartition));
  }

  /**
   * A result as a JSON or table row: the partition index, followed by the result's fields.
   *
   * @param node the partition's node if several nodes were queried; otherwise null
   */
  public record Row<A>(
      @JsonInclude(JsonInclude.Include.NON_NULL) String node,
      int partition,
      @JsonUnwrapped A answer) {}

  /** All results as rows. They must be of the given type. */
  public <A extends PartitionResult> List<Row<A>> rows(Class<A> kind) {
    return rows(kind, Function.identity());
  }

  /** One part of each result, as rows. */
  public <A extends PartitionResult, P> List<Row<P>> rows(Class<A> kind, Function<A, P> part) {
    return as(kind).entrySet().stream()
        .map(each -> new Row<>(null, each.getKey(), part.apply(each.getValue())))
        .toList();
  }

  /** All results by partition. They must be of the given type. */
  public <A extends PartitionResult> SortedMap<Integer, A> as(Class<A> kind) {
    SortedMap<Integer, A> typed = new TreeMap<>();
    byPartition.forEach((partition, answer) -> typed.put(partition, kind.cast(answer)));
    return typed;
  }
}
