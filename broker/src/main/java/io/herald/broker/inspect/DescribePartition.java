package io.herald.broker.inspect;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.history.LogExtent;
import io.herald.broker.history.Retention;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.config.TopicSettings.WhenFull;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;

/**
 * Queries what a partition has stored and how far its channels lag; returns {@link
 * PartitionDescription}. Reads one batch for the oldest message, and one for each channel with
 * unfinished messages.
 */
public record DescribePartition() implements PartitionRequest, Retryable {

  /**
   * A partition and its topic.
   *
   * @param incarnation see {@code TopicState.incarnation}; 0 from an older node
   * @param isTrimmed whether retention or a size limit has removed any of its messages
   */
  public record PartitionDescription(
      boolean isPaused,
      TopicOrder order,
      AppliedSettings settings,
      PartitionContents contents,
      long incarnation,
      boolean isTrimmed)
      implements PartitionResult {}

  /**
   * How a topic orders its messages. Channels may be ordered even if the topic is not.
   *
   * @param keyPartitions number of partitions that receive messages with a key
   */
  public record TopicOrder(boolean isOrdered, int keyPartitions) {
    private static TopicOrder of(TopicSpec spec) {
      return new TopicOrder(spec.isOrdered(), spec.keyPartitions());
    }
  }

  /**
   * The effective settings: the topic's overrides, or else the node's defaults.
   *
   * @param retentionAgeMs how long finished messages are retained
   * @param retentionBytes size above which finished messages are deleted early; 0 = never
   * @param limitBytes size at which a partition is full; 0 = never
   * @param whenFull behavior of a full partition
   * @param ttlMs age at which messages expire; 0 = never
   */
  public record AppliedSettings(
      long retentionAgeMs, long retentionBytes, long limitBytes, String whenFull, long ttlMs) {
    private static AppliedSettings of(PartitionAccess partition) {
      Retention retention = partition.retention();
      Retention.Limit limit = retention.limit();
      return new AppliedSettings(
          retention.ageMillis(),
          retention.bytesMax(),
          limit.bytes(),
          (limit.dropsOldest() ? WhenFull.DROP_OLDEST : WhenFull.REJECT).toString(),
          partition.topic().settings().ttl().toMillis());
    }
  }

  /**
   * The contents of a partition.
   *
   * @param priority {@code normal}, or {@code low} for the overflow
   * @param firstOffset offset of the oldest retained message; the next offset if there is none
   * @param nextOffset offset that the next message will get
   * @param messages number of retained messages; after a restore, smaller than the offset range
   * @param bytes total size of their frames, uncompressed, as the size limits count it
   * @param diskBytes the space that they take on the disk of the partition's node
   * @param archivedBytes the space that they take in the archive
   * @param segments number of segments that contain them
   * @param held messages not yet passed to channels, because the topic is paused or has no channel
   * @param oldestMessageAt when the oldest message was published; empty if unknown
   * @param channels sorted by name
   */
  public record PartitionContents(
      String priority,
      long firstOffset,
      long nextOffset,
      long messages,
      long bytes,
      long diskBytes,
      long archivedBytes,
      int segments,
      long held,
      Optional<Instant> oldestMessageAt,
      List<ChannelLag> channels) {}

  /**
   * The lag of a channel.
   *
   * @param orderBy the effective {@code order-by} setting; empty if the channel is not ordered
   * @param depth messages ready for delivery, as in /stats
   * @param inFlight messages in flight to clients
   * @param deferred deferred messages that are not due yet
   * @param dropped unfinished messages dropped because the topic was full, since the channel was
   *     created
   * @param lagMessages number of unfinished messages in any state
   * @param lagBytes estimated size of these messages; see {@link LogExtent#bytesOf}
   * @param oldestUnfinishedAgeMs age of the oldest of these messages; empty if there is none or it
   *     cannot be read
   */
  public record ChannelLag(
      ChannelName channel,
      boolean isPaused,
      String orderBy,
      long depth,
      long inFlight,
      long deferred,
      long dropped,
      long lagMessages,
      long lagBytes,
      Optional<Age> oldestUnfinishedAgeMs) {

    /** Sums one channel's lag across all partitions. */
    public static ChannelLag sum(List<ChannelLag> parts) {
      return new ChannelLag(
          parts.get(0).channel,
          parts.stream().anyMatch(ChannelLag::isPaused),
          parts.stream().map(ChannelLag::orderBy).max(Comparator.naturalOrder()).orElseThrow(),
          sum(parts, ChannelLag::depth),
          sum(parts, ChannelLag::inFlight),
          sum(parts, ChannelLag::deferred),
          sum(parts, ChannelLag::dropped),
          sum(parts, ChannelLag::lagMessages),
          sum(parts, ChannelLag::lagBytes),
          parts.stream()
              .flatMap(part -> part.oldestUnfinishedAgeMs.stream())
              .min(Comparator.comparing(Age::since)));
    }

    private static long sum(List<ChannelLag> parts, ToLongFunction<ChannelLag> number) {
      return parts.stream().mapToLong(number).sum();
    }
  }

  /** An age; serialized to JSON as a number of milliseconds. */
  public record Age(Instant since) {}

