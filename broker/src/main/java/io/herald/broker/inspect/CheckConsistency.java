package io.herald.broker.inspect;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.broker.archive.ArchiveAudit;
import io.herald.broker.archive.ArchiveAudit.BadObject;
import io.herald.broker.history.MissingSegment;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.name.ChannelName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Verifies the message counts of all channels, and that no segment is missing; returns {@link
 * PartitionMessageCounts}.
 *
 * @param archiveMillis how long the check of the archive may take
 */
public record CheckConsistency(long archiveMillis) implements PartitionRequest, Retryable {

  /**
   * The message counts of a partition.
   *
   * @param firstOffset the first offset that can still be read
   * @param endOffset the offset that the next message gets
   * @param channels sorted by name
   * @param missing the messages of segments that are neither archived nor in the store
   */
  public record PartitionMessageCounts(
      long firstOffset,
      long endOffset,
      List<ChannelMessageCounts> channels,
      ArchiveCheck archive,
      @JsonInclude(NON_ABSENT) Optional<Discrepancy> missing)
      implements PartitionResult {}

  /**
   * The state of a partition's objects in the archive.
   *
   * @param objects the number of archived segments
   * @param read how many objects were downloaded and found intact; the next check resumes after
   *     them
   * @param differences the first missing or corrupt objects, at most {@value #BAD_OBJECTS_MAX}
   * @param error why the check is incomplete; empty if it is complete
   */
  public record ArchiveCheck(int objects, int read, List<Discrepancy> differences, String error) {
    static final int BAD_OBJECTS_MAX = 100;

    /** Converts an audit's result. {@code archiveId} is 0 if the archive's ID is unknown. */
    static ArchiveCheck of(ArchiveAudit audit, int archiveId) {
      List<Discrepancy> found = new ArrayList<>();
      for (BadObject bad : audit.bad().subList(0, Math.min(BAD_OBJECTS_MAX, audit.bad().size()))) {
        Segment segment = bad.segment();
        String what = bad.reason() + "; " + otherCopy(audit, archiveId, bad);
        found.add(
            new Discrepancy(
                what,
                segment.messageCount(),
                List.of(Discrepancy.range(segment.baseOffset(), segment.endOffset()))));
      }
      int more = audit.bad().size() - found.size() + audit.unchecked();
      if (more > 0 && !found.isEmpty()) {
        found.add(
            new Discrepancy(more + " more objects appear to be missing or corrupt", 0, List.of()));
      }
      boolean isLate = audit.error().isEmpty() && found.isEmpty() && more > 0;
      return new ArchiveCheck(
          audit.objects(),
          audit.read(),
          found,
          isLate ? more + " suspect objects were not read in time" : audit.error());
    }

    private static String otherCopy(ArchiveAudit audit, int archiveId, BadObject bad) {
      if (bad.isLocal()) {
        return "it will be uploaded again from the local copy";
      }
      boolean isKnown = archiveId != 0 && bad.segment().archived().archiveId() != 0;
      return isKnown && !audit.isFrom(archiveId, bad.segment())
          ? "it was uploaded to a different archive"
          : "there is no other copy";
    }
  }

  /**
   * Counts a channel's messages by state, from three independent sources: the stored cursor tracks
   * the finished messages, the ledger the unfinished ones, and the log the total.
   *
   * @param fromOffset the channel's first offset, or the target of its last seek
   * @param published number of messages at or after that offset
   * @param finished finished by clients, removed by emptying the channel, or skipped by sampling
   * @param dropped dropped unfinished because the topic was full
   * @param ready ready for delivery, including requeued and timed-out messages
   * @param inFlight in flight to clients
   * @param deferred deferred and not due yet
   * @param deadLettering being moved to the dead-letter topic
   * @param deadLettered moved to the dead-letter topic
   * @param expired expired before delivery
   * @param skipped skipped because they are for other channels
   * @param held not yet passed to the channel, because the topic is paused
   * @param cursor whether the stored cursor is up to date
   * @param differences discrepancies between the counts; normally empty
   */
  public record ChannelMessageCounts(
      ChannelName channel,
      long fromOffset,
      long published,
      long finished,
      long dropped,
      long ready,
      long inFlight,
      long deferred,
      long deadLettering,
      long deadLettered,
      long expired,
      long skipped,
      long held,
      Cursor cursor,
      List<Discrepancy> differences) {

    public enum Cursor {
      /** Up to date, so the messages stored as finished must match the ledger exactly. */
      CURRENT,
      /** Older than the latest changes, which the next flush will store. */
      BEHIND,
      /** Not stored, as for an ephemeral channel. */
      NONE
    }
  }

