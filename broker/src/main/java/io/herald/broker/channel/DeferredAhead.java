package io.herald.broker.channel;

import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.PriorityQueue;

/**
 * Counts deferred messages that a channel has not read yet, so that /stats shows them as deferred
 * instead of depth until they are due. Unknown after a restart; they then count as depth until they
 * are read.
 */
final class DeferredAhead {
  private final int max; // others count as depth until they are read
  final Deque<Part> parts = new ArrayDeque<>(); // by offset
  private final PriorityQueue<Wake> wakes = new PriorityQueue<>();
  private int emptyParts; // those whose messages are all due
  private int count;
  private long lastOffset = -1;

  private static final class Part {
    final Deferrals deferrals;
    int count; // number of messages neither due nor read

    Part(Deferrals deferrals) {
      this.deferrals = deferrals;
    }
  }

  /** Time at which a message of the part is due. */
  private record Wake(long dueMillis, Part part) implements Comparable<Wake> {
    @Override
    public int compareTo(Wake other) {
      return Long.compare(dueMillis, other.dueMillis);
    }
  }

  DeferredAhead(int max) {
    this.max = max;
  }

  /** Adds the deferred messages of a new batch, without those for other channels. */
  void note(MessageBatch batch, ChannelName channel, long nowMillis) {
    if (batch.deferrals().size() > 0 && batch.metadata().isFor(channel)) {
      add(batch.deferrals(), nowMillis);
    }
  }

  /** Adds the deferred messages that the partition knows. Some may be present already. */
  void add(List<Deferrals> known, long nowMillis) {
    known.forEach(each -> add(each, nowMillis));
  }

  /** Adds messages after the last known one, and ignores the others. */
  void add(Deferrals deferrals, long nowMillis) {
    if (deferrals.offset(0) > lastOffset && deferrals.size() <= max - count) {
      lastOffset = deferrals.offset(deferrals.size() - 1);
      Part part = new Part(deferrals);
      parts.addLast(part);
      recount(part, nowMillis);
    }
  }

  /** Number of messages from {@code readOffset} on that are not due yet. Discards earlier ones. */
  int count(long readOffset, long nowMillis) {
    discard(readOffset, nowMillis);
    return parts.isEmpty() ? count : count - countBefore(parts.peekFirst(), readOffset, nowMillis);
  }

  /** Discards the messages that are due, and the parts that end before {@code readOffset}. */
  void discard(long readOffset, long nowMillis) {
    while (!wakes.isEmpty() && wakes.peek().dueMillis() <= nowMillis) {
      Part due = wakes.poll().part();
      if (due.count > 0) {
        recount(due, nowMillis);
      }
    }
    if (emptyParts > parts.size() / 2 + 16) { // or a lagging channel would collect them
      parts.removeIf(part -> part.count == 0);
      emptyParts = 0;
    }
    while (!parts.isEmpty() && parts.peekFirst().deferrals.offset(0) < readOffset) {
      Part first = parts.peekFirst();
      if (first.deferrals.offset(first.deferrals.size() - 1) >= readOffset) {
        return;
      }
      parts.removeFirst();
      emptyParts -= first.count == 0 ? 1 : 0;
      count -= first.count;
      first.count = 0;
    }
    if (wakes.size() > 2 * parts.size() + 16) {
      wakes.removeIf(wake -> wake.part().count == 0);
    }
  }

  /** The messages that {@link #count} counts. */
  Deferrals waiting(long readOffset, long nowMillis) {
    int size = count(readOffset, nowMillis);
    long[] offsets = new long[size];
    long[] dues = new long[size];
    int at = 0;
    for (Part part : parts) {
      Deferrals all = part.deferrals;
      for (int n = 0; part.count > 0 && n < all.size(); n++) {
        if (all.offset(n) >= readOffset && all.dueMillis(n) > nowMillis) {
          offsets[at] = all.offset(n);
          dues[at++] = all.dueMillis(n);
        }
      }
    }
    return new Deferrals(offsets, dues);
  }

  /**
   * Time at which the next message is due, in milliseconds since 1970; Long.MAX_VALUE if there is
   * none.
   */
  long nextDueMillis() {
    return wakes.isEmpty() ? Long.MAX_VALUE : wakes.peek().dueMillis();
  }

  private static int countBefore(Part part, long readOffset, long nowMillis) {
    int before = 0;
    for (int n = 0; part.deferrals.offset(n) < readOffset; n++) {
      before += part.deferrals.dueMillis(n) > nowMillis ? 1 : 0;
    }
    return before;
  }

  private void recount(Part part, long nowMillis) {
    int left = 0;
    long next = Long.MAX_VALUE;
    for (int n = 0; n < part.deferrals.size(); n++) {
      long due = part.deferrals.dueMillis(n);
      if (due > nowMillis) {
        left++;
        next = Math.min(next, due);
      }
    }
    count += left - part.count;
    part.count = left;
    if (left > 0) {
      wakes.add(new Wake(next, part));
    } else {
      emptyParts++;
    }
  }
}
