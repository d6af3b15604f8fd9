package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.function.IntPredicate;

/**
 * All messages that were read but not finished, and how many are in each state.
 *
 * <p>Recent messages are in a ring buffer that is indexed by offset, so a FIN needs only arithmetic
 * and an array access. The buffer doubles up to {@value #RING_MAX} entries if it is densely filled.
 * After that, the unfinished messages of the oldest quarter become {@link Stragglers}. A message
 * that is never finished thus occupies one entry, regardless of how many follow.
 *
 * <pre>
 *    stragglers           ring
 *   --#------#-#---|-###-####--#####|
 *               ringBase           end
 * </pre>
 *
 * <p>A <em>slot</em> locates a message's entry. At or above zero it is a ring index; below zero it
 * is the complement of a straggler's index. {@link #append} invalidates all slots.
 */
final class UnfinishedMessages {
  static final int NONE = Integer.MIN_VALUE;
  static final int RING_MIN = 8;
  static final int RING_MAX = 1 << 18;

  /** Arrays of up to this many entries are not worth shrinking. */
  static final int SMALL = 128;

  private final Stragglers stragglers = new Stragglers();
  private final int[] counts = new int[MessageSlots.STATES];
  private MessageSlots ring = new MessageSlots(RING_MIN);
  private int mask = RING_MIN - 1;
  private long ringBase;
  private long end;
  private int unfinishedInRing;

  /** Starts with no unfinished messages; {@code start} is the next offset to read. */
  UnfinishedMessages(long start) {
    ringBase = start;
    end = start;
  }

  /** The offset of the next message to {@link #append}. */
  long end() {
    return end;
  }

  int count() {
    return unfinishedInRing + stragglers.unfinished();
  }

  /** The number of messages in the given state, which must not be FINISHED. */
  int count(byte state) {
    return counts[state];
  }

  /** The smallest unfinished offset, or the end if there is none. */
  long floor() {
    if (stragglers.unfinished() > 0) {
      return stragglers.first();
    }
    trimRing();
    return ringBase;
  }

  /** The smallest unfinished offset at or after {@code from}, or the end if there is none. */
  long next(long from) {
    long offset = from < ringBase ? Math.min(stragglers.next(from), ringBase) : from;
    while (offset < end && state(find(offset)) == MessageSlots.FINISHED) {
      offset++;
    }
    return offset;
  }

  /** The first offset in the ring buffer. Older unfinished messages are in a separate array. */
  long recent() {
    trimRing();
    return ringBase;
  }

  /** A message's index in the ring buffer, {@code ~index} if it is a straggler, or else NONE. */
  int find(long offset) {
    if (offset >= ringBase) {
      return offset < end ? (int) offset & mask : NONE;
    }
    int index = stragglers.indexOf(offset);
    return index < 0 ? NONE : ~index;
  }

  MessageSlots slots(int slot) {
    return slot >= 0 ? ring : stragglers.slots();
  }

  static int index(int slot) {
    return slot >= 0 ? slot : ~slot;
  }

  byte state(int slot) {
    return slot == NONE ? MessageSlots.FINISHED : slots(slot).state[index(slot)];
  }

  void state(int slot, byte newState) {
    state(slots(slot), index(slot), newState);
  }

  /** Moves an unfinished message to another state, other than FINISHED. */
  void state(MessageSlots slots, int index, byte newState) {
    counts[slots.state[index]]--;
    counts[newState]++;
    slots.state[index] = newState;
  }

  /** Replaces all data of an unfinished message and resets its failures and losses. */
  void replace(int slot, byte state, int attempts, int consumer, long time, long now) {
    state(slot, state);
    slots(slot).fill(index(slot), index(slot) + 1, state, attempts, consumer, time, now, 0);
  }

  int attempts(int slot) {
    return slots(slot).attempts[index(slot)];
  }

  int failures(int slot) {
    return slots(slot).failures[index(slot)];
  }

