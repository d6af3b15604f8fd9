package io.herald.persistence.cursor;

import io.herald.persistence.cursor.ChunkTree.Place;
import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.util.Arrays;
import java.util.Objects;

/**
 * The unfinished messages that were delivered more than once, have failed or are deferred: their
 * attempts, failures and due times. Immutable and sorted by offset; versions share their unchanged
 * parts ({@link ChunkTree}).
 *
 * <p>An unfinished message that is not listed was delivered once, has not failed and is not
 * deferred. The most common case therefore uses no space.
 */
public final class PendingMessages {
  public static final PendingMessages EMPTY = new PendingMessages(Entries.NONE);

  /** The attempt count of an unfinished message that has no entry. */
  public static final int DEFAULT_ATTEMPTS = 1;

  /**
   * The encoding. Most messages need two or three bytes.
   *
   * <pre>
   *   count { offset - previous offset (from 0)   (failures * 65536 + attempts) * 2 + (1 if due)
   *           [due - previous due (from 0, signed)] }
   * </pre>
   */
  public static final Codec<PendingMessages> CODEC =
      new Codec<>(PendingMessages::write, PendingMessages::read, EMPTY);

  private final ChunkTree<Entries> tree;
  private Place<Entries> recent; // the last chunk looked up; a data race is harmless

  private PendingMessages(ChunkTree<Entries> tree) {
    this.tree = tree;
  }

  private PendingMessages with(ChunkTree<Entries> changed) {
    if (changed.size == 0) {
      return EMPTY;
    }
    return changed == tree ? this : new PendingMessages(changed);
  }

  static PendingMessages neverDelivered(OffsetRanges messages) {
    Builder pending = new Builder(messages.rangeCount());
    for (int range = 0; range < messages.rangeCount(); range++) {
      for (long offset = messages.start(range); offset < messages.end(range); offset++) {
        pending.append(offset, 0, 0);
      }
    }
    return pending.build();
  }

  /** Adds or replaces entries. Unlike {@link #merge}, it keeps entries with default values. */
  PendingMessages overriddenBy(PendingMessages changes) {
    return with(tree.edited(new Merging(changes, OffsetRanges.EMPTY, true)));
  }

  PendingMessages without(OffsetRanges finished) {
    return with(tree.edited(new Merging(EMPTY, finished, true)));
  }

  public int size() {
    return tree.size;
  }

  public boolean isEmpty() {
    return tree.size == 0;
  }

  private Place<Entries> place(int index) {
    Place<Entries> place = recent;
    if (place == null || !place.has(index)) {
      place = tree.place(Objects.checkIndex(index, tree.size));
      recent = place;
    }
    return place;
  }

  public long offset(int index) {
    Place<Entries> place = place(index);
    return place.chunk().offsets[index - place.first()];
  }

  /** The message's due time in epoch milliseconds, or 0 if it is not deferred. */
  public long dueMillis(int index) {
    Place<Entries> place = place(index);
    return place.chunk().dueMillis[index - place.first()];
  }

  /**
   * The number of deliveries so far, 0..65535; 0 if the publisher deferred the message, the message
   * matched no consumer, or the count is unknown.
   */
  public int attempts(int index) {
    Place<Entries> place = place(index);
    return place.chunk().attempts[index - place.first()];
  }

  /** The number of deliveries that count toward max-attempts, 0..65535. */
  public int failures(int index) {
    Place<Entries> place = place(index);
    return place.chunk().failures[index - place.first()];
  }

  /** The index of an offset, or a negative number. */
  public int indexOf(long offset) {
    int index = tree.indexAt(offset);
    return index < size() && offset(index) == offset ? index : -index - 1;
  }

  /**
   * Applies changes and removes entries that are no longer needed: offsets below the floor,
   * finished ones, and those that changed to default values.
   */
  public PendingMessages merge(PendingMessages changes, long floor, OffsetRanges finished) {
    return with(tree.edited(new Merging(changes, finished, false)).within(floor, Long.MAX_VALUE));
  }

  public PendingMessages within(long from, long to) {
    return with(tree.within(from, to));
  }

