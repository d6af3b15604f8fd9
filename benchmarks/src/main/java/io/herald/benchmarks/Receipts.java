package io.herald.benchmarks;

import java.util.Arrays;

/**
 * Tracks the delivery of messages 0 to count - 1 on a channel, to detect losses, duplicates and
 * reordering. Not thread-safe: all consumers of a channel share one thread, which keeps the cost to
 * a few nanoseconds per message.
 */
class Receipts {
  private static final int BITS = 6;

  private final long count;
  private final boolean ordered;
  private final long[] seen;
  private long highest = -1;
  private long received;
  private long duplicates;
  private long reordered;

  /**
   * {@code ordered} is true if one connection publishes and one consumes, so that order is defined.
   */
  Receipts(long count, boolean ordered) {
    this.count = count;
    this.ordered = ordered;
    this.seen = new long[(int) ((count >> BITS) + 1)];
  }

  /**
   * Receipts that fail as soon as a message overtakes another with its key, which is its number
   * modulo {@code keys}.
   */
  static Receipts inKeyOrder(long count, int keys) {
    long[] next = new long[keys];
    Arrays.setAll(next, key -> key);
    return new Receipts(count, false) {
      @Override
      void tick(long number) {
        int key = (int) (number % keys);
        if (number > next[key]) {
          throw new IllegalStateException(
              "message %d overtook message %d, which has the same key"
                  .formatted(number, next[key]));
        }
        next[key] = Math.max(next[key], number + keys);
        super.tick(number);
      }
    };
  }

  /** Receipts for a topic that gets every {@code step}th message, {@code count} in all. */
  static Receipts ofEvery(int step, long count) {
    return new Receipts(count, false) {
      @Override
      void tick(long number) {
        super.tick(number / step);
      }
    };
  }

  /** Records the delivery of a message numbered from 0 to count - 1. */
  void tick(long number) {
    int word = (int) (number >> BITS);
    long bit = 1L << number;
    if ((seen[word] & bit) != 0) {
      duplicates++;
      return;
    }
    seen[word] |= bit;
    received++;
    if (number > highest) {
      highest = number;
    } else {
      reordered++;
    }
  }

  final long missing() {
    return count - received;
  }

  /**
   * Adds the reordered messages to a measurement; fails unless each message arrived exactly once.
   */
  final Measurement verified(Measurement measurement) {
    verify();
    return ordered ? measurement.withReordered(reordered) : measurement;
  }

  final void verify() {
    if (missing() > 0 || duplicates > 0) {
      throw new IllegalStateException(
          "of %d messages, %d were lost and %d duplicated".formatted(count, missing(), duplicates));
    }
  }
}