  int losses(int slot) {
    return slots(slot).losses[index(slot)];
  }

  void losses(int slot, int losses) {
    slots(slot).losses[index(slot)] = losses;
  }

  /** Whether a delivery is known to have ended. Attempts cannot tell: recovery may overcount. */
  boolean wasDelivered(int slot) {
    return failures(slot) > 0 || Losses.has(losses(slot), Losses.DELIVERED);
  }

  void finish(int slot) {
    counts[state(slot)]--;
    if (slot >= 0) {
      ring.state[slot] = MessageSlots.FINISHED;
      unfinishedInRing--;
    } else {
      stragglers.finish(~slot);
    }
  }

  /** Adds {@code count} messages with the same data at the end. */
  void append(int count, byte state, int attempts, int consumer, long time, long now) {
    append(count, state, attempts, consumer, time, now, 0);
  }

  /** The same for messages in flight, with the sequence number of their delivery. */
  void append(
      int count, byte state, int attempts, int consumer, long time, long now, int sequence) {
    counts[state] += state == MessageSlots.FINISHED ? 0 : count;
    int left = count;
    while (left > 0) {
      int piece = Math.min(makeRoom(left), left);
      int from = (int) end & mask;
      int to = from + piece;
      if (to > ring.capacity()) {
        ring.fill(0, to & mask, state, attempts, consumer, time, now, sequence);
        to = ring.capacity();
      }
      ring.fill(from, to, state, attempts, consumer, time, now, sequence);
      end += piece;
      left -= piece;
      unfinishedInRing += state == MessageSlots.FINISHED ? 0 : piece;
    }
  }

  /** During recovery, adds an unfinished message and treats any skipped offsets as finished. */
  void appendRecovered(long offset, byte state, int attempts, int failures, long due) {
    int index = stragglers.appendEmpty(offset);
    stragglers.slots().fill(index, index + 1, state, attempts, -1, due, 0, 0);
    stragglers.slots().failures[index] = (char) failures;
    counts[state]++;
    skipTo(offset + 1);
  }

  /**
   * Adds the first {@code count} offsets as deferred messages. The offsets must be ascending and
   * below {@code end()}. The caller sets the messages' other fields. Invalidates earlier results of
   * {@code find}.
   */
  void insert(long[] offsets, int count) {
    int old = 0;
    for (int n = 0; n < count; n++) {
      long offset = offsets[n];
      if (offset < ringBase) {
        old++;
      } else {
        ring.state[(int) offset & mask] = MessageSlots.DEFERRED;
        unfinishedInRing++;
      }
    }
    stragglers.insertDeferred(offsets, old);
    counts[MessageSlots.DEFERRED] += count;
  }

  long heapBytes() {
    return (long) MessageSlots.BYTES * ring.capacity()
        + (long) (MessageSlots.BYTES + Long.BYTES) * stragglers.slots().capacity();
  }

  /** Shrinks arrays that are mostly empty. Invalidates earlier results of {@link #find}. */
  void shrink() {
    if (isSparse(unfinishedInRing, ring.capacity())) {
      trimRing();
      int capacity = Math.max(SMALL, Integer.highestOneBit(unfinishedInRing) * 4);
      evictTo(Math.max(ringBase, end - capacity));
      resizeRing(capacity);
    }
    if (isSparse(stragglers.unfinished(), stragglers.slots().capacity())) {
      stragglers.compact(1);
    }
  }

  static boolean isSparse(int size, int capacity) {
    return capacity > SMALL && size < capacity / 8;
  }

  /** Advances the read position to {@code offset}, and treats the skipped messages as finished. */
  void skipTo(long offset) {
    if (offset <= end) {
      return;
    }
    evictTo(end);
    ringBase = offset;
    end = offset;
  }

  /** Restarts at {@code offset}; all messages at or after it must be finished. */
  void restartAt(long offset) {
    stragglers.truncate(offset);
    ringBase = unfinishedInRing == 0 ? offset : ringBase;
    end = offset;
  }

