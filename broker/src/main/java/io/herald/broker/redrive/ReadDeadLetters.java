package io.herald.broker.redrive;

import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.history.LogExtent;
import io.herald.broker.inspect.MessageReader;
import io.herald.broker.inspect.MessageReader.MessagesRead;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.persistence.cursor.CursorState.Seeks;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * Reads the next dead letters of a partition; returns {@link DeadLettersRead}.
 *
 * @param channel a channel of the dead-letter topic
 * @param from first offset to read
 * @param max maximum number of messages; 0 returns only the position and the total
 * @param includesTaken whether to include those that a consumer has in flight or has deferred
 */
public record ReadDeadLetters(
    int partition, ChannelName channel, long from, int max, boolean includesTaken)
    implements PartitionRequest, Retryable {
  private static final long BYTES_MAX = 768 * 1024;
  private static final int OFFSETS_MAX = 10_000; // maximum number checked per request

  /** The offsets of the dead letters to read, and the channel's state when they were selected. */
  private record Waiting(long[] offsets, long next, long end, long total, long room, Seeks seeks) {}

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    access.when(
        access.<Waiting>visit(channel, replyTo, (seen, done) -> done.complete(waiting(seen))),
        replyTo,
        waiting -> read(access, waiting, replyTo));
  }

  private Waiting waiting(ChannelAccess access) {
    LedgerView view = access.ledger().view();
    long end = access.readableTo();
    OffsetRanges gaps = access.restores().gaps().union(access.ledger().lost());
    LongUnaryOperator next =
        offset -> {
          long found = view.nextUnfinished(offset);
          while (gaps.contains(found)) {
            found = view.nextUnfinished(gaps.end(gaps.rangeAt(found)));
          }
          return found;
        };
    long at = next.applyAsLong(from);
    long[] offsets = new long[max];
    int count = 0;
    for (int checked = 0; at < end && count < max && checked < OFFSETS_MAX; checked++) {
      if (isWanted(view.at(at).place())) {
        offsets[count++] = at;
      }
      at = next.applyAsLong(at + 1);
    }
    long total = access.depth() + access.ledger().inFlightCount() + access.deferred();
    return new Waiting(
        Arrays.copyOf(offsets, count),
        Math.min(at, Math.max(from, end)),
        end,
        total,
        view.roomForCancelled(),
        access.seeks());
  }

  private boolean isWanted(Place place) {
    return switch (place) {
      case UNREAD, WAITING, WAITING_FOR_KEY, BLOCKED -> true;
      case FETCHING, IN_FLIGHT, DEFERRED -> includesTaken;
      case DEAD_LETTERING, FINISHED, DEAD_LETTERED, EXPIRED -> false;
    };
  }

  private static void read(PartitionAccess access, Waiting waiting, ReplyTarget replyTo) {
    new MessageReader(access, waiting.offsets(), Integer.MAX_VALUE, BYTES_MAX)
        .toleratingOutage()
        .read(replyTo, read -> replyTo.answer(page(access, waiting, withoutLargeLast(read))));
  }

  /** A very large dead letter gets a page by itself, so that the page fits between nodes. */
  private static MessagesRead withoutLargeLast(MessagesRead read) {
    int last = read.messages().size() - 1;
    return last < 1 || read.messages().get(last).shownBytes() <= BYTES_MAX
        ? read
        : new MessagesRead(
            read.messages().subList(0, last),
            read.lost(),
            read.unreadable(),
            true,
            read.missingTo());
  }

  private static DeadLettersRead page(PartitionAccess access, Waiting waiting, MessagesRead read) {
    return new DeadLettersRead(
        read.messages(),
        withoutGaps(access, read.lost()),
        read.unreadable(),
        next(access, waiting, read),
        waiting.end(),
        waiting.total(),
        waiting.room(),
        waiting.seeks());
  }

  /** A rewound channel counts the gaps of compacted segments as unread until it reaches them. */
  private static List<Long> withoutGaps(PartitionAccess access, List<Long> missing) {
    LogExtent extent = missing.isEmpty() ? LogExtent.NONE : access.extent();
    return missing.stream().filter(offset -> !extent.isInGap(offset)).toList();
  }

  private static long next(PartitionAccess access, Waiting waiting, MessagesRead read) {
    List<StoredMessage> messages = read.messages();
    if (read.isTruncated()) {
      return MessageId.offset(messages.get(messages.size() - 1).id()) + 1;
    }
    long skippedTo = Math.max(read.missingTo(), unreadableTo(access, read.unreadable()));
    return Math.max(waiting.next(), Math.min(skippedTo, waiting.end()));
  }

  /** The end of the archived segment that could not be read, so that it can be skipped; or 0. */
  private static long unreadableTo(PartitionAccess access, List<Long> unreadable) {
    if (unreadable.isEmpty()) {
      return 0;
    }
    long last = unreadable.get(unreadable.size() - 1);
    return access.extent().segments().stream()
        .filter(each -> each.isEvicted() && each.baseOffset() <= last && last < each.endOffset())
        .mapToLong(Segment::endOffset)
        .findAny()
        .orElse(0);
  }

  /**
   * One page of dead letters from a partition.
   *
   * @param messages the messages, with their full bodies
   * @param lost offsets of the messages that are missing from the log
   * @param unreadable offsets of the messages that could not be read from the archive
   * @param next offset at which to continue
   * @param end the first offset that cannot be read yet
   * @param total number of unfinished messages in the partition
   * @param room how many more dead letters can be finished ahead of the channel's read position
   * @param seeks the seek history of the channel that contains the dead letters
   */
  public record DeadLettersRead(
      List<StoredMessage> messages,
      List<Long> lost,
      List<Long> unreadable,
      long next,
      long end,
      long total,
      long room,
      Seeks seeks)
      implements PartitionResult {}
}
