package io.herald.tools.pipe;

import java.time.Duration;
import java.util.Optional;

/** Changes or drops items between input and output. Called by one thread at a time, in order. */
@FunctionalInterface
public interface Step {
  /** The item cannot be processed, for example because it is not JSON. */
  final class ImpossibleException extends Exception {
    private static final long serialVersionUID = 1L;

    public ImpossibleException(String reason) {
      super(reason);
    }
  }

  /**
   * Reads files and checks options. Called once, before the first item.
   *
   * @throws Exception if it cannot work; the message is shown to the user
   */
  default void start() throws Exception {}

  /**
   * Changes an item.
   *
   * @return the item, a changed copy, or nothing if it is to be dropped
   * @throws ImpossibleException if it cannot be changed; it is treated like one that the output
   *     rejects for good, and so is an item that causes any other exception
   */
  Optional<Item> apply(Item item) throws ImpossibleException;

  /**
   * How long the item that has just passed has to wait before it goes on; all behind it wait, too.
   * Steps never block: the pipe waits for them without a thread.
   */
  default Duration delay() {
    return Duration.ZERO;
  }
}