  /** Visits all unfinished messages in ascending order. */
  void forEach(SlotVisitor visitor) {
    forEach(0, Long.MAX_VALUE, visitor);
  }

  /** Visits the unfinished messages in {@code [from, to)} in ascending order. */
  void forEach(long from, long to, SlotVisitor visitor) {
    stragglers.forEach(from, to, visitor);
    for (long offset = Math.max(from, ringBase); offset < Math.min(to, end); offset++) {
      int index = (int) offset & mask;
      if (ring.state[index] != MessageSlots.FINISHED) {
        visitor.visit(offset, ring, index);
      }
    }
  }

  /** Up to {@code max} offsets in this state, in ascending order. */
  long[] first(int max, byte state) {
    return first(max, actual -> actual == state);
  }

  /** The smallest unfinished offset that is not in this state; the end if there is none. */
  long firstExcept(byte state) {
    trimRing();
    long[] found = first(1, actual -> actual != MessageSlots.FINISHED && actual != state);
    return found.length == 0 ? end : found[0];
  }

  private long[] first(int max, IntPredicate isWanted) {
    long[] found = new long[Math.max(0, max)];
    int count = stragglers.first(found, isWanted);
    for (long offset = ringBase; offset < end && count < found.length; offset++) {
      if (isWanted.test(ring.state[(int) offset & mask])) {
        found[count++] = offset;
      }
    }
    return Arrays.copyOf(found, count);
  }

  /** Frees space at the end of the ring buffer; returns the number of free entries, at least 1. */
  private int makeRoom(int wanted) {
    int free = free();
    if (free >= wanted) {
      return free;
    }
    trimRing();
    while (free() < wanted
        && ring.capacity() < RING_MAX
        && 2L * (unfinishedInRing + wanted) > ring.capacity()) {
      resizeRing(2 * ring.capacity());
    }
    if (free() == 0) {
      evictTo(ringBase + ring.capacity() / 4);
    }
    return free();
  }

  private int free() {
    return ring.capacity() - (int) (end - ringBase);
  }

  private void trimRing() {
    if (unfinishedInRing == 0) {
      ringBase = end;
      return;
    }
    while (ring.state[(int) ringBase & mask] == MessageSlots.FINISHED) {
      ringBase++;
    }
  }

  private void resizeRing(int capacity) {
    MessageSlots resized = new MessageSlots(capacity);
    for (long offset = ringBase; offset < end; offset++) {
      ring.copyTo(resized, (int) offset & mask, (int) offset & (capacity - 1));
    }
    ring = resized;
    mask = capacity - 1;
  }

  private void evictTo(long newBase) {
    for (long offset = ringBase; offset < newBase; offset++) {
      int index = (int) offset & mask;
      if (ring.state[index] != MessageSlots.FINISHED) {
        stragglers.append(offset, ring, index);
        unfinishedInRing--;
      }
    }
    ringBase = newBase;
  }

  /** The data of unfinished messages in parallel arrays, which avoids an object per message. */
  static final class MessageSlots {
    static final byte FINISHED = 0; // 0, so that new arrays are empty
    static final byte IN_FLIGHT = 1;
    static final byte WAITING = 2;
    static final byte FETCHING = 3;
    static final byte DEFERRED = 4;
    static final byte SPENT = 5; // has reached the attempt limit
    static final byte DEAD_LETTERING = 6; // is being published to the dead-letter topic
    static final byte BLOCKED = 7; // would be dead-lettered, but blocks its key instead
    static final byte WAITING_FOR_KEY = 8; // waits for an earlier message with the same key

    private static final int STATES = 9;
    private static final int BYTES = 33; // per message, summed over the arrays below

