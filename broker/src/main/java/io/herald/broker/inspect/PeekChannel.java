package io.herald.broker.inspect;

import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.ChannelView.Listed;
import io.herald.broker.inspect.ChannelView.Peeked;
import io.herald.broker.inspect.MessageReader.MessagesRead;
import io.herald.broker.request.Asker;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Repeatable;
import io.herald.config.NodeClock;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Shows the first messages of a channel in a given state without consuming them; answered with
 * {@link ChannelPeek}.
 *
 * @param partition which one, {@link PartitionRequest#ALL} = every one
 * @param limit maximum number of messages per partition, 0 to {@value #LIMIT_MAX}
 * @param bodyBytesMax number of bytes to return of each body
 * @param skip number of messages to skip, 0 to {@value #SKIP_MAX} for each partition, by its index;
 *     0 for those behind the end of the list
 */
public record PeekChannel(
    int partition,
    ChannelName channel,
    PeekState state,
    int limit,
    int bodyBytesMax,
    List<Integer> skip)
    implements MessageQuery, Repeatable {

  /**
   * Messages of a channel on one partition, in the order of their state: in flight by offset,
   * deferred by due time, ready as they would be delivered.
   *
   * @param entries up to the requested limit
   * @param lost the ids of messages that belong here, but are missing from the log
   * @param isTruncated whether there may be more below the limit: some were omitted because of
   *     their size or because they wait in the log, or turned out to be deferred or for another
   *     channel
   * @param seen number of messages up to the last one that was read, including skipped ones
   * @param hasMore whether there are others behind it
   * @param total number of messages in this state
   */
  public record ChannelPeek(
      List<Entry> entries,
      List<Long> lost,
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

  public enum PeekState {
    READY,
    INFLIGHT,
    DEFERRED,
    /** In flight, and then those that are ready. */
    UNFINISHED
  }

  public static final int LIMIT_MAX = 1000;

  /** Limit of messages to skip, because the partition's other work waits meanwhile. */
  public static final int SKIP_MAX = 100_000;

  /**
   * Maximum size of the bodies from one partition, except the last; the same as for one delivery to
   * another node.
   */
  static final long BYTES_MAX = 256 * 1024;

  /** Peeks into all partitions. */
  public static PeekChannel all(
      ChannelName channel, PeekState state, int limit, int bodyBytesMax, List<Integer> skip) {
    return new PeekChannel(ALL, channel, state, limit, bodyBytesMax, skip);
  }

  @Override
  public PeekChannel narrowed(int index, int messagesMax) {
    return new PeekChannel(index, channel, state, messagesMax, bodyBytesMax, skip);
  }

  @Override
  public void handle(PartitionAccess access, Asker asker) {
    int index = access.id().index();
    int passed = index < skip.size() ? skip.get(index) : 0;
    access.when(
        access.<Listed>visit(
            channel,
            asker,
            (inChannel, seen) ->
                seen.complete(new ChannelView(channel, inChannel).peek(state, passed, limit + 1))),
        asker,
        listed -> read(access, passed, listed, asker));
  }

  /** Reads the messages. One more than requested shows that there are others. */
  private void read(PartitionAccess access, int passed, Listed listed, Asker asker) {
    List<Peeked> found = listed.messages();
    List<Peeked> peeked = found.subList(0, Math.min(limit, found.size()));
    new MessageReader(
            access, peeked.stream().mapToLong(Peeked::offset).toArray(), bodyBytesMax, BYTES_MAX)
        .read(asker, read -> asker.answer(answer(access.id().index(), passed, listed, read)));
  }

  private ChannelPeek answer(int index, int passed, Listed listed, MessagesRead read) {
    List<Peeked> peeked = listed.messages();
    Map<Long, Integer> places = new HashMap<>();
    peeked.forEach(each -> places.put(each.offset(), places.size()));
    List<ChannelPeek.Entry> entries = new ArrayList<>();
    long now = NodeClock.millis();
    for (StoredMessage message : read.messages()) {
      int place = places.get(MessageId.offset(message.id()));
      ChannelTrace trace = peeked.get(place).trace().publishedFor(message.dueMillis(), now);
      boolean isLater = state == PeekState.READY && trace.state() == State.DEFERRED;
      if (message.isFor(channel) && !isLater) {
        entries.add(new ChannelPeek.Entry(message, trace, passed + place));
      }
    }
    List<Long> lost = read.lost().stream().map(offset -> MessageId.of(index, offset)).toList();
    boolean hasMore = read.isTruncated() || peeked.size() > limit;
    return new ChannelPeek(
        entries,
        lost,
        read.isTruncated()
            || listed.isPartial()
            || (hasMore && (limit == 0 || entries.size() < read.messages().size())),
        passed + read.messages().size() + read.lost().size(),
        hasMore,
        listed.total());
  }
}