  @Override
  public boolean equals(Object other) {
    if (!(other instanceof PendingMessages pending) || pending.size() != size()) {
      return false;
    }
    for (int i = 0; i < size(); i++) {
      if (offset(i) != pending.offset(i)
          || dueMillis(i) != pending.dueMillis(i)
          || attempts(i) != pending.attempts(i)
          || failures(i) != pending.failures(i)) {
        return false;
      }
    }
    return true;
  }

  @Override
  public int hashCode() {
    return isEmpty() ? 0 : Objects.hash(tree.size, tree.from, tree.to);
  }

  @Override
  public String toString() {
    StringBuilder text = new StringBuilder("{");
    for (int i = 0; i < size(); i++) {
      text.append(i == 0 ? "" : ", ").append(offset(i)).append(" x").append(attempts(i));
      text.append(failures(i) == 0 ? "" : " failed " + failures(i));
      text.append(dueMillis(i) == 0 ? "" : " due " + dueMillis(i));
    }
    return text.append('}').toString();
  }

  private static void write(PendingMessages pending, VarintWriter out) {
    out.unsigned(pending.size());
    long offset = 0;
    long due = 0;
    for (int i = 0; i < pending.size(); i++) {
      boolean isDue = pending.dueMillis(i) != 0;
      out.unsigned(pending.offset(i) - offset);
      long counts = ((long) pending.failures(i) << Character.SIZE) | pending.attempts(i);
      out.unsigned(counts * 2 + (isDue ? 1 : 0));
      offset = pending.offset(i);
      if (isDue) {
        out.signed(pending.dueMillis(i) - due);
        due = pending.dueMillis(i);
      }
    }
  }

  private static PendingMessages read(VarintReader in) {
    int count = in.count(2);
    Builder pending = new Builder(count);
    long offset = 0;
    long due = 0;
    for (int i = 0; i < count; i++) {
      offset += in.unsigned();
      long attemptsAndFlag = in.unsigned();
      boolean isDue = (attemptsAndFlag & 1) != 0;
      due += isDue ? in.signed() : 0;
      long counts = attemptsAndFlag >>> 1;
      pending.append(
          offset, isDue ? due : 0, (char) counts, Math.toIntExact(counts >>> Character.SIZE));
    }
    return pending.build();
  }

  /** Collects entries in ascending offset order. */
  public static final class Builder {
    private ChunkTree<Entries> full = Entries.NONE;
    private long[] offsets; // these arrays contain the chunk being filled
    private long[] dueMillis;
    private char[] attempts;
    private char[] failures;
    private int size;

    public Builder(int sizeExpected) {
      int capacity = Math.min(sizeExpected, ChunkTree.CHUNK_MAX);
      offsets = new long[capacity];
      dueMillis = new long[capacity];
      attempts = new char[capacity];
      failures = new char[capacity];
    }

    public void append(long offset, long due, int attemptCount) {
      append(offset, due, attemptCount, 0);
    }

    /** Adds a message. Requires {@code 0 <= failureCount <= attemptCount <= 65535}. */
    public void append(long offset, long due, int attemptCount, int failureCount) {
      if (size > 0 && offset <= offsets[size - 1]) {
        throw new IllegalArgumentException("offset " + offset + " is out of order");
      }
      if (attemptCount < 0 || attemptCount > Character.MAX_VALUE) {
        throw new IllegalArgumentException("attempts must be in 0..65535, not " + attemptCount);
      }
      if (failureCount < 0 || failureCount > attemptCount) {
        throw new IllegalArgumentException(
            failureCount + " failures in " + attemptCount + " attempts");
      }
      if (size == ChunkTree.CHUNK_MAX) {
        full = tree();
        size = 0;
      } else if (size == offsets.length) {
        int capacity = Math.min(Math.max(8, 2 * size), ChunkTree.CHUNK_MAX);
        offsets = Arrays.copyOf(offsets, capacity);
        dueMillis = Arrays.copyOf(dueMillis, capacity);
        attempts = Arrays.copyOf(attempts, capacity);
        failures = Arrays.copyOf(failures, capacity);
      }
      offsets[size] = offset;
      dueMillis[size] = due;
      attempts[size] = (char) attemptCount;
      failures[size] = (char) failureCount;
      size++;
    }