    final byte[] state; // written only by UnfinishedMessages, which updates the counts
    final char[] attempts; // number of deliveries
    final char[] failures; // deliveries that count toward max-attempts
    final int[] losses; // see Losses
    final int[] sequence; // in flight: see Answers
    final int[] consumer; // in flight: consumer index; SPENT or BLOCKED: the failure reason
    final long[] time; // in flight: the timeout deadline; else the last due time, or 0
    final long[] delivered; // start of the current delivery, or end of the last one

    MessageSlots(int capacity) {
      state = new byte[capacity];
      attempts = new char[capacity];
      failures = new char[capacity];
      losses = new int[capacity];
      sequence = new int[capacity];
      consumer = new int[capacity];
      time = new long[capacity];
      delivered = new long[capacity];
    }

    int capacity() {
      return state.length;
    }

    void copyTo(MessageSlots target, int from, int to) {
      target.state[to] = state[from];
      target.attempts[to] = attempts[from];
      target.failures[to] = failures[from];
      target.losses[to] = losses[from];
      target.sequence[to] = sequence[from];
      target.consumer[to] = consumer[from];
      target.time[to] = time[from];
      target.delivered[to] = delivered[from];
    }

    void fill(
        int from,
        int to,
        byte newState,
        int attemptCount,
        int recipient,
        long until,
        long now,
        int number) {
      Arrays.fill(state, from, to, newState);
      Arrays.fill(attempts, from, to, (char) attemptCount);
      Arrays.fill(failures, from, to, (char) 0);
      Arrays.fill(losses, from, to, Losses.NONE);
      Arrays.fill(sequence, from, to, number);
      Arrays.fill(consumer, from, to, recipient);
      Arrays.fill(time, from, to, until);
      Arrays.fill(delivered, from, to, now);
    }
  }

  /**
   * Old unfinished messages that no longer fit into the ring buffer, in an array sorted by offset.
   * Finished messages leave gaps, which are removed when the array is full.
   */
  static final class Stragglers {
    private static final int CAPACITY_MIN = 16;
    private static final int CAPACITY_KEPT = 1024; // larger arrays are released when empty

    private long[] offsets = new long[0];
    private MessageSlots slots = new MessageSlots(0);
    private int head; // index of the first unfinished message
    private int tail;
    private int unfinished;
    private int lastFound; // most operations look up one offset several times

    MessageSlots slots() {
      return slots;
    }

    int unfinished() {
      return unfinished;
    }

    /** The smallest unfinished offset; there must be one. */
    long first() {
      return offsets[head];
    }

    /** The smallest unfinished offset at or after {@code from}; Long.MAX_VALUE if there is none. */
    long next(long from) {
      for (int n = indexFrom(from); n < tail; n++) {
        if (slots.state[n] != MessageSlots.FINISHED) {
          return offsets[n];
        }
      }
      return Long.MAX_VALUE;
    }

    /** The index of the first entry at or after an offset. */
    private int indexFrom(long offset) {
      int found = Arrays.binarySearch(offsets, head, tail, offset);
      return found < 0 ? ~found : found;
    }

    int indexOf(long offset) {
      if (lastFound < head || lastFound >= tail || offsets[lastFound] != offset) {
        lastFound = Math.max(Arrays.binarySearch(offsets, head, tail, offset), -1);
      }
      return lastFound;
    }

    void append(long offset, MessageSlots from, int index) {
      int to = appendEmpty(offset);
      from.copyTo(slots, index, to);
    }

    /**
     * Appends an offset above all others and returns its index; the caller sets the other fields.
     */
    int appendEmpty(long offset) {
      if (tail == offsets.length) {
        compact(1);
      }
      offsets[tail] = offset;
      unfinished++;
      return tail++;
    }

