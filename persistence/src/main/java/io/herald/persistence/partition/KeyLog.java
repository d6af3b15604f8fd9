package io.herald.persistence.partition;

import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Deduplication keys in ascending offset order, each with the offset and time of the first message
 * published with it. Immutable but cheap to append to: a newer log shares its array with older
 * logs, which see only their own prefix.
 */
public final class KeyLog {
  public static final KeyLog EMPTY = new KeyLog(new Shared(0), 0, 0);

  /**
   * The encoding, about 20 bytes per key.
   *
   * <pre>
   *   count { offset - previous offset   millis - previous millis (signed)   key (16 bytes) }
   * </pre>
   */
  public static final Codec<KeyLog> CODEC = new Codec<>(KeyLog::write, KeyLog::read, EMPTY);

  private static final int LONGS = 4; // per entry: offset, milliseconds, and two for the key
  private static final int CAPACITY_MIN = 16;

  private final Shared shared;
  private final int from;
  private final int to;

  /**
   * The backing array that a KeyLog shares with those derived from it. Only a KeyLog that ends at
   * {@code used} appends in place; any other copies the array first.
   */
  private static final class Shared {
    final long[] longs;
    int used;

    Shared(int entries) {
      this.longs = new long[entries * LONGS];
    }
  }

  private KeyLog(Shared shared, int from, int to) {
    this.shared = shared;
    this.from = from;
    this.to = to;
  }

  public int size() {
    return to - from;
  }

  /** The offset of the first message with key {@code n}. */
  public long offset(int n) {
    return shared.longs[(from + n) * LONGS];
  }

  /** The publish time for key {@code n}, in epoch milliseconds. */
  public long millis(int n) {
    return shared.longs[(from + n) * LONGS + 1];
  }

  public DedupKey key(int n) {
    int at = (from + n) * LONGS;
    return new DedupKey(shared.longs[at + 2], shared.longs[at + 3]);
  }

  /** Appends the keys of a later batch and drops the keys that the batch marks as expired. */
  public KeyLog with(MessageBatch batch) {
    BatchMetadata.DedupKeys keys = batch.metadata().keys();
    if (keys.isEmpty()) {
      return this;
    }
    KeyLog changed = from(keys.keptFrom());
    long millis = batch.publishedMillis();
    for (BatchMetadata.DedupKeys.Entry entry : keys.entries()) {
      changed = changed.with(entry.offset(), millis, entry.key());
    }
    return changed;
  }

  /** Appends one key, whose offset must not be below any other. */
  public KeyLog with(long offset, long millis, DedupKey key) {
    Shared target = shared;
    int begin = from;
    int end = to;
    if (shared.used != to || (to + 1) * LONGS > shared.longs.length) {
      target = new Shared(capacityFor(size()));
      System.arraycopy(shared.longs, from * LONGS, target.longs, 0, size() * LONGS);
      begin = 0;
      end = size();
    }
    int at = end * LONGS;
    target.longs[at] = offset;
    target.longs[at + 1] = millis;
    target.longs[at + 2] = key.high();
    target.longs[at + 3] = key.low();
    target.used = end + 1;
    return new KeyLog(target, begin, end + 1);
  }

  public KeyLog and(KeyLog later) {
    if (size() == 0) {
      return later;
    }
    KeyLog both = this;
    for (int n = 0; n < later.size(); n++) {
      both = both.with(later.offset(n), later.millis(n), later.key(n));
    }
    return both;
  }

  /** The entries of both logs, whose offsets may interleave. */
  public KeyLog mergedWith(KeyLog other) {
    KeyLog both = new KeyLog(new Shared(size() + other.size()), 0, 0);
    int mine = 0;
    int theirs = 0;
    while (mine < size() || theirs < other.size()) {
      if (theirs == other.size() || (mine < size() && offset(mine) <= other.offset(theirs))) {
        both = both.with(offset(mine), millis(mine), key(mine++));
      } else {
        both = both.with(other.offset(theirs), other.millis(theirs), other.key(theirs++));
      }
    }
    return both;
  }

  /** The offset after that of the newest key; 0 if there is none. */
  public long endOffset() {
    return size() == 0 ? 0 : offset(size() - 1) + 1;
  }

  /** The latest publish time of any key; 0 if there is none. */
  public long lastMillis() {
    return IntStream.range(0, size()).mapToLong(this::millis).max().orElse(0);
  }

  /** The keys of messages at or after {@code offset}. */
  public KeyLog from(long offset) {
    int first = from;
    while (first < to && shared.longs[first * LONGS] < offset) {
      first++;
    }
    return since(first);
  }

  /** The newest keys, at most {@code max}. */
  public KeyLog newest(int max) {
    return since(Math.max(from, to - max));
  }

  /** The oldest keys, at most {@code max}. */
  public KeyLog oldest(int max) {
    return max >= size() ? this : new KeyLog(shared, from, from + max);
  }

  /** A condition on a key, its offset and its publish time. */
  public interface Filter {
    boolean accepts(long offset, long millis, DedupKey key);
  }

  /** The keys that a filter accepts. */
  public KeyLog where(Filter filter) {
    int[] accepted =
        IntStream.range(0, size())
            .filter(n -> filter.accepts(offset(n), millis(n), key(n)))
            .toArray();
    if (accepted.length == size()) {
      return this;
    }
    Shared copy = new Shared(accepted.length);
    for (int n : accepted) {
      System.arraycopy(shared.longs, (from + n) * LONGS, copy.longs, copy.used++ * LONGS, LONGS);
    }
    return new KeyLog(copy, 0, copy.used);
  }

  /** Leaves little unused room, because the keys of all partitions may be millions. */
  private static int capacityFor(int size) {
    return size + Math.max(CAPACITY_MIN, size / 4);
  }

  private KeyLog since(int first) {
    if (first == from) {
      return this;
    }
    int size = to - first;
    if (size == 0) {
      return EMPTY;
    }
    if (shared.longs.length / LONGS / 2 <= Math.max(CAPACITY_MIN, size)) {
      return new KeyLog(shared, first, to);
    }
    Shared smaller = new Shared(capacityFor(size)); // a few keys must not keep a large array alive
    System.arraycopy(shared.longs, first * LONGS, smaller.longs, 0, size * LONGS);
    smaller.used = size;
    return new KeyLog(smaller, 0, size);
  }

  private static final int KEY_BYTES = 18; // minimum encoded size of an entry

  private static void write(KeyLog keys, VarintWriter out) {
    out.unsigned(keys.size());
    long offset = 0;
    long millis = 0;
    for (int n = 0; n < keys.size(); n++) {
      DedupKey key = keys.key(n);
      out.unsigned(keys.offset(n) - offset);
      out.signed(keys.millis(n) - millis);
      out.fixed(key.high());
      out.fixed(key.low());
      offset = keys.offset(n);
      millis = keys.millis(n);
    }
  }

  private static KeyLog read(VarintReader in) {
    int count = in.count(KEY_BYTES);
    KeyLog keys = new KeyLog(new Shared(count), 0, 0);
    long offset = 0;
    long millis = 0;
    for (int left = count; left > 0; left--) {
      offset += in.unsigned();
      millis += in.signed();
      keys = keys.with(offset, millis, new DedupKey(in.fixed(), in.fixed()));
    }
    return keys;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof KeyLog that
        && Arrays.equals(
            shared.longs,
            from * LONGS,
            to * LONGS,
            that.shared.longs,
            that.from * LONGS,
            that.to * LONGS);
  }

  @Override
  public int hashCode() {
    return size() == 0 ? 0 : Long.hashCode(offset(0)) * 31 + size();
  }
}
