package io.herald.broker.inspect;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.broker.Broker;
import io.herald.broker.archive.ArchiveAudit;
import io.herald.broker.archive.ArchiveAudit.BadObject;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.history.MissingSegment;
import io.herald.broker.inspect.CheckConsistency.Discrepancy;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ReplyTarget;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.ManifestEvent.MessagesLost;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Declares messages lost and skips them, if their only copy is missing from the store, or is a
 * missing or corrupt object in the archive; returns {@link LostMessages}. The intact parts of a
 * segment are kept. The loss is committed by a single write to the manifest, which each channel
 * applies immediately or when it next starts, so a crash leaves nothing half done.
 *
 * @param isArchiveLost whether objects count as lost even if they were uploaded to another archive
 */
public record SkipLost(DiscardPolicy policy, boolean isArchiveLost) implements PartitionRequest {
  private static final Logger LOG = LoggerFactory.getLogger(SkipLost.class);

  /** The most segments that one request declares lost; limits the size of the manifest write. */
  private static final int OBJECTS_MAX = 1000;

  /** The most corrupt objects per request. Each must be downloaded before the request times out. */
  private static final int CORRUPT_OBJECTS_MAX = 8;

  /**
   * The lost messages of one partition.
   *
   * @param objects the number of affected segments, on the disk or in the archive
   * @param messages the number of messages that cannot be read from them, finished or not
   * @param discarded the number of these messages that are unfinished, summed over the channels; if
   *     there is no channel, the number that are waiting for one
   * @param offsets as {@code FIRST..LAST}; a compacted segment has gaps in its range
   * @param remaining the number of further objects that appear to be lost, and need another request
   * @param isIncomplete whether the open segment is missing, and may have had further messages
   */
  public record LostMessages(
      int objects,
      long messages,
      long discarded,
      List<String> offsets,
      List<ChannelLoss> channels,
      int remaining,
      boolean isIncomplete)
      implements PartitionResult {}

  /** The lost messages that a channel has not finished. */
  public record ChannelLoss(ChannelName channel, long discarded) {}

  /**
   * Does a dry run on all partitions, and skips their lost messages only if the dry run succeeds.
   */
  public static CompletionStage<PartitionResults> run(
      Broker broker, TopicName topic, DiscardPolicy policy, boolean isArchiveLost) {
    return broker
        .ask(topic, new SkipLost(DiscardPolicy.DRY_RUN, isArchiveLost))
        .thenCompose(
            preview -> {
              Collection<LostMessages> found = preview.as(LostMessages.class).values();
              long discarded = found.stream().mapToLong(LostMessages::discarded).sum();
              boolean isIncomplete = found.stream().anyMatch(LostMessages::isIncomplete);
              if (discarded > 0 || isIncomplete) {
                String more = isIncomplete ? ", and an unknown number of later ones" : "";
                policy.check(
                    Optional.of(
                        DiscardPolicy.describe(discarded) + more + "; this cannot be undone"));
              }
              return policy == DiscardPolicy.DRY_RUN
                      || found.stream().allMatch(each -> each.objects() == 0)
                  ? CompletableFuture.completedStage(preview)
                  : broker.ask(topic, new SkipLost(policy, isArchiveLost));
            });
  }

  @Override
  public List<TopicEvent> events(TopicState topic) {
    return isChange() ? FENCE : List.of();
  }

  @Override
  public boolean isChange() {
    return policy != DiscardPolicy.DRY_RUN;
  }

  /**
   * Audits the store and the archive. Only a dry run also reads objects that appear to be intact.
   * The real request, which follows it, rereads only the suspect objects.
   */
  @Override
  public void handle(PartitionAccess partition, ReplyTarget replyTo) {
    CompletionStage<List<MissingSegment>> onDisk =
        partition.findMissingSegments(Timeouts.STORE_AUDIT);
    partition.when(
        partition.auditArchive(Timeouts.ARCHIVE_AUDIT, !isChange(), replyTo.cancellation()),
        replyTo,
        audit ->
            partition.when(onDisk, replyTo, local -> audited(partition, replyTo, audit, local)));
  }

  private void audited(
      PartitionAccess partition,
      ReplyTarget replyTo,
      ArchiveAudit audit,
      List<MissingSegment> local) {
    List<BadObject> lost = audit.bad().stream().filter(each -> !each.isLocal()).toList();
    if (!audit.error().isEmpty()) {
      replyTo.reject(
          Reason.NOT_AVAILABLE,
          "cannot determine which messages are lost while the archive is failing: "
              + audit.error());
    } else if (!lost.isEmpty()) {
      NodeArchive archive = partition.archive();
      partition.when(
          archive.unlessHanging(archive.currentId()),
          replyTo,
          id -> {
            if (isRightArchive(partition, replyTo, audit, lost, id)) {
              findDamage(partition, replyTo, lost, local, audit.unchecked());
            }
          });
    } else if (!local.isEmpty()) {
      findDamage(partition, replyTo, lost, local, audit.unchecked());
    } else {
      replyTo.answer(new LostMessages(0, 0, 0, List.of(), List.of(), audit.unchecked(), false));
    }
  }

