package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribePartition.AppliedSettings;
import io.herald.broker.inspect.DescribePartition.ChannelLag;
import io.herald.broker.inspect.DescribePartition.PartitionContents;
import io.herald.broker.inspect.DescribePartition.TopicOrder;
import io.herald.broker.inspect.ListKeys.BusyKey;
import io.herald.broker.inspect.ListKeys.KeysListed;
import io.herald.broker.inspect.MessageQuery;
import io.herald.broker.inspect.SearchMessages.SearchedRange;
import io.herald.broker.inspect.SkipLost.LostMessages;
import io.herald.broker.redrive.Redrive.RedriveOutcome;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.config.EffectiveValue;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.MessageResponse.InChannel;
import io.herald.http.response.MessageResponse.Place;
import io.herald.protocol.deadletter.ReasonShape;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.ArrayList;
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
   *
   * @param isOrderPerNode whether other nodes may store their own part of the topic, so that order
   *     applies only among the messages that are published to one node
   */
  public record TopicDescription(
      TopicName topic,
      boolean isPaused,
      @JsonUnwrapped TopicOrder order,
      boolean isOrderPerNode,
      AppliedSettings settings,
      long messages,
      long bytes,
      long diskBytes,
      long archivedBytes,
      long held,
      List<ChannelLag> channels,
      List<Row<PartitionContents>> partitions) {

    /** Aggregates the partitions. */
    public static TopicDescription of(
        TopicName topic,
        boolean isPaused,
        TopicOrder order,
        boolean isOrderPerNode,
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
          order,
          isOrderPerNode,
          settings,
          sum(partitions, each -> each.messages()),
          sum(partitions, PartitionContents::bytes),
          sum(partitions, PartitionContents::diskBytes),
          sum(partitions, PartitionContents::archivedBytes),
          sum(partitions, PartitionContents::held),
          channels.values().stream().map(ChannelLag::sum).toList(),
          partitions);
    }

    /** Merges in the part of the topic that is on another node. */
    public TopicDescription plus(TopicDescription other) {
      return of(
          topic,
          isPaused || other.isPaused,
          order.isOrdered() ? order : other.order,
          true,
          settings,
          join(partitions, other.partitions));
    }
  }

  private static <A> long sum(List<Row<A>> rows, ToLongFunction<A> number) {
    return rows.stream().mapToLong(row -> number.applyAsLong(row.answer())).sum();
  }

  private static <T> List<T> join(List<T> first, List<T> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }

  private static <T> List<T> union(List<T> first, List<T> second) {
    return join(first, second).stream().distinct().toList();
  }

  /** {@code GET /verify}. */
  public record ConsistencyReport(
      boolean isConsistent, List<OfTopic<PartitionMessageCounts>> topics) {
    /** Merges in the result from another node. */
    public ConsistencyReport plus(ConsistencyReport other) {
      return new ConsistencyReport(isConsistent && other.isConsistent, join(topics, other.topics));
    }
  }

  /**
   * {@code GET /message/trace}.
   *
   * @param deadLetter present if the message itself is a dead letter
   */
  public record Trace(
      TopicName topic,
      @JsonUnwrapped MessageResponse message,
      @JsonInclude(NON_NULL) MessageResponse.TracedDeadLetter deadLetter,
      List<ChannelPlace> channels) {}

  /**
   * {@code GET /channel/peek}.
   *
   * @param total the number of messages in this state; for dead letters, this ignores the filters
   *     and includes other channels that share the dead-letter topic
   * @param lost the IDs of messages in this state that cannot be found in the log
   * @param next the {@code skip} value for the next page
   * @param more whether more messages follow
   */
  public record Peek(
      ChannelName channel,
      long total,
      List<InChannel> messages,
      List<String> lost,
      @JsonInclude(NON_EMPTY) List<String> unreadable,
      boolean isTruncated,
      String next,
      boolean more) {
    /** The JSON omits {@code unreadable} if it is empty. */
    public Peek {
      unreadable = unreadable == null ? List.of() : unreadable;
    }
  }

  /**
   * {@code GET /message/search}: the messages found and the ranges searched.
   *
   * @param nextTo in an incomplete newest-first search, the {@code to} value for the next page; all
   *     later hits are listed
   */
  public record Found(
      TopicName topic,
      boolean isComplete,
      List<MessageResponse> messages,
      List<Row<SearchedRange>> lookedAt,
      @JsonInclude(NON_ABSENT) @JsonSerialize(contentUsing = HeraldJson.RangeEnd.class)
          Optional<Instant> nextTo) {

    /** The result of searching nothing. */
    public static Found none(TopicName topic) {
      return new Found(topic, true, List.of(), List.of(), Optional.empty());
    }

    /**
     * Merges in the hits from another partition or node, newest first. It omits those from a time
     * that either has not reached, and those beyond the limits. Hits with the same time stay on one
     * page.
     */
    public Found plusNewest(Found other, int limit) {
      Optional<Instant> next =
          Stream.concat(nextTo.stream(), other.nextTo.stream()).max(Comparator.naturalOrder());
      List<MessageResponse> all = new ArrayList<>(join(messages, other.messages));
      next.ifPresent(time -> all.removeIf(hit -> !hit.storedAt().isAfter(time)));
      all.sort(Comparator.comparing(MessageResponse::storedAt).reversed());
      List<MessageResponse> page = new ArrayList<>();
      long size = 0;
      for (MessageResponse hit : all) {
        boolean isFull = page.size() >= limit || size >= MessageQuery.TOTAL_BYTES;
        if (isFull && hit.storedAt().isBefore(page.get(page.size() - 1).storedAt())) {
          next = Optional.of(hit.storedAt());
          break;
        }
        page.add(hit);
        size += hit.shownLength();
      }
      return new Found(topic, next.isEmpty(), page, join(lookedAt, other.lookedAt), next);
    }

    /** Merges in the hits from another node, oldest first. */
    public Found plus(Found other) {
      return new Found(
          topic,
          isComplete && other.isComplete,
          join(messages, other.messages).stream()
              .sorted(Comparator.comparing(MessageResponse::storedAt))
              .toList(),
          join(lookedAt, other.lookedAt),
          Optional.empty());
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
      List<Row<SeekResult>> partitions,
      @JsonInclude(NON_EMPTY) List<String> warnings,
      @JsonInclude(NON_ABSENT) Optional<String> undo) {
    /** Treats a missing list as empty, because the JSON omits empty lists. */
    public Moved {
      warnings = warnings == null ? List.of() : warnings;
    }

    /** Adds the result of another node. */
    public Moved plus(Moved other) {
      return new Moved(
          topic,
          channel,
          isDryRun,
          replayed + other.replayed,
          skipped + other.skipped,
          dropped + other.dropped,
          join(partitions, other.partitions),
          union(warnings, other.warnings),
          undo.filter(any -> undo.equals(other.undo)));
    }
  }

  /** {@code POST /topic/skip-lost}: the totals and the result for each partition. */
  public record LostSkipped(
      TopicName topic,
      boolean isDryRun,
      long messages,
      long discarded,
      long remaining,
      List<Row<LostMessages>> partitions) {
    /** Adds up the results. */
    public static LostSkipped of(TopicName topic, boolean isDryRun, List<Row<LostMessages>> rows) {
      List<LostMessages> all = rows.stream().map(Row::answer).toList();
      return new LostSkipped(
          topic,
          isDryRun,
          all.stream().mapToLong(LostMessages::messages).sum(),
          all.stream().mapToLong(LostMessages::discarded).sum(),
          all.stream().mapToLong(LostMessages::remaining).sum(),
          rows);
    }

    /** Adds the result of another node. */
    public LostSkipped plus(LostSkipped other) {
      return of(topic, isDryRun, join(partitions, other.partitions));
    }
  }

  /** {@code POST /channel/create} with a start position in the retained messages. */
  public record ChannelCreated(
      TopicName topic,
      ChannelName channel,
      List<Row<Position>> partitions,
      @JsonInclude(NON_EMPTY) List<String> warnings,
      @JsonInclude(NON_ABSENT) Optional<String> undo) {
    /** Treats a missing list as empty, because the JSON omits empty lists. */
    public ChannelCreated {
      warnings = warnings == null ? List.of() : warnings;
    }

    /** Adds the start positions on another node. */
    public ChannelCreated plus(ChannelCreated other) {
      return new ChannelCreated(
          topic,
          channel,
          join(partitions, other.partitions),
          union(warnings, other.warnings),
          undo.filter(any -> undo.equals(other.undo)));
    }
  }

  /** {@code GET /topic/undo}: whether, for how long and how a discard could be undone. */
  public record UndoDescription(String undo, @JsonInclude(NON_ABSENT) Optional<String> from) {}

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

  /**
   * {@code GET /channel/keys}: the totals of all partitions, and the busiest keys.
   *
   * @param orderBy the effective {@code order-by} setting; empty if the channel is not ordered
   * @param processable the messages that are in flight or wait only for a consumer
   * @param keys first the keys that cause the limit, then blocked keys, then the longest queues
   */
  public record ChannelKeys(
      TopicName topic,
      ChannelName channel,
      String orderBy,
      long activeKeys,
      long waitingForKey,
      long blockedKeys,
      long processable,
      boolean isLimitReached,
      List<ActiveKey> keys) {
    public static ChannelKeys of(TopicName topic, ChannelName channel, KeysListed partition) {
      return new ChannelKeys(
          topic,
          channel,
          partition.orderBy(),
          partition.totals().activeKeys(),
          partition.totals().waitingForKey(),
          partition.totals().blockedKeys(),
          partition.processable(),
          partition.totals().isLimitReached(),
          partition.keys().stream().map(ActiveKey::of).toList());
    }

    /** Adds another partition or node, and retains the {@code limit} busiest keys. */
    public ChannelKeys plus(ChannelKeys other, int limit) {
      return new ChannelKeys(
          topic,
          channel,
          orderBy.isEmpty() ? other.orderBy : orderBy,
          activeKeys + other.activeKeys,
          waitingForKey + other.waitingForKey,
          blockedKeys + other.blockedKeys,
          processable + other.processable,
          isLimitReached || other.isLimitReached,
          join(keys, other.keys).stream().sorted(ActiveKey.BUSIEST_FIRST).limit(limit).toList());
    }
  }

  /**
   * A key and the message that its other messages wait for; see {@link BusyKey}.
   *
   * @param node the node that stores it; null unless several nodes were queried
   */
  public record ActiveKey(
      @JsonInclude(NON_NULL) String node,
      @JsonSerialize(using = HeraldJson.Payload.class) String key,
      int partition,
      long waiting,
      boolean isAtLimit,
      String id,
      @JsonUnwrapped Place place,
      @JsonSerialize(using = HeraldJson.Payload.class) String reason) {
    private static final Comparator<ActiveKey> BUSIEST_FIRST =
        Comparator.comparing(ActiveKey::isAtLimit)
            .thenComparing(key -> key.place.state() == State.BLOCKED)
            .thenComparingLong(ActiveKey::waiting)
            .reversed();

    private static ActiveKey of(BusyKey key) {
      return new ActiveKey(
          null,
          key.key(),
          MessageId.partition(key.id()),
          key.waiting(),
          key.isAtLimit(),
          MessageId.toString(key.id()),
          Place.of(key.trace()),
          key.reason());
    }
  }

  /**
   * {@code POST /channel/unblock}.
   *
   * @param action {@code retry} or {@code skip}
   * @param unblocked the number of keys
   */
  public record Unblocked(TopicName topic, ChannelName channel, String action, long unblocked) {
    /** Adds the result of another node. */
    public Unblocked plus(Unblocked other) {
      return new Unblocked(topic, channel, action, unblocked + other.unblocked);
    }
  }

  /**
   * {@code GET /channel/dead/reasons}.
   *
   * @param total the number of this channel's dead letters that were counted
   * @param reasons the counts by reason, largest first
   * @param other the number of dead letters whose reason is not listed, because there are too many
   *     distinct reasons
   * @param isComplete whether all dead letters were read; otherwise the counts are lower bounds
   */
  public record DeadLetterReasons(
      TopicName topic,
      ChannelName channel,
      TopicName deadLetterTopic,
      long total,
      List<ReasonCount> reasons,
      long other,
      boolean isComplete) {
    /** Sorts the reasons. */
    public DeadLetterReasons {
      reasons =
          reasons.stream()
              .sorted(
                  Comparator.comparingLong(ReasonCount::count)
                      .reversed()
                      .thenComparing(ReasonCount::reason))
              .toList();
    }

    /** Adds the counts of another node. */
    public DeadLetterReasons plus(DeadLetterReasons more) {
      SortedMap<String, ReasonCount> sums = new TreeMap<>();
      join(reasons, more.reasons)
          .forEach(it -> sums.merge(ReasonShape.of(it.reason()), it, ReasonCount::plus));
      return new DeadLetterReasons(
          topic,
          channel,
          deadLetterTopic,
          total + more.total,
          List.copyOf(sums.values()),
          other + more.other,
          isComplete && more.isComplete);
    }
  }

  /**
   * The number of dead letters whose reasons have one {@link ReasonShape}.
   *
   * @param reason their reason if all have the same one, and otherwise the shape
   * @param lastAt when the most recent one was dead-lettered
   */
  public record ReasonCount(String reason, long count, Instant lastAt) {
    /** Adds another count of the same shape. */
    public ReasonCount plus(ReasonCount more) {
      return new ReasonCount(
          reason.equals(more.reason) ? reason : ReasonShape.of(reason),
          count + more.count,
          lastAt.isAfter(more.lastAt) ? lastAt : more.lastAt);
    }
  }

  /** {@code POST /channel/redrive}. */
  public record Redriven(
      TopicName topic, ChannelName channel, @JsonUnwrapped RedriveOutcome outcome) {}

  /**
   * {@code /topic/config} and {@code /channel/config}.
   *
   * @param warnings after a change to a channel's ordering, its limits; absent if there are none
   */
  public record Config(
      TopicName topic,
      @JsonInclude(NON_ABSENT) Optional<ChannelName> channel,
      List<ConfigValue> settings,
      @JsonInclude(NON_EMPTY) List<String> warnings,
      @JsonInclude(NON_ABSENT) Optional<String> discards) {
    /** Treats a missing list as empty, because the JSON omits empty lists. */
    public Config {
      warnings = warnings == null ? List.of() : warnings;
    }

    /** Adds the warnings of another node. */
    public Config plus(Config other) {
      return new Config(
          topic, channel, settings, union(warnings, other.warnings), discards.or(other::discards));
    }

    /** The response to a dry run of a change that would discard this. */
    public Config with(Optional<String> discarded) {
      return new Config(topic, channel, settings, warnings, discarded);
    }
  }

  /**
   * A setting.
   *
   * @param value the setting's value; empty if it is not set
   * @param effective the value that applies, for display
   * @param source where the effective value comes from
   */
  public record ConfigValue(
      String name,
      Optional<String> value,
      String effective,
      EffectiveValue.Source source,
      String description) {}

  /**
   * {@code POST /topic/apply}.
   *
   * @param changes descriptions of the changes; empty if the topic already matched
   * @param warnings the limits of the declared ordering; absent if there are none
   */
  public record Declared(
      TopicName topic,
      List<String> changes,
      @JsonInclude(NON_EMPTY) List<String> warnings,
      @JsonInclude(NON_ABSENT) Optional<String> discards) {
    /** Treats a missing list as empty, because the JSON omits empty lists. */
    public Declared {
      warnings = warnings == null ? List.of() : warnings;
    }

    /** Adds the changes that another node made. */
    public Declared plus(Declared other) {
      return new Declared(
          topic,
          union(changes, other.changes),
          union(warnings, other.warnings),
          discards.or(other::discards));
    }
  }

  /**
   * The response to {@code POST /cluster/remove}.
   *
   * @param remainingReplicas the number of replicas that remain on the node
   * @param reachable whether the node is still running
   * @param warnings why the removal cannot proceed; empty if it can
   * @param disk identifies the removal; only with the replicated store
   */
  @JsonInclude(JsonInclude.Include.NON_ABSENT)
  public record RemovalProgress(
      int remainingReplicas, boolean reachable, List<String> warnings, Optional<String> disk) {}
}