  /** A snapshot of a channel's counters and positions, taken in the channel's actor. */
  private record Seen(
      ChannelName name,
      boolean isPaused,
      long depth,
      long inFlight,
      long deferred,
      long dropped,
      long ackFloor,
      long readOffset,
      long unfinished) {
    static Seen of(ChannelName name, ChannelAccess channel) {
      ChannelLedger ledger = channel.ledger();
      return new Seen(
          name,
          ledger.isPaused(),
          channel.depth(),
          ledger.inFlightCount(),
          channel.deferred(),
          ledger.droppedCount(),
          ledger.ackFloor(),
          ledger.readOffset(),
          ledger.parked().count()
              + ledger.waitingCount()
              + ledger.inFlightCount()
              + ledger.deferredCount());
    }
  }

  /**
   * A channel and the offsets from its ack floor on, without those that have no message for it.
   * Includes the messages that a paused topic holds, of which the channel itself does not know.
   */
  private record Backlog(Seen seen, OffsetRanges offsets) {
    static List<Backlog> of(PartitionAccess partition, List<Seen> channels) {
      Audiences audiences = partition.audiences();
      OffsetRanges notForAll = audiences.all().union(partition.restores().gaps());
      return channels.stream()
          .map(
              seen ->
                  new Backlog(
                      seen,
                      notForAll
                          .without(audiences.of(seen.name()))
                          .gapsWithin(seen.ackFloor(), partition.tail())))
          .toList();
    }

    /** The offset of the oldest unfinished message; -1 if there is none. */
    long oldest() {
      return offsets.isEmpty() ? -1 : offsets.start(0);
    }
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    partition.<Seen>visitAll(
        replyTo,
        (name, channel, seen) -> seen.complete(Seen.of(name, channel)),
        channels -> readTimes(partition, Backlog.of(partition, channels), replyTo));
  }

  private void readTimes(PartitionAccess partition, List<Backlog> channels, ReplyTarget replyTo) {
    long first = partition.firstOffset();
    long tail = partition.tail();
    Restores restores = partition.restores();
    // Count now, because more messages may be published during the read below.
    long held = partition.depth();
    long messages =
        partition.id().topic().isEphemeral()
            ? tail - first
            : partition.extent().messagesFrom(first);
    new MessageReader(partition, oldestOffsets(partition, channels), 0, Long.MAX_VALUE)
        .toleratingOutage()
        .read(
            replyTo,
            read -> {
              Map<Long, StoredMessage> oldest = byOffset(read);
              LogExtent extent = partition.extent();
              PartitionContents contents =
                  new PartitionContents(
                      partition.id().priority().toString(),
                      first,
                      tail,
                      messages,
                      extent.bytes(),
                      partition.diskBytes(),
                      extent.archivedBytes(),
                      extent.segments().size(),
                      held,
                      Optional.ofNullable(oldest.get(restores.advance(first, 0)))
                          .map(StoredMessage::storedAt),
                      channels.stream().map(each -> lag(each, partition, extent, oldest)).toList());
              replyTo.answer(describe(partition, contents));
            });
  }

  /** The offsets of the oldest retained message and of each channel's oldest unfinished one. */
  private static long[] oldestOffsets(PartitionAccess partition, List<Backlog> channels) {
    long first = partition.firstOffset();
    return LongStream.concat(LongStream.of(first), channels.stream().mapToLong(Backlog::oldest))
        .map(offset -> partition.restores().advance(offset, 0))
        .filter(offset -> offset >= first && offset < partition.tail())
        .sorted()
        .distinct()
        .toArray();
  }

  private static Map<Long, StoredMessage> byOffset(MessageReader.MessagesRead read) {
    Map<Long, StoredMessage> all = new HashMap<>();
    read.messages().forEach(each -> all.put(MessageId.offset(each.id()), each));
    return all;
  }

  private static PartitionDescription describe(
      PartitionAccess partition, PartitionContents contents) {
    return new PartitionDescription(
        partition.topic().paused(),
        TopicOrder.of(partition.topic().spec()),
        AppliedSettings.of(partition),
        contents,
        partition.id().incarnation(),
        isTrimmed(partition));
  }

  /** Segments are numbered from 1, and compacted ones have negative numbers. */
  private static boolean isTrimmed(PartitionAccess partition) {
    List<Segment> segments = partition.extent().segments();
    return !segments.isEmpty()
        && (segments.get(0).number() != 1
            || partition.history().firstOffset() > segments.get(0).baseOffset());
  }

  private static ChannelLag lag(
      Backlog backlog,
      PartitionAccess partition,
      LogExtent extent,
      Map<Long, StoredMessage> oldest) {
    Seen seen = backlog.seen();
    OffsetRanges read = backlog.offsets().within(0, seen.readOffset());
    OffsetRanges unread = backlog.offsets().without(read);
    double unfinishedShare = (double) seen.unfinished() / Math.max(1, read.offsetCount());
    return new ChannelLag(
        seen.name(),
        seen.isPaused(),
        partition.topic().orderBy(seen.name()).toString(),
        seen.depth(),
        seen.inFlight(),
        seen.deferred(),
        seen.dropped(),
        unread.offsetCount() - extent.lostWithin(unread) + seen.unfinished(),
        extent.bytesOf(unread) + Math.round(extent.bytesOf(read) * unfinishedShare),
        Optional.ofNullable(oldest.get(backlog.oldest())).map(it -> new Age(it.publishedAt())));
  }
}
