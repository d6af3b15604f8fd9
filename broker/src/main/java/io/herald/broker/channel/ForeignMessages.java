package io.herald.broker.channel;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Counts unread messages for other channels, so that they are not part of this channel's depth.
 * This state is lost on restart; the messages then count as depth until they are read.
 */
final class ForeignMessages {
  private static final int RANGES_MAX = 4096;

  private final Deque<Range> ranges = new ArrayDeque<>(); // in ascending offset order
  private long count;

  private record Range(long from, long to) {}

  /** Adds a new batch. Returns the number of its messages that are for other channels. */
  int note(MessageBatch batch, ChannelName channel) {
    if (batch.metadata().isFor(channel)) {
      return 0;
    }
    add(batch.baseOffset(), batch.endOffset());
    return batch.count();
  }

  /** Adds the messages in {@code [from, to)}, which are at the end of the log. */
  void add(long from, long to) {
    Range last = ranges.peekLast();
    if (last != null && last.to == from) {
      ranges.pollLast();
      ranges.addLast(new Range(last.from, to));
    } else if (ranges.size() < RANGES_MAX) {
      ranges.addLast(new Range(from, to));
    } else {
      return;
    }
    count += to - from;
  }

  OffsetRanges known() {
    OffsetRanges.Builder all = new OffsetRanges.Builder(ranges.size());
    ranges.forEach(range -> all.append(range.from, range.to));
    return all.build();
  }

  /** Forgets the messages before {@code readOffset}, and returns the number that remain. */
  long countFrom(long readOffset) {
    while (!ranges.isEmpty() && ranges.peekFirst().from < readOffset) {
      Range first = ranges.pollFirst();
      count -= first.to - first.from;
      if (first.to > readOffset) {
        ranges.addFirst(new Range(readOffset, first.to));
        count += first.to - readOffset;
      }
    }
    return count;
  }
}
