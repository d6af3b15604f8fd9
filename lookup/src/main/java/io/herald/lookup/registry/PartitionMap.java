package io.herald.lookup.registry;

import io.herald.cluster.node.NodeMessage;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.protocol.command.ClientCommand;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.ToIntFunction;

/**
 * A lookup response for Youzan's clients. They hash a key to a partition number, and send that
 * number to the node that is listed for it.
 *
 * <p>With a shared store, a partition's node is its leader, or else any node that responds.
 * Independent nodes each have a partition with that number. Publishers get only one of them, chosen
 * by rendezvous hashing, so that all lookups agree and a failed node moves only its own keys.
 * Consumers get all, the others under {@linkplain ClientCommand#PARTITION_NUMBERS higher numbers}.
 *
 * @param topic its producers are the nodes below and, for consumers, those whose partitions are
 *     unknown, such as nsqds. Clients consume those without a partition number
 * @param nodes by partition number
 * @param keyPartitions the number of partitions that publishers hash keys over
 * @param isReliable false if publishers must not use it, because their keys might move
 */
public record PartitionMap(
    TopicResponse topic,
    NavigableMap<Integer, ProducerInfo> nodes,
    int keyPartitions,
    boolean isOrdered,
    boolean isReliable) {

  /**
   * A topic's partitions, as one node sees them.
   *
   * @param local the indexes of those that the node is known to lead in a shared store
   */
  public record Partitions(int count, int keyPartitions, boolean isOrdered, List<Integer> local)
      implements NodeMessage {
    /** The node does not have the topic. */
    public static final Partitions NONE = new Partitions(0, 0, false, List.of());
  }

  /** Omits all other partitions. */
  public PartitionMap only(int partition) {
    NavigableMap<Integer, ProducerInfo> one = nodes.subMap(partition, true, partition, true);
    TopicResponse listed = new TopicResponse(topic.channels(), List.copyOf(one.values()));
    return new PartitionMap(listed, one, keyPartitions, isOrdered, isReliable);
  }

  /**
   * What is known about a topic.
   *
   * @param asked the listed producers that are Herald nodes
   * @param answers the replies of those that responded
   */
  record Listing(
      String name,
      TopicResponse topic,
      Set<ProducerInfo> asked,
      Map<ProducerInfo, Partitions> answers) {

    PartitionMap toPublish(boolean isShared) {
      boolean isReliable = answers.size() == asked.size() || (isShared && !answers.isEmpty());
      if (max(Partitions::count) > 0 || topic.producers().isEmpty()) {
        return map(numbered(isShared, 1), List.of(), isReliable);
      }
      Map<ProducerInfo, Partitions> assumed = new HashMap<>(); // every topic has partition 0
      topic.producers().forEach(each -> assumed.put(each, new Partitions(1, 1, false, List.of())));
      Listing minimal = new Listing(name, topic, asked, assumed);
      return minimal.map(minimal.numbered(isShared, 1), List.of(), isReliable);
    }

    PartitionMap toConsume(boolean isShared) {
      NavigableMap<Integer, ProducerInfo> nodes = numbered(isShared, isShared ? 1 : answers.size());
      List<ProducerInfo> unknown = new ArrayList<>(topic.producers());
      if (isShared && !nodes.isEmpty()) {
        unknown.removeAll(asked); // they would deliver the same partitions
      }
      return map(nodes, unknown, true);
    }

    private NavigableMap<Integer, ProducerInfo> numbered(boolean isShared, int nodesMax) {
      NavigableMap<Integer, ProducerInfo> nodes = new TreeMap<>();
      int count = max(Partitions::count);
      for (int partition = 0; partition < count; partition++) {
        List<ProducerInfo> ranked = ranked(partition, isShared);
        for (int rank = 0; rank < Math.min(nodesMax, ranked.size()); rank++) {
          nodes.put(partition + rank * ClientCommand.PARTITION_NUMBERS, ranked.get(rank));
        }
      }
      return nodes;
    }

    /** The nodes that have a partition, the preferred one first. */
    private List<ProducerInfo> ranked(int partition, boolean isShared) {
      Comparator<ProducerInfo> leaderFirst =
          Comparator.comparing(node -> isShared && !answers.get(node).local().contains(partition));
      return answers.keySet().stream()
          .filter(node -> partition < answers.get(node).count())
          .sorted(leaderFirst.thenComparingLong(node -> weight(partition, node)))
          .toList();
    }

    private long weight(int partition, ProducerInfo node) {
      long seed = ((long) node.clientAddress().hashCode() << 32) + name.hashCode() + partition;
      return new SplittableRandom(seed).nextLong();
    }

    private int max(ToIntFunction<Partitions> number) {
      return answers.values().stream().mapToInt(number).max().orElse(0);
    }

    private PartitionMap map(
        NavigableMap<Integer, ProducerInfo> nodes, List<ProducerInfo> others, boolean isReliable) {
      List<ProducerInfo> producers =
          topic.producers().stream()
              .filter(each -> nodes.containsValue(each) || others.contains(each))
              .toList();
      return new PartitionMap(
          new TopicResponse(topic.channels(), producers),
          nodes,
          max(Partitions::keyPartitions),
          answers.values().stream().anyMatch(Partitions::isOrdered),
          isReliable);
    }
  }
}