    public PendingMessages build() {
      return EMPTY.with(tree());
    }

    private ChunkTree<Entries> tree() {
      if (size == 0) {
        return full;
      }
      Entries last =
          new Entries(
              Arrays.copyOf(offsets, size),
              Arrays.copyOf(dueMillis, size),
              Arrays.copyOf(attempts, size),
              Arrays.copyOf(failures, size));
      return ChunkTree.join(full, last);
    }
  }

  /** Overrides entries with {@code changes} and removes the finished ones. */
  private record Merging(PendingMessages changes, OffsetRanges finished, boolean keepsDefaults)
      implements ChunkTree.Edit<Entries> {
    @Override
    public boolean touches(ChunkTree<Entries> part, long low, long high) {
      return (part.size > 0 && finished.overlaps(part.from, part.to))
          || changes.tree.indexAt(low) < changes.tree.indexAt(high);
    }

    @Override
    public ChunkTree<Entries> rewrite(Entries old, long low, long high) {
      int changed = changes.tree.indexAt(low);
      int changedEnd = changes.tree.indexAt(high);
      Builder merged = new Builder(old.size + changedEnd - changed);
      int range = 0; // index of the next range in finished to compare with
      int own = 0;
      while (own < old.size || changed < changedEnd) {
        long oldOffset = own < old.size ? old.offsets[own] : Long.MAX_VALUE;
        long changedOffset = changed < changedEnd ? changes.offset(changed) : Long.MAX_VALUE;
        long offset = Math.min(oldOffset, changedOffset);
        if (range < finished.rangeCount() && finished.end(range) <= offset) {
          range = finished.rangeAt(offset);
        }
        if (range == finished.rangeCount() || finished.start(range) > offset) {
          if (changedOffset == offset) {
            appendChange(changed, merged);
          } else {
            old.appendTo(merged, own, own + 1);
          }
        }
        own += oldOffset == offset ? 1 : 0;
        changed += changedOffset == offset ? 1 : 0;
      }
      return merged.tree();
    }

    private void appendChange(int index, Builder merged) {
      long due = changes.dueMillis(index);
      int attempts = changes.attempts(index);
      int failures = changes.failures(index);
      if (keepsDefaults || due != 0 || attempts != DEFAULT_ATTEMPTS || failures != 0) {
        merged.append(changes.offset(index), due, attempts, failures);
      }
    }
  }

  private static final class Entries extends ChunkTree.Chunk<Entries> {
    static final Entries NONE = new Entries(new long[0], new long[0], new char[0], new char[0]);

    final long[] offsets;
    final long[] dueMillis;
    final char[] attempts;
    final char[] failures;

    Entries(long[] offsets, long[] dueMillis, char[] attempts, char[] failures) {
      super(
          offsets.length,
          offsets.length == 0 ? 0 : offsets[0],
          offsets.length == 0 ? 0 : offsets[offsets.length - 1] + 1,
          offsets.length);
      this.offsets = offsets;
      this.dueMillis = dueMillis;
      this.attempts = attempts;
      this.failures = failures;
    }

    void appendTo(Builder builder, int first, int end) {
      for (int i = first; i < end; i++) {
        builder.append(offsets[i], dueMillis[i], attempts[i], failures[i]);
      }
    }

    @Override
    Entries self() {
      return this;
    }

    @Override
    int countBelow(long offset) {
      int found = Arrays.binarySearch(offsets, offset);
      return found >= 0 ? found : -found - 1;
    }

    @Override
    ChunkTree<Entries> slice(long low, long high) {
      Builder part = new Builder(size);
      appendTo(part, countBelow(low), countBelow(high));
      return part.tree();
    }

    @Override
    boolean continuesIn(Entries next) {
      return false;
    }

    @Override
    ChunkTree<Entries> followedBy(Entries next) {
      Builder both = new Builder(size + next.size);
      appendTo(both, 0, size);
      next.appendTo(both, 0, next.size);
      return both.tree();
    }
  }
}
