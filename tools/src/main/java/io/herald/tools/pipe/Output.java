package io.herald.tools.pipe;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** Destination of the items of a pipe. */
public interface Output {
  /**
   * An item that was not stored.
   *
   * @param item which one
   * @param reason why, for people
   * @param isFinal whether it can never be stored; otherwise, it is retried
   */
  record Refusal(Item item, String reason, boolean isFinal) {}

  /** The output is gone for good, for example because the reader closed standard output. */
  final class GoneException extends IOException {
    private static final long serialVersionUID = 1L;

    public GoneException(String message) {
      super(message);
    }
  }

  /**
   * Checks the options, without side effects: the output may never open.
   *
   * @throws Exception if they cannot; the message is shown to the user
   */
  default void check() throws Exception {}

  /**
   * Called once, before the first write and before the input begins.
   *
   * @throws Exception if it cannot work as its options say; the message is shown to the user
   */
  default void open() throws Exception {}

  /**
   * Stores items. Does not block: {@link BlockingOutput} is for those that must.
   *
   * @param items what has piled up, in order; at least one, at most {@link #batchMax}
   * @return completes when they are durable (fsynced, acknowledged or indexed), with the refused
   *     ones. Fails with an {@link IOException} if the destination is unreachable; then all items
   *     are retried after a growing pause. Any other failure is blamed on an item ({@link
   *     MessageFault}): the pipe writes smaller batches until it has found it, and rejects it.
   */
  CompletionStage<List<Refusal>> write(List<Item> items);

  /** Maximum items per write. */
  default int batchMax() {
    return 1_000;
  }

  /** Maximum concurrent writes; with more than one, the order is lost. */
  default int parallelism() {
    return 1;
  }

  /**
   * Aborts a {@link #write} or {@link #close} that takes too long while the pipe is closing. Called
   * on another thread.
   */
  default void abandon() {}

  /** The destination in log lines: {@code http://search:9200}. */
  @Override
  String toString();

  /** Called once, after the last write. */
  default void close() throws Exception {}

  /**
   * An output whose files may be moved away by others, such as logrotate, which then send SIGHUP.
   */
  interface Reopening {
    /** Finishes its files and begins new ones. Called on any thread; does not wait. */
    void reopen();
  }
}
