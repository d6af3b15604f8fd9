package io.herald.broker.request;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * The answers of a topic's partitions.
 *
 * @param byPartition at least one; a partition is missing if only others have the channel
 */
public record PartitionAnswers(SortedMap<Integer, PartitionAnswer> byPartition) {

  /** Copies the map, so that the record is immutable. */
  public PartitionAnswers {
    byPartition = Collections.unmodifiableSortedMap(new TreeMap<>(byPartition));
  }

  /**
   * An answer as a row of JSON and of tables: the partition's index, then the answer's own fields.
   *
   * @param node on which the partition is; only if several nodes were asked, else null
   */
  public record Row<A>(
      @JsonInclude(JsonInclude.Include.NON_NULL) String node,
      int partition,
      @JsonUnwrapped A answer) {}

  /** All answers, which must be of this kind, as rows. */
  public <A extends PartitionAnswer> List<Row<A>> rows(Class<A> kind) {
    return rows(kind, Function.identity());
  }

  /** The same for a part of each answer. */
  public <A extends PartitionAnswer, P> List<Row<P>> rows(Class<A> kind, Function<A, P> part) {
    return as(kind).entrySet().stream()
        .map(each -> new Row<>(null, each.getKey(), part.apply(each.getValue())))
        .toList();
  }

  /** All answers, which must be of this kind, by partition. */
  public <A extends PartitionAnswer> SortedMap<Integer, A> as(Class<A> kind) {
    SortedMap<Integer, A> typed = new TreeMap<>();
    byPartition.forEach((partition, answer) -> typed.put(partition, kind.cast(answer)));
    return typed;
  }
}
