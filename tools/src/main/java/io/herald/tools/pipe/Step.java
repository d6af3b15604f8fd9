package io.herald.tools.pipe;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** Changes or drops items between input and output. Called by one thread at a time, in order. */
@FunctionalInterface
public interface Step {
  /** The item cannot be processed, for example because it is not JSON. */
  final class RejectedException extends Exception {
    private static final long serialVersionUID = 1L;

    public RejectedException(String reason) {
      super(reason);
    }
  }

  /** Takes out of a rejected line what the steps remove or encrypt. Thread-safe. */
  @FunctionalInterface
  interface Concealment {
    /** Stands for steps that hide nothing. */
    Concealment NONE = line -> line;

    /** Ends a line whose rest is missing. */
    String CUT = " [cut]";

    /** The line may be malformed or incomplete. After an exception, none of it is saved. */
    byte[] apply(byte[] line) throws IOException, RejectedException;
  }

  /**
   * Reads files and checks options. Called once, before the first item.
   *
   * @throws Exception if the step cannot start; the message is shown to the user
   */
  default void start() throws Exception {}

  /**
   * Transforms an item.
   *
   * @return the item, a modified copy, or empty to drop it
   * @throws RejectedException if the item cannot be processed; it is then permanently rejected, as
   *     is an item that causes any other exception
   */
  Optional<Item> apply(Item item) throws RejectedException;

  /**
   * How long to delay the item that has just passed; later items wait as well. Steps never block:
   * the pipe waits asynchronously.
   */
  default Duration delay() {
    return Duration.ZERO;
  }

  /** Adds what this step hides to what the {@code later} steps hide. Called after the start. */
  default Concealment concealment(Concealment later) {
    return later;
  }

  /** Called after the last item. */
  default void end() {}
}