    /**
     * Merges the first {@code count} of these offsets into the sorted array. They take the place of
     * finished entries nearby, so that the rest of a large array need not move.
     */
    void insertDeferred(long[] added, int count) {
      if (count == 0 || (count == 1 && fillGap(added[0]))) {
        return;
      } else if (tail + count > offsets.length) {
        compact(count);
      }
      int old = closeGaps(indexFrom(added[0]), added[count - 1], count) - 1;
      tail = Math.max(tail, old + 1 + count);
      for (int n = count - 1; n >= 0; n--) {
        for (; old >= head && offsets[old] > added[n]; old--) {
          move(old, old + n + 1);
        }
        offsets[old + n + 1] = added[n];
        slots.state[old + n + 1] = MessageSlots.DEFERRED;
      }
      unfinished += count;
    }

    /**
     * Frees {@code count} consecutive entries after all those up to {@code lastOffset}, by removing
     * finished entries from an index on. Returns the first free index; the others may be past the
     * tail.
     */
    private int closeGaps(int first, long lastOffset, int count) {
      int removed = 0;
      int at = first;
      for (; at < tail && (removed < count || offsets[at] < lastOffset); at++) {
        if (removed < count && slots.state[at] == MessageSlots.FINISHED) {
          removed++;
        } else if (removed > 0) {
          move(at, at - removed);
        }
      }
      return at - removed;
    }

    private void move(int from, int to) {
      offsets[to] = offsets[from];
      slots.copyTo(slots, from, to);
    }

    /**
     * Inserts an offset without shifting the array, if the entry before its position is unused.
     * That is the usual case when the messages of one ordering key are delivered one after another.
     */
    private boolean fillGap(long offset) {
      int before = -Arrays.binarySearch(offsets, head, tail, offset) - 2;
      if (before < 0 || (before >= head && slots.state[before] != MessageSlots.FINISHED)) {
        return false;
      }
      offsets[before] = offset;
      slots.state[before] = MessageSlots.DEFERRED;
      head = Math.min(head, before);
      unfinished++;
      return true;
    }

    void finish(int index) {
      slots.state[index] = MessageSlots.FINISHED;
      unfinished--;
      if (unfinished == 0) {
        clear();
        return;
      }
      while (slots.state[head] == MessageSlots.FINISHED) {
        head++;
      }
    }

    /** Removes the entries at or after this offset. Their messages must all be finished. */
    void truncate(long offset) {
      while (tail > head && offsets[tail - 1] >= offset) {
        tail--;
      }
    }

    void forEach(long from, long to, SlotVisitor visitor) {
      long[] visitedOffsets = offsets; // clear() may replace the field during a visit
      MessageSlots visited = slots;
      int end = indexFrom(to);
      for (int i = indexFrom(from); i < end; i++) {
        if (visited.state[i] != MessageSlots.FINISHED) {
          visitor.visit(visitedOffsets[i], visited, i);
        }
      }
    }

    /** Fills {@code into} with the first offsets in a wanted state, and returns their number. */
    int first(long[] into, IntPredicate isWanted) {
      int count = 0;
      for (int i = head; i < tail && count < into.length; i++) {
        if (isWanted.test(slots.state[i])) {
          into[count++] = offsets[i];
        }
      }
      return count;
    }

    private void clear() {
      head = 0;
      tail = 0;
      if (offsets.length > CAPACITY_KEPT) {
        offsets = new long[0];
        slots = new MessageSlots(0);
      }
    }

    private void compact(int more) {
      int capacity = Math.max(CAPACITY_MIN, 2 * (unfinished + more));
      long[] oldOffsets = offsets;
      MessageSlots oldSlots = slots;
      offsets = new long[capacity];
      slots = new MessageSlots(capacity);
      int to = 0;
      for (int i = head; i < tail; i++) {
        if (oldSlots.state[i] != MessageSlots.FINISHED) {
          offsets[to] = oldOffsets[i];
          oldSlots.copyTo(slots, i, to++);
        }
      }
      head = 0;
      tail = to;
    }
  }

  @FunctionalInterface
  interface SlotVisitor {
    void visit(long offset, MessageSlots slots, int index);
  }
}
