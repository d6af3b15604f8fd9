package io.herald.broker.inspect;

import io.herald.broker.request.Asker;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAnswer;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Repeatable;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;

/** Verifies the message counts of all channels; answered with {@link PartitionBooks}. */
public record CheckBooks() implements PartitionRequest, Repeatable {

  /**
   * The message counts of a partition.
   *
   * @param firstOffset the first offset that can still be read
   * @param endOffset the offset that the next message gets
   * @param channels by name
   */
  public record PartitionBooks(long firstOffset, long endOffset, List<ChannelBooks> channels)
      implements PartitionAnswer {}

  /**
   * Counts a channel's messages by state, from three independent accounts: the stored cursor knows
   * the finished messages, the ledger the unfinished ones, and the log how many there are.
   *
   * @param fromOffset first offset of the channel, or the one it was last moved to
   * @param published number of messages from there on
   * @param finished by clients, removed by emptying the channel, or skipped by sampling
   * @param dropped unfinished because the topic was full
   * @param ready for delivery, including requeued and timed-out messages
   * @param inFlight to clients
   * @param deferred and not due yet
   * @param burying being moved to the dead-letter topic
   * @param deadLettered moved to the dead-letter topic
   * @param expired before delivery
   * @param skipped because they are for other channels
   * @param held at the topic, which is paused
   * @param cursor whether the stored cursor is up to date
   * @param differences between the counts; normally empty
   */
  public record ChannelBooks(
      ChannelName channel,
      long fromOffset,
      long published,
      long finished,
      long dropped,
      long ready,
      long inFlight,
      long deferred,
      long burying,
      long deadLettered,
      long expired,
      long skipped,
      long held,
      Cursor cursor,
      List<BookDifference> differences) {

    /** How current the stored cursor is. */
    public enum Cursor {
      /** Up to date: exactly the finished messages must be stored as finished. */
      CURRENT,
      /** Older than the latest changes, which the next flush will store. */
      BEHIND,
      /** Not stored, as for an ephemeral channel. */
      NONE
    }
  }

  /**
   * A difference between two counts.
   *
   * @param what differs, for people
   * @param messages number of messages affected; 0 if only the counts differ
   * @param offsets of these messages, as {@code FIRST..LAST}; at most {@value #RANGES_MAX} ranges
   */
  public record BookDifference(String what, long messages, List<String> offsets) {
    static final int RANGES_MAX = 100;

    /** Creates a difference in consecutive messages; {@code end} is exclusive. */
    static BookDifference of(String what, long first, long end) {
      return new BookDifference(what, end - first, List.of(range(first, end)));
    }

    static String range(long first, long end) {
      return first + ".." + (end - 1);
    }
  }

  @Override
  public void handle(PartitionAccess partition, Asker asker) {
    long releasedBefore = partition.releasedTo();
    long firstBefore = partition.firstOffset();
    partition.visitAll(
        asker,
        ChannelAudit::begin,
        audits ->
            asker.answer(
                new PartitionBooks(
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
                        .toList())));
  }

  /**
   * Compares the channel's counts with the partition's log. The log was read first, so it may have
   * grown since or lost finished messages.
   */
  private static List<BookDifference> against(
      PartitionAccess partition, long releasedBefore, long first, ChannelAudit audit) {
    List<BookDifference> found = new ArrayList<>();
    long readableTo = audit.readableTo();
    if (readableTo < releasedBefore) {
      found.add(
          BookDifference.of(
              "visible to channels, but missing from this one", readableTo, releasedBefore));
    }
    if (readableTo > partition.releasedTo()) {
      found.add(
          BookDifference.of(
              "known to the channel, but not in the partition",
              partition.releasedTo(),
              readableTo));
    }
    if (audit.isStored() && partition.restores().count(audit.oldestUnfinished(), first) > 0) {
      found.add(
          BookDifference.of("not finished, but not in the log", audit.oldestUnfinished(), first));
    }
    return found;
  }
}