  /**
   * Checks that the lost objects were uploaded to this archive, and that all replicas use it. If
   * not, rejects the request and returns false.
   */
  private boolean isRightArchive(
      PartitionAccess partition,
      ReplyTarget replyTo,
      ArchiveAudit audit,
      List<BadObject> lost,
      int archiveId) {
    NodeArchive archive = partition.archive();
    if (!isArchiveLost
        && lost.stream().anyMatch(each -> !audit.isFrom(archiveId, each.segment()))) {
      replyTo.reject(
          Reason.DIFFERENT_ARCHIVE,
          ("%s is not the archive that partition %d uploaded its missing segments to."
                  + " Restore the previous --archive setting, or copy the objects to this archive."
                  + " If the old one is permanently lost, add archive_lost=true (--archive-lost)")
              .formatted(archive.location(), partition.id().index()));
    } else if (!archive.isSharedByReplicas(partition.id())) {
      replyTo.reject(
          Reason.NOT_AVAILABLE,
          "another replica may have the objects, because not all replicas have confirmed"
              + " that they use this archive; see herald status");
    }
    return !replyTo.isAnswered();
  }

  private void findDamage(
      PartitionAccess partition,
      ReplyTarget replyTo,
      List<BadObject> lost,
      List<MissingSegment> local,
      int unchecked) {
    NodeArchive archive = partition.archive();
    List<CompletableFuture<Lost>> damage = new ArrayList<>();
    int corrupt = 0;
    for (BadObject each : lost.subList(0, Math.min(lost.size(), OBJECTS_MAX))) {
      Segment segment = each.segment();
      if (each.isMissing()) {
        damage.add(
            CompletableFuture.completedFuture(
                new Lost(segment, new Damage(Loss.of(segment), 0), false)));
      } else if (corrupt++ < CORRUPT_OBJECTS_MAX) {
        damage.add(
            archive
                .findDamage(partition.id(), segment)
                .thenApply(found -> new Lost(segment, found, false))
                .toCompletableFuture());
      }
    }
    for (MissingSegment each :
        local.subList(0, Math.min(local.size(), OBJECTS_MAX - damage.size()))) {
      damage.add(
          CompletableFuture.completedFuture(
              new Lost(each.segment(), each.damage(), each.isEndUnknown())));
    }
    int remaining = unchecked + lost.size() + local.size() - damage.size();
    partition.when(
        archive.unlessHanging(CompletableFuture.allOf(damage.toArray(CompletableFuture[]::new))),
        replyTo,
        all ->
            count(
                partition,
                replyTo,
                damage.stream().map(CompletableFuture::join).filter(Lost::isNew).toList(),
                remaining));
  }

  private record Lost(Segment segment, Damage damage, boolean isEndUnknown) {
    Loss before() {
      return segment.archived().loss();
    }

    boolean isNew() {
      return !damage.loss().events().without(before().events()).isEmpty();
    }

    OffsetRanges offsets() {
      return damage.loss().offsets().without(before().offsets());
    }

    long messages() {
      return Math.min(offsets().offsetCount(), segment.messageCount() - damage.intactMessages());
    }

    MessagesLost event() {
      return new MessagesLost(
          segment.number(), segment.baseOffset(), segment.archived().attempt(), damage.loss());
    }
  }

  private void count(
      PartitionAccess partition, ReplyTarget replyTo, List<Lost> lost, int remaining) {
    OffsetRanges offsets =
        lost.stream().map(Lost::offsets).reduce(OffsetRanges.EMPTY, OffsetRanges::union);
    partition.<ChannelLoss>visitAll(
        replyTo,
        (name, channel, seen) -> seen.complete(new ChannelLoss(name, unfinished(channel, offsets))),
        channels -> {
          long discarded =
              channels.isEmpty()
                  ? offsets.within(partition.releasedTo(), partition.tail()).offsetCount()
                  : channels.stream().mapToLong(ChannelLoss::discarded).sum();
          List<String> ranges = Discrepancy.ranges(offsets).toList();
          boolean isIncomplete = lost.stream().anyMatch(Lost::isEndUnknown);
          long messages = lost.stream().mapToLong(Lost::messages).sum();
          apply(
              partition,
              replyTo,
              lost,
              new LostMessages(
                  lost.size(), messages, discarded, ranges, channels, remaining, isIncomplete));
        });
  }

  private static long unfinished(ChannelAccess channel, OffsetRanges offsets) {
    ChannelLedger ledger = channel.ledger();
    OffsetRanges unread = ledger.unreadWithin(offsets, Long.MAX_VALUE).without(channel.foreign());
    return ledger.unfinishedWithin(offsets) + unread.offsetCount();
  }

  private void apply(
      PartitionAccess partition, ReplyTarget replyTo, List<Lost> lost, LostMessages result) {
    if (!isChange() || lost.isEmpty()) {
      replyTo.answer(result);
    } else if (policy == DiscardPolicy.REJECT
        && (result.discarded() > 0 || result.isIncomplete())) {
      // The dry run found no unfinished messages to discard, so these were lost after it.
      replyTo.reject(Reason.NOT_AVAILABLE, "more messages were lost in the meantime; try again");
    } else {
      partition.declareLost(
          lost.stream().map(Lost::event).toList(),
          stored -> declared(partition, replyTo, stored, result));
    }
  }

  private static void declared(
      PartitionAccess partition,
      ReplyTarget replyTo,
      StatusReply<Done> stored,
      LostMessages result) {
    if (stored.isError()) {
      replyTo.settle(stored);
      return;
    }
    LOG.warn(
        "partition {}: skipped {} lost messages at an operator's request;"
            + " {} were unfinished, summed over all channels",
        partition.id(),
        result.messages(),
        result.discarded());
    // Send each channel a no-op and wait, so that its statistics show the loss before the reply.
    partition.<Boolean>visitAll(
        replyTo, (name, channel, seen) -> seen.complete(true), all -> replyTo.answer(result));
  }
}
