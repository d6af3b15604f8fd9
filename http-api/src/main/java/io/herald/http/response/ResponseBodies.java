package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribePartition.AppliedSettings;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.inspect.SearchMessages.SearchedRange;
import io.herald.broker.redrive.Redrive.RedriveOutcome;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.MessageResponse.InChannel;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Response bodies of Herald's own endpoints. {@link HeraldJson} writes these records on the server
 * and reads them in the CLI.
 */
public final class ResponseBodies {
  private ResponseBodies() {}

  /** The results from all partitions of a topic. */
  public record OfTopic<A>(TopicName topic, List<Row<A>> partitions) {}

  /**
   * {@code GET /topic/describe}: the topic, its channels summed over all partitions, and its
   * partitions.
   */
  public record TopicDescription(
      TopicName topic,
      boolean isPaused,
      AppliedSettings settings,
      long messages,
      long bytes,
      long held,
      List<ChannelLag> channels,
      List<Row<PartitionContents>> partitions) {

    /** Aggregates the partitions. */
    public static TopicDescription of(
        TopicName topic,
        boolean isPaused,
        AppliedSettings settings,
        List<Row<PartitionContents>> partitions) {
      SortedMap<ChannelName, List<ChannelLag>> channels =
          partitions.stream()
              .flatMap(partition -> partition.answer().channels().stream())
              .collect(
                  Collectors.groupingBy(ChannelLag::channel, TreeMap::new, Collectors.toList()));
      return new TopicDescription(
          topic,
          isPaused,
          settings,
          sum(partitions, each -> each.messages()),
          sum(partitions, PartitionContents::bytes),
          sum(partitions, PartitionContents::held),
          channels.values().stream().map(ChannelLag::sum).toList(),
          partitions);
    }

    /** Merges in the part of the topic that is on another node. */
    public TopicDescription plus(TopicDescription other) {
      return of(topic, isPaused || other.isPaused, settings, join(partitions, other.partitions));
    }
  }

  private static <A> long sum(List<Row<A>> rows, ToLongFunction<A> number) {
    return rows.stream().mapToLong(row -> number.applyAsLong(row.answer())).sum();
  }

  private static <T> List<T> join(List<T> first, List<T> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }

  /** {@code GET /verify}. */
  public record ConsistencyReport(
      boolean isConsistent, List<OfTopic<PartitionMessageCounts>> topics) {
    /** Merges in the result from another node. */
    public ConsistencyReport plus(ConsistencyReport other) {
      return new ConsistencyReport(isConsistent && other.isConsistent, join(topics, other.topics));
    }
  }

  /** {@code GET /message/trace}. */
  public record Trace(
      TopicName topic, @JsonUnwrapped MessageResponse message, List<ChannelPlace> channels) {}

  /**
   * {@code GET /channel/peek}.
   *
   * @param total the number of messages in this state; for dead letters, this includes other
   *     channels that share the dead-letter topic
   * @param lost the IDs of messages in this state that cannot be found in the log; absent if none
   * @param next the {@code skip} value for the next page
   * @param more whether more messages follow
   */
  public record Peek(
      ChannelName channel,
      long total,
      List<InChannel> messages,
      @JsonInclude(NON_EMPTY) List<String> lost,
      boolean isTruncated,
      String next,
      boolean more) {
    /** Treats a missing list as empty, because the JSON omits empty lists. */
    public Peek {
      lost = lost == null ? List.of() : lost;
    }
  }

  /** {@code GET /message/search}: the messages found and the ranges searched. */
  public record Found(
      TopicName topic,
      boolean isComplete,
      List<MessageResponse> messages,
      List<Row<SearchedRange>> lookedAt) {
    /** Merges in the hits from another node, oldest first. */
    public Found plus(Found other) {
      return new Found(
          topic,
          isComplete && other.isComplete,
          join(messages, other.messages).stream()
              .sorted(Comparator.comparingLong(MessageResponse::timestamp))
              .toList(),
          join(lookedAt, other.lookedAt));
    }
  }

  /** {@code POST /channel/seek}: the totals and the result for each partition. */
  public record Moved(
      TopicName topic,
      ChannelName channel,
      boolean isDryRun,
      long replayed,
      long skipped,
      long dropped,
      List<Row<SeekResult>> partitions) {
    /** Adds the result of another node. */
    public Moved plus(Moved other) {
      return new Moved(
          topic,
          channel,
          isDryRun,
          replayed + other.replayed,
          skipped + other.skipped,
          dropped + other.dropped,
          join(partitions, other.partitions));
    }
  }

  /** {@code POST /channel/create} with a start position in the retained messages. */
  public record ChannelCreated(
      TopicName topic, ChannelName channel, List<Row<Position>> partitions) {
    /** Adds the start positions on another node. */
    public ChannelCreated plus(ChannelCreated other) {
      return new ChannelCreated(topic, channel, join(partitions, other.partitions));
    }
  }

  /**
   * {@code POST /channel/cancel}.
   *
   * @param id the first message that was canceled
   * @param done the number of canceled messages
   * @param notDeferred IDs of the messages that were not deferred
   */
  public record Cancelled(
      TopicName topic,
      ChannelName channel,
      String id,
      boolean isCancelled,
      int done,
      List<String> notDeferred) {}

  /** {@code POST /channel/redrive}. */
  public record Redriven(
      TopicName topic, ChannelName channel, @JsonUnwrapped RedriveOutcome outcome) {}

  /** {@code GET /topic/config} and {@code /channel/config}. */
  public record Config(
      TopicName topic,
      @JsonInclude(NON_ABSENT) Optional<ChannelName> channel,
      List<ConfigValue> settings) {}

  /**
   * A setting.
   *
   * @param value the setting's value; empty if it is not set
   */
  public record ConfigValue(String name, Optional<String> value, String description) {}

  /**
   * {@code POST /topic/apply}.
   *
   * @param changes descriptions of the changes; empty if the topic already matched
   */
  public record Declared(TopicName topic, List<String> changes) {
    /** Adds the changes that another node made. */
    public Declared plus(Declared other) {
      return new Declared(
          topic, Stream.concat(changes.stream(), other.changes.stream()).distinct().toList());
    }
  }

  /**
   * The response to {@code POST /cluster/remove}.
   *
   * @param remainingReplicas the number of replicas that remain on the node
   */
  public record RemovalProgress(int remainingReplicas) {}
}
