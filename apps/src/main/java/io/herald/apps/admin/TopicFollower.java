package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.ResponseBodies.Found;
import io.herald.http.response.ResponseBodies.TopicDescription;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Reads new messages from all partitions of a topic on all nodes, without subscribing to a channel.
 * Uses {@code /message/search}, because nodes cannot relay the binary {@code /message/read}.
 */
final class TopicFollower {
  /** The most messages to buffer across all partitions, and also to fetch in one request. */
  private static final int BUFFERED_MAX = 1000;

  private final NodeOptions node;
  private final Subject topic;
  private final Map<PartitionName, Cursor> cursors = new LinkedHashMap<>();
  private long toSkip;

  private record PartitionName(String node, int index) {}

  /** A partition's read position; offsets from {@code next} to {@code end} are not yet fetched. */
  private static final class Cursor {
    private final Deque<MessageResponse> buffered = new ArrayDeque<>();
    private long next;
    private long end;

    Cursor(long next) {
      this.next = next;
    }
  }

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
    for (Row<PartitionContents> row : partitions(describe())) {
      long end = row.answer().nextOffset();
      PartitionName name = new PartitionName(row.node(), row.partition());
      Cursor cursor = cursors.computeIfAbsent(name, any -> new Cursor(end));
      cursor.end = end;
      available += Math.min(count, row.answer().messages());
    }
    toSkip = Math.max(0, available - count);
  }

  /** Starts at a position, in any form that a search accepts. */
  void startAt(String position) throws NodeException {
    RequestTarget target = topic.at("/message/search").with("from", position);
    for (Found found : node.ask(target.with("limit", 1).with("body", "none")).read(Found.class)) {
      for (var row : found.lookedAt()) {
        cursors.put(
            new PartitionName(row.node(), row.partition()), new Cursor(row.answer().fromOffset()));
      }
    }
  }

  private NodeResponses describe() throws NodeException {
    return node.ask(topic.at("/topic/describe"));
  }

  private static List<Row<PartitionContents>> partitions(NodeResponses described)
      throws NodeException {
    return described.read(TopicDescription.class).stream()
        .flatMap(each -> each.partitions().stream())
        .toList();
  }

  /**
   * Passes the messages that have been stored since the last call to a visitor, oldest first, until
   * the visitor returns false. After a failure, the next call continues without gaps or duplicates.
   *
   * @throws NodeException if a request fails, or if some nodes did not respond; the messages of the
   *     responding nodes are visited first
   */
  void poll(Predicate<MessageResponse> visitor) throws NodeException {
    NodeResponses described = describe();
    Map<PartitionName, Cursor> present = new LinkedHashMap<>();
    for (Row<PartitionContents> row : partitions(described)) {
      PartitionName name = new PartitionName(row.node(), row.partition());
      if (!cursors.containsKey(name)) {
        cursors.put(name, moved(name, described).orElse(new Cursor(row.answer().firstOffset())));
      }
      Cursor cursor = cursors.get(name);
      cursor.end = toSkip > 0 ? cursor.end : row.answer().nextOffset();
      present.put(name, cursor);
    }
    for (var next = oldest(present); next.isPresent(); next = oldest(present)) {
      if (toSkip > 0) {
        toSkip--;
      } else if (!visitor.test(next.get())) {
        return;
      }
    }
    toSkip = 0; // fewer messages may exist than expected, because of compaction
    described.requireAll();
  }

  /**
   * Removes and returns this partition's read position if it is recorded under another node's name.
   * That happens when this command fails over to another node, because with a shared store, the
   * contacted node reports all partitions as its own.
   */
  private Optional<Cursor> moved(PartitionName name, NodeResponses described) {
    return cursors.keySet().stream()
        .filter(known -> known.index() == name.index() && described.isComplete())
        .filter(known -> !described.byNode().containsKey(known.node()))
        .findFirst()
        .map(cursors::remove);
  }

  private Optional<MessageResponse> oldest(Map<PartitionName, Cursor> present)
      throws NodeException {
    List<Deque<MessageResponse>> waiting = new ArrayList<>();
    for (Map.Entry<PartitionName, Cursor> each : present.entrySet()) {
      Cursor cursor = each.getValue();
      if (cursor.buffered.isEmpty() && cursor.next < cursor.end) {
        read(each.getKey(), cursor, Math.max(10, BUFFERED_MAX / present.size()));
      }
      if (!cursor.buffered.isEmpty()) {
        waiting.add(cursor.buffered);
      }
    }
    return waiting.stream()
        .min(Comparator.comparingLong(messages -> messages.element().timestamp()))
        .map(Deque::remove);
  }

  private void read(PartitionName name, Cursor cursor, int limit) throws NodeException {
    RequestTarget target =
        topic
            .at("/message/search")
            .with("partition", name.index())
            .with("from", "offset:" + cursor.next)
            .with("limit", Math.min(limit, cursor.end - cursor.next))
            .with("body", "full");
    Found found = node.ask(target, name.node()).read(Found.class).get(0);
    cursor.buffered.addAll(found.messages());
    cursor.next = found.lookedAt().get(0).answer().nextOffset();
  }
}
