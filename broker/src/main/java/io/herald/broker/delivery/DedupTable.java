package io.herald.broker.delivery;

import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * A queue of deduplication keys in ascending offset order, with a hash index. It has no object per
 * key, so millions of keys need little memory and no work from the garbage collector.
 *
 * <pre>
 *   entry   │ low 64 │ high 16, offset 48 │ high 16, epoch milliseconds 48 │
 * </pre>
 *
 * <p>The index uses linear probing. Removing a key leaves its slot occupied until the next rebuild.
 * Not thread-safe.
 */
public final class DedupTable {
  /** The most heap that a key uses: its entry, and three slots of the index. */
  public static final int KEY_BYTES = 36;

  private static final int LONGS = 3;
  private static final int PAGE_ENTRIES = 64;
  private static final int VALUE_BITS = 48;
  private static final long VALUE_MASK = MessageId.OFFSET_MAX;
  private static final int SLOTS_MIN = 16;
  private static final int[] NO_SLOTS = {};

  private final long multiplier;
  private List<long[]> pages = new ArrayList<>(0); // null before the page of "head"
  private int head; // the position of the oldest entry
  private int end;
  private int[] slots = NO_SLOTS; // a position plus one; 0 = free
  private int usedSlots;

  /** The seed must be random, so that publishers cannot choose keys that collide in the index. */
  DedupTable(long seed) {
    multiplier = seed | 1;
  }

  public int size() {
    return end - head;
  }

  /** The offset of a key that is not older than {@code fromMillis}, or {@link DedupWindow#NONE}. */
  long find(DedupKey key, long fromMillis) {
    if (size() == 0) {
      return DedupWindow.NONE;
    }
    for (int slot = slotOf(key.low()); slots[slot] != 0; slot = after(slot)) {
      int at = slots[slot] - 1;
      if (at >= head && isKey(at, key) && millis(at) >= fromMillis) {
        return offset(at);
      }
    }
    return DedupWindow.NONE;
  }

  /** Appends a key, whose offset must be larger than all others. */
  void add(DedupKey key, long offset, long millis) {
    if (usedSlots >= slots.length * 7L / 10) {
      rebuild();
    }
    if (end / PAGE_ENTRIES == pages.size()) {
      pages.add(new long[PAGE_ENTRIES * LONGS]);
    }
    long high = key.identifyingHigh();
    set(end, 0, key.low());
    set(end, 1, (high >>> Short.SIZE << VALUE_BITS) | offset);
    set(end, 2, (high << VALUE_BITS) | Math.max(0, Math.min(millis, VALUE_MASK)));
    index(end++);
  }

  /** Removes keys from the start, as long as they are older than a time. */
  void removeBefore(long fromMillis) {
    int first = head;
    while (first < end && millis(first) < fromMillis) {
      first++;
    }
    removeUpTo(first);
  }

  public void keepNewest(int count) {
    removeUpTo(Math.max(head, end - count));
  }

  /** Removes the keys of the messages at or after an offset. */
  void removeFrom(long offset) {
    int count = countFrom(offset);
    if (count > 0) {
      end -= count;
      rebuild();
    }
  }

  void changeTimes(LongUnaryOperator change) {
    for (int at = head; at < end; at++) {
      set(at, 2, (get(at, 2) & ~VALUE_MASK) | (change.applyAsLong(millis(at)) & VALUE_MASK));
    }
  }

  /** The smallest offset; {@code otherwise} if there is no key. */
  public long firstOffset(long otherwise) {
    return size() == 0 ? otherwise : offset(head);
  }

  /** The offset after the newest key; 0 if there is none. */
  long endOffset() {
    return size() == 0 ? 0 : offset(end - 1) + 1;
  }

  /** The number of keys of the messages at or after an offset. */
  public int countFrom(long offset) {
    int low = head;
    int high = end;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (offset(middle) < offset) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return end - low;
  }

  private void removeUpTo(int first) {
    for (int page = head / PAGE_ENTRIES; page < first / PAGE_ENTRIES; page++) {
      pages.set(page, null);
    }
    boolean hasRemoved = first > head;
    head = first;
    if (hasRemoved && slots.length > 3L * size() + SLOTS_MIN) {
      rebuild();
    }
  }

  /** Renumbers the entries from the first page in use, and makes an index that is half full. */
  private void rebuild() {
    int firstPage = head / PAGE_ENTRIES;
    pages = new ArrayList<>(pages.subList(firstPage, (end + PAGE_ENTRIES - 1) / PAGE_ENTRIES));
    head -= firstPage * PAGE_ENTRIES;
    end -= firstPage * PAGE_ENTRIES;
    slots = new int[2 * size() + SLOTS_MIN];
    usedSlots = 0;
    for (int at = head; at < end; at++) {
      index(at);
    }
  }

  private void index(int at) {
    int slot = slotOf(get(at, 0));
    while (slots[slot] != 0) {
      slot = after(slot);
    }
    slots[slot] = at + 1;
    usedSlots++;
  }

  private int slotOf(long low) {
    long mixed = low * multiplier;
    long hash = ((mixed ^ (mixed >>> Integer.SIZE)) * multiplier) >>> Integer.SIZE;
    return (int) ((hash * slots.length) >>> Integer.SIZE);
  }

  private int after(int slot) {
    return slot + 1 == slots.length ? 0 : slot + 1;
  }

  private boolean isKey(int at, DedupKey key) {
    return get(at, 0) == key.low()
        && ((get(at, 1) >>> VALUE_BITS << Short.SIZE) | (get(at, 2) >>> VALUE_BITS))
            == key.identifyingHigh();
  }

  private long offset(int at) {
    return get(at, 1) & VALUE_MASK;
  }

  private long millis(int at) {
    return get(at, 2) & VALUE_MASK;
  }

  private long get(int at, int part) {
    return pages.get(at / PAGE_ENTRIES)[at % PAGE_ENTRIES * LONGS + part];
  }

  private void set(int at, int part, long value) {
    pages.get(at / PAGE_ENTRIES)[at % PAGE_ENTRIES * LONGS + part] = value;
  }
}
