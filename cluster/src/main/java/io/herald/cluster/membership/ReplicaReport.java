package io.herald.cluster.membership;

import java.util.List;
import java.util.stream.Stream;

/**
 * The current result of comparing the store's replicas.
 *
 * @param unreachable the nodes that could not be compared
 * @param differences at most 1000
 */
public record ReplicaReport(
    boolean isComplete, List<String> unreachable, List<Difference> differences) {
  /**
   * Data that is damaged or missing on one node.
   *
   * @param node the node's cluster address
   * @param partition index of the partition; 0 for topic-level data
   * @param log the persistence ID
   * @param fromEvent the first event that may be affected
   * @param toEvent the last such event; 0 if unknown
   * @param fromOffset the first message that may be affected; −1 if this log has no messages
   * @param toOffset the last such message
   */
  public record Difference(
      String node,
      String topic,
      int partition,
      String log,
      long fromEvent,
      long toEvent,
      long fromOffset,
      long toOffset,
      String what) {
    /** Takes the topic and the partition from the persistence ID. */
    public static Difference of(
        String node,
        String log,
        long fromEvent,
        long toEvent,
        long fromOffset,
        long toOffset,
        String what) {
      String[] names = log.split("\\|", -1); // kind, topic, incarnation, partition, …
      int partition = names.length > 3 ? Integer.parseInt(names[3]) : 0;
      return new Difference(
          node, names[1], partition, log, fromEvent, toEvent, fromOffset, toOffset, what);
    }
  }

  /** Merges two reports. Each node compares only part of the store. */
  public ReplicaReport plus(ReplicaReport other) {
    return new ReplicaReport(
        isComplete && other.isComplete,
        Stream.concat(unreachable.stream(), other.unreachable.stream()).distinct().toList(),
        Stream.concat(differences.stream(), other.differences.stream()).distinct().toList());
  }
}
