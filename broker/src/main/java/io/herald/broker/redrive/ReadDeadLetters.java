package io.herald.broker.redrive;

import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.inspect.MessageReader;
import io.herald.broker.inspect.MessageReader.MessagesRead;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.Arrays;
import java.util.List;

/**
 * Reads the next waiting dead letters of one partition; returns {@link DeadLettersRead}. Omits
 * those that are in flight or deferred.
 *
 * @param channel a channel of the dead-letter topic
 * @param from first offset to read
 * @param max maximum number of messages, at least 1
 */
public record ReadDeadLetters(int partition, ChannelName channel, long from, int max)
    implements PartitionRequest {
  private static final long BYTES_MAX = 256 * 1024;
  private static final int OFFSETS_MAX = 10_000; // maximum number checked per request

  /** Offsets of waiting messages, and the next offset to read. */
  private record Waiting(long[] offsets, long next, long end) {}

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
    long at = Math.max(from, access.ledger().ackFloor());
    long stop = Math.min(end, at + OFFSETS_MAX);
    long[] offsets = new long[max];
    int count = 0;
    for (; at < stop && count < max; at++) {
      Place place = view.at(at).place();
      if (place == Place.UNREAD || place == Place.WAITING) {
        offsets[count++] = at;
      }
    }
    return new Waiting(Arrays.copyOf(offsets, count), at, end);
  }

  private static void read(PartitionAccess access, Waiting waiting, ReplyTarget replyTo) {
    new MessageReader(access, waiting.offsets(), Integer.MAX_VALUE, BYTES_MAX)
        .read(
            replyTo,
            read ->
                replyTo.answer(
                    new DeadLettersRead(read.messages(), next(waiting, read), waiting.end())));
  }

  private static long next(Waiting waiting, MessagesRead read) {
    List<StoredMessage> messages = read.messages();
    return read.isTruncated()
        ? MessageId.offset(messages.get(messages.size() - 1).id()) + 1
        : waiting.next();
  }

  /**
   * Waiting dead letters.
   *
   * @param messages the messages, with their full bodies
   * @param next offset at which to continue
   * @param end the first offset that cannot be read yet
   */
  public record DeadLettersRead(List<StoredMessage> messages, long next, long end)
      implements PartitionResult {}
}
