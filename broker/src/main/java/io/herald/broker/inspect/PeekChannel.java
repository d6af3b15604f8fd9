package io.herald.broker.inspect;

import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.ChannelView.Listed;
import io.herald.broker.inspect.ChannelView.Peeked;
import io.herald.broker.inspect.MessageReader.MessagesRead;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Lists the first messages of a channel in a given state without consuming them; returns {@link
 * ChannelPeek}.
 *
 * @param partition the partition index, or {@link PartitionRequest#ALL}
 * @param limit maximum number of messages per partition, 0 to {@value #LIMIT_MAX}
 * @param bodyBytesMax number of bytes to return of each body
 * @param skip maps a partition index to the number of messages to skip there, at most {@value
 *     #SKIP_MAX}. Partitions without an entry skip none
 */
public record PeekChannel(
    int partition,
    ChannelName channel,
    PeekState state,
    int limit,
    int bodyBytesMax,
    Map<Integer, Integer> skip)
    implements MessageQuery, Retryable {

  /**
   * Messages of a channel on one partition. In-flight messages are sorted by offset, deferred
   * messages by due time, and ready messages in delivery order.
   *
   * @param entries up to the requested limit
   * @param lost the IDs of matching messages that are missing from the log
   * @param unreadable the IDs of matching messages that the archive cannot return now, or whose
   *     segment is missing
   * @param isTruncated whether entries may be missing although the limit was not reached. A message
   *     is omitted if it is too large, is deferred and not tracked in memory, or turns out to be
   *     deferred, canceled or for another channel
   * @param seen number of messages that this request skipped or read
   * @param hasMore whether more messages follow
   * @param total number of messages in this state
   */
  public record ChannelPeek(
      List<Entry> entries,
      List<Long> lost,
      List<Long> unreadable,
      boolean isTruncated,
      int seen,
      boolean hasMore,
      long total)
      implements MessageQuery.Messages {

    @Override
    public boolean mayHaveMore() {
      return hasMore;
    }

    @Override
    public long shownBytes() {
      return entries.stream().mapToLong(entry -> entry.message().heapBytes()).sum();
    }

    /**
     * A message and its state.
     *
     * @param before number of messages before it in the same state, on this partition
     */
    public record Entry(StoredMessage message, ChannelTrace trace, int before) {}
  }

  public static final int LIMIT_MAX = 1000;

  /** Maximum number of messages to skip, because skipping blocks the partition's other work. */
  public static final int SKIP_MAX = 100_000;

  /** Once a partition's response has this many body bytes, no more messages are added. */
  static final long BYTES_MAX = 256 * 1024;

  public static PeekChannel all(
      ChannelName channel,
      PeekState state,
      int limit,
      int bodyBytesMax,
      Map<Integer, Integer> skip) {
    return new PeekChannel(ALL, channel, state, limit, bodyBytesMax, skip);
  }

  @Override
  public PeekChannel narrowed(int index, int messagesMax) {
    return new PeekChannel(index, channel, state, messagesMax, bodyBytesMax, skip);
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    int passed = skip.getOrDefault(access.id().index(), 0);
    access.when(
        access.<Listed>visit(
            channel,
            replyTo,
            (inChannel, seen) ->
                inChannel.whenCounted(
                    () ->
                        seen.complete(
                            new ChannelView(channel, inChannel).peek(state, passed, limit + 1)))),
        replyTo,
        listed -> read(access, passed, listed, replyTo));
  }

  /** Reads the listed messages. The list has one extra entry if more messages follow. */
  private void read(PartitionAccess access, int passed, Listed listed, ReplyTarget replyTo) {
    List<Peeked> found = listed.messages();
    List<Peeked> peeked = found.subList(0, Math.min(limit, found.size()));
    var reader =
        new MessageReader(
                access,
                peeked.stream().mapToLong(Peeked::offset).toArray(),
                bodyBytesMax,
                BYTES_MAX)
            .toleratingOutage();
    int index = access.id().index();
    reader.read(replyTo, read -> replyTo.answer(answer(index, passed, listed, reader, read)));
  }

  private ChannelPeek answer(
      int index, int passed, Listed listed, MessageReader reader, MessagesRead read) {
    List<Peeked> peeked = listed.messages();
    Map<Long, Integer> places = new HashMap<>();
    peeked.forEach(each -> places.put(each.offset(), places.size()));
    List<ChannelPeek.Entry> entries = new ArrayList<>();
    long now = NodeClock.millis();
    for (StoredMessage message : read.messages()) {
      int place = places.get(MessageId.offset(message.id()));
      ChannelTrace trace = peeked.get(place).trace().completedBy(message, now);
      boolean isLater = state == PeekState.READY && trace.state() == State.DEFERRED;
      boolean isCanceled = !trace.checkedAgainst(listed.markers(), message).equals(trace);
      if (message.isFor(channel) && !isLater && !isCanceled) {
        trace = trace.withheldIfOld(reader.bornMillis(message.id()), listed.withheldTo());
        entries.add(new ChannelPeek.Entry(message, trace, passed + place));
      }
    }
    List<Long> lost = read.lost().stream().map(offset -> MessageId.of(index, offset)).toList();
    boolean hasMore = read.isTruncated() || peeked.size() > limit;
    return new ChannelPeek(
        entries,
        lost,
        read.unreadable().stream().map(offset -> MessageId.of(index, offset)).toList(),
        read.isTruncated()
            || listed.isPartial()
            || (hasMore && (limit == 0 || entries.size() < read.messages().size())),
        passed + read.messages().size() + read.lost().size() + read.unreadable().size(),
        hasMore,
        listed.total());
  }
}