  /**
   * A discrepancy between two counts.
   *
   * @param what a human-readable description
   * @param messages number of messages affected; 0 if only the counts differ
   * @param offsets the affected offsets, as {@code FIRST..LAST}; at most {@value #RANGES_MAX}
   *     ranges
   */
  public record Discrepancy(String what, long messages, List<String> offsets) {
    static final int RANGES_MAX = 100;

    static Discrepancy of(String what, Restores restores, long first, long end) {
      return new Discrepancy(what, restores.count(first, end), List.of(range(first, end)));
    }

    static Discrepancy of(String what, OffsetRanges offsets) {
      return new Discrepancy(
          what, offsets.offsetCount(), ranges(offsets).limit(RANGES_MAX).toList());
    }

    static Stream<String> ranges(OffsetRanges offsets) {
      return IntStream.range(0, offsets.rangeCount())
          .mapToObj(n -> range(offsets.start(n), offsets.end(n)));
    }

    static String range(long first, long end) {
      return first + ".." + (end - 1);
    }
  }

  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    long storeMillis = Math.min(archiveMillis, Timeouts.STORE_AUDIT.toMillis());
    CompletionStage<Optional<Discrepancy>> onDisk =
        partition
            .findMissingSegments(Duration.ofMillis(storeMillis))
            .thenApply(CheckConsistency::describe);
    partition.when(
        partition.auditArchive(Duration.ofMillis(archiveMillis), true, replyTo.cancellation()),
        replyTo,
        audit -> {
          ArchiveCheck archive = ArchiveCheck.of(audit, partition.archive().id());
          partition.when(onDisk, replyTo, missing -> count(partition, replyTo, archive, missing));
        });
  }

  private static Optional<Discrepancy> describe(List<MissingSegment> missing) {
    if (missing.isEmpty()) {
      return Optional.empty();
    }
    OffsetRanges offsets =
        missing.stream()
            .map(
                each ->
                    each.damage()
                        .loss()
                        .offsets()
                        .without(each.segment().archived().loss().offsets()))
            .reduce(OffsetRanges.EMPTY, OffsetRanges::union);
    String what =
        missing.stream().anyMatch(MissingSegment::isEndUnknown)
            ? "the open segment is missing from the store, with an unknown number of messages"
            : "segments are missing from the store";
    return Optional.of(Discrepancy.of(what, offsets));
  }

  private static void count(
      PartitionAccess partition,
      ReplyTarget replyTo,
      ArchiveCheck archive,
      Optional<Discrepancy> missing) {
    long releasedBefore = partition.releasedTo();
    long firstBefore = partition.firstOffset();
    partition.visitAll(
        replyTo,
        ChannelAudit::begin,
        audits ->
            replyTo.answer(
                new PartitionMessageCounts(
                    partition.firstOffset(),
                    partition.tail(),
                    audits.stream()
                        .map(
                            audit ->
                                audit
                                    .closing()
                                    .close(
                                        partition.tail(),
                                        against(partition, releasedBefore, firstBefore, audit)))
                        .toList(),
                    archive,
                    missing)));
  }

  /**
   * Checks that the channel sees all messages of the log, and that the log has all messages that
   * the channel needs. Read {@code releasedBefore} and {@code first} before auditing the channel,
   * because the log keeps changing during the audit.
   */
  private static List<Discrepancy> against(
      PartitionAccess partition, long releasedBefore, long first, ChannelAudit audit) {
    List<Discrepancy> found = new ArrayList<>();
    long readableTo = audit.readableTo();
    Restores restores = partition.restores();
    if (readableTo < releasedBefore) {
      found.add(
          Discrepancy.of(
              "visible to channels, but missing from this one",
              restores,
              readableTo,
              releasedBefore));
    }
    if (readableTo > partition.releasedTo()) {
      found.add(
          Discrepancy.of(
              "known to the channel, but not in the partition",
              restores,
              partition.releasedTo(),
              readableTo));
    }
    if (audit.isStored() && restores.count(audit.oldestUnfinished(), first) > 0) {
      found.add(
          Discrepancy.of(
              "not finished, but not in the log", restores, audit.oldestUnfinished(), first));
    }
    return found;
  }
}
