package io.herald.apps.admin;

import io.herald.apps.admin.PartitionReader.Source;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.client.TopicReader.Stored;
import io.herald.http.operation.MessageOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.ResponseBodies.Found;
import io.herald.http.response.ResponseBodies.TopicDescription;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.function.Predicate;

/**
 * Reads new messages from all partitions of a topic on all nodes, without subscribing to a channel.
 */
final class TopicFollower {
  private final NodeOptions node;
  private final Subject topic;
  private final Map<PartitionName, PartitionReader> readers = new LinkedHashMap<>();
  private long toSkip;

  private record PartitionName(String node, int index) {}

  TopicFollower(NodeOptions node, Subject topic) {
    this.node = node;
    this.topic = topic;
  }

  /**
   * Starts at the topic's last {@code count} messages. They may all be in a single partition, so
   * this starts {@code count} messages before the end of every partition, and polling then discards
   * the oldest until {@code count} remain.
   */
  void startAtLast(long count) throws NodeException {
    if (count > 0) {
      startAt("last:" + count); // resolved by the node, because offsets can have gaps
    }
    long available = 0;
    for (Row<PartitionContents> row : partitions(describe().read(TopicDescription.class))) {
      long end = row.answer().nextOffset();
      PartitionName name = new PartitionName(row.node(), row.partition());
      readers.computeIfAbsent(name, any -> readerAt(end)).readTo(end);
      available += Math.min(count, row.answer().messages());
    }
    toSkip = Math.max(0, available - count);
  }

  /** Starts at a position, in any form that a search accepts. */
  void startAt(String position) throws NodeException {
    RequestTarget target = topic.at(MessageOperations.SEARCH).with("from", position);
    for (Found found : node.call(target.with("limit", 1).with("body", "none")).read(Found.class)) {
      for (var row : found.lookedAt()) {
        readers.put(
            new PartitionName(row.node(), row.partition()), readerAt(row.answer().fromOffset()));
      }
    }
  }

  private NodeResponses describe() throws NodeException {
    return node.call(topic.at(TopicOperations.DESCRIBE));
  }

  private static List<Row<PartitionContents>> partitions(List<TopicDescription> descriptions) {
    return descriptions.stream().flatMap(each -> each.partitions().stream()).toList();
  }

  /**
   * Passes the messages that have been stored since the last call to a visitor, oldest first, until
   * the visitor returns false. After a failure, the next call continues without gaps or duplicates.
   *
   * @throws NodeException if a request fails, or if some nodes did not respond; the messages of the
   *     responding nodes are visited first
   */
  void poll(Predicate<Stored> visitor) throws NodeException {
    NodeResponses described = describe();
    Queue<PartitionReader> waiting =
        new PriorityQueue<>(Comparator.comparingLong(PartitionReader::nextNanos));
    for (PartitionReader reader : present(described)) {
      if (reader.hasNext()) {
        waiting.add(reader);
      }
    }
    while (!waiting.isEmpty()) {
      PartitionReader oldest = waiting.remove();
      Stored message = oldest.next();
      if (toSkip > 0) {
        toSkip--;
      } else if (!visitor.test(message)) {
        return;
      }
      if (oldest.hasNext()) {
        waiting.add(oldest);
      }
    }
    toSkip = 0; // fewer messages may exist than expected, because of compaction
    described.requireAll();
  }

  /** The readers of the described partitions, set to read up to their ends. */
  private List<PartitionReader> present(NodeResponses described) throws NodeException {
    List<TopicDescription> descriptions = described.read(TopicDescription.class);
    List<Row<PartitionContents>> rows = partitions(descriptions);
    boolean isDirect =
        node.isThisNode() || (descriptions.size() == 1 && !descriptions.get(0).isOrderPerNode());
    List<PartitionReader> present = new ArrayList<>();
    for (Row<PartitionContents> row : rows) {
      PartitionName name = new PartitionName(row.node(), row.partition());
      if (!readers.containsKey(name)) {
        readers.put(name, moved(name, described).orElse(readerAt(row.answer().firstOffset())));
      }
      PartitionReader reader = readers.get(name);
      reader.readFrom(new Source(name.node(), name.index(), isDirect, rows.size()));
      if (toSkip == 0) {
        reader.readTo(row.answer().nextOffset());
      }
      present.add(reader);
    }
    return present;
  }

  private PartitionReader readerAt(long offset) {
    return new PartitionReader(node, topic, offset);
  }

  /**
   * Removes and returns this partition's reader if it is recorded under another node's name. That
   * happens when this command fails over to another node, because with a shared store, the
   * contacted node reports all partitions as its own.
   */
  private Optional<PartitionReader> moved(PartitionName name, NodeResponses described) {
    return readers.keySet().stream()
        .filter(known -> known.index() == name.index() && described.isComplete())
        .filter(known -> !described.byNode().containsKey(known.node()))
        .findFirst()
        .map(readers::remove);
  }
}
