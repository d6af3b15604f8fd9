package io.herald.tools.pipe;

import java.time.Duration;

/**
 * Reports the outcome of an item to its input. Each item has one outcome, reported on any thread.
 */
public interface Receipt {
  /** Ignores the outcome. */
  Receipt NONE = new Receipt() {};

  /** Whether the item is a broker's message, whose timestamp is the time of its publish. */
  default boolean isFromBroker() {
    return false;
  }

  /** The ID of the Herald site that delivered the item; empty for any other source. */
  default String siteId() {
    return "";
  }

  /** The topic that delivered the item, even if a step has renamed it; empty if none did. */
  default String sourceTopic() {
    return "";
  }

  /** The output has stored or skipped the item, or a step has dropped it. */
  default void stored() {}

  /**
   * The pipe gives the item back for a reason that is not its fault, such as a stop or an outage.
   *
   * @param delay time until the next attempt
   * @return false if the input cannot offer it again, in which case the pipe retries it
   */
  default boolean postpone(Duration delay) {
    return false;
  }

  /** Like {@link #postpone}, but the item may have caused the failure, and uses an attempt. */
  default boolean retry(Duration delay) {
    return postpone(delay);
  }

  /**
   * The item was permanently rejected. The input must save it elsewhere, in its original form,
   * because steps may have encrypted or enlarged it.
   */
  default void rejected(String reason) {}

  /**
   * The pipe ends with an error and without storing the item, which may be valid. An input that
   * cannot read it again after a restart must save it.
   */
  default void abandoned(String reason) {}
}
