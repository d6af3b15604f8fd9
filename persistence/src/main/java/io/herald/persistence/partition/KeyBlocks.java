package io.herald.persistence.partition;

import java.util.List;
import java.util.stream.Stream;

/**
 * Lists the logs to which a partition has moved its publishers' older deduplication keys, which
 * would make its manifest and its snapshots too large. Immutable.
 *
 * @param next the number of the next block, whose log may exist without being listed
 * @param all oldest first
 */
public record KeyBlocks(long next, List<Block> all) {
  public static final KeyBlocks NONE = new KeyBlocks(0, List.of());

  /**
   * One log, whose last event has the keys.
   *
   * @param endOffset only its keys below this offset count
   * @param lastMillis the time of its newest key, in epoch milliseconds
   */
  public record Block(long number, long endOffset, long lastMillis) {}

  /** Publishers' keys below this offset are in a block, or have expired. */
  public long endOffset() {
    return all.isEmpty() ? 0 : all.get(all.size() - 1).endOffset();
  }

  /** Adds the next block, which has these keys. */
  public KeyBlocks with(KeyLog keys) {
    var block = new Block(next, keys.endOffset(), keys.lastMillis());
    return new KeyBlocks(next + 1, Stream.concat(all.stream(), Stream.of(block)).toList());
  }

  public KeyBlocks without(List<Block> deleted) {
    return new KeyBlocks(next, all.stream().filter(each -> !deleted.contains(each)).toList());
  }

  /** Without the keys from an offset on, because the log has lost their messages. */
  public KeyBlocks below(long offset) {
    return new KeyBlocks(
        next,
        all.stream()
            .map(each -> new Block(each.number, Math.min(each.endOffset, offset), each.lastMillis))
            .toList());
  }
}
