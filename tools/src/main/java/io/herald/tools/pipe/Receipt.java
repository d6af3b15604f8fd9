package io.herald.tools.pipe;

import java.time.Duration;

/**
 * Reports the outcome of an item to its input. One method is called for each item, on any thread.
 */
public interface Receipt {
  /** Ignores the outcome. */
  Receipt NONE = new Receipt() {};

  /** The output has stored the item, or a step has dropped it. */
  default void stored() {}

  /**
   * The output refused the item for now.
   *
   * @param delay time until the next attempt
   * @return false if the input cannot offer it again; then the pipe itself retries
   */
  default boolean later(Duration delay) {
    return false;
  }

  /**
   * The item was rejected for good. The input must keep it elsewhere, in its original form, because
   * steps may have encrypted or enlarged it.
   */
  default void impossible(String reason) {}
}
