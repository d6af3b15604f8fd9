package io.herald.broker.delivery;

import io.herald.config.OrderBy;

/**
 * How a channel orders its messages.
 *
 * @param by the source of the keys
 * @param waitsForFlush whether a key's next message waits until the previous one is stored as
 *     finished, so that a crash can repeat only the last message of a key
 * @param blocksOnFailure whether a message that has used up its attempts blocks its key instead of
 *     being dead-lettered
 */
public record Order(OrderBy by, boolean waitsForFlush, boolean blocksOnFailure) {

  /**
   * Whether it is useful to read past a message that waits for its key. It is not if the whole
   * partition is ordered, because all messages then share one key.
   */
  boolean readsAhead() {
    return by.kind() != OrderBy.Kind.PARTITION;
  }
}
