package io.herald.tools.pipe;

import io.herald.common.concurrent.Failures;
import io.herald.common.tls.CertificateExpiry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** Destination of the items of a pipe. */
public interface Output {
  /**
   * An item that was not stored.
   *
   * @param item the item
   * @param reason a human-readable explanation
   * @param fault determines whether the item is rejected, retried or finished
   */
  record Failure(Item item, String reason, Fault fault) {
    /** An item that has already passed through the destination. */
    public static Failure skipped(Item item) {
      return new Failure(item, "it has passed through the destination", Fault.NONE);
    }
  }

  /**
   * The output is permanently unavailable, for example because the reader closed standard output.
   */
  final class GoneException extends IOException {
    private static final long serialVersionUID = 1L;

    /** The reader wants no more items, which is not an error. */
    public GoneException(String message) {
      super(message);
    }

    /** An error, after which the output cannot continue. */
    public GoneException(String message, IOException cause) {
      super(message, cause);
    }

    /** Whether a pipe's failure, which may be null, only means that the reader has had enough. */
    public static boolean isNormal(Throwable failure) {
      Throwable reason = Failures.unwrap(failure);
      return reason instanceof GoneException && reason.getCause() == null;
    }
  }

  /**
   * The destination has rejected a whole write because of its size or one of its items. The pipe
   * writes smaller batches, and rejects a single item with this message.
   */
  final class RejectedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public RejectedException(String message) {
      super(message);
    }
  }

  /**
   * The destination has failed a whole write, either because of one item or because it is broken.
   * The pipe writes smaller batches, and retries a single item later, while the others continue.
   */
  final class ServerErrorException extends IOException {
    private static final long serialVersionUID = 1L;

    public ServerErrorException(String message) {
      super(message);
    }
  }

  /**
   * The destination has refused a whole write, either because of one item or because it refuses
   * every request. The pipe writes smaller batches; a single item is a {@link Fault#SUSPECT}.
   */
  final class BadRequestException extends IOException {
    private static final long serialVersionUID = 1L;

    public BadRequestException(String message) {
      super(message);
    }
  }

  /**
   * The destination has closed the connection during a write, or has not responded in time. The
   * pipe writes smaller batches; a single item is {@link Fault#UNANSWERED}.
   */
  final class UnansweredException extends IOException {
    private static final long serialVersionUID = 1L;

    public UnansweredException(String message) {
      super(message);
    }
  }

  /** The destination cannot accept a write now, and has said for how long. */
  final class RetryLaterException extends IOException {
    private static final long serialVersionUID = 1L;

    private final Duration delay;

    /** The pipe waits for the delay, if it exceeds the usual backoff. */
    public RetryLaterException(String message, Duration delay) {
      super(message);
      this.delay = delay;
    }

    Duration delay() {
      return delay;
    }
  }

  /**
   * Checks the options, without side effects: the output may never open.
   *
   * @throws Exception if they are invalid; the message is shown to the user
   */
  default void check() throws Exception {}

  /**
   * Called once, before the first write and before the input starts.
   *
   * @throws Exception if it cannot be opened with its options; the message is shown to the user
   */
  default void open() throws Exception {}

  /**
   * When the certificates and CAs that it uses expire. Called periodically while the pipe runs.
   *
   * @throws IOException if a file has become unusable
   */
  default List<CertificateExpiry> certificates() throws IOException {
    return List.of();
  }

  /**
   * Stores items. Must not block; blocking outputs extend {@link BlockingOutput}.
   *
   * @param items the queued items, in order; at least one, at most {@link #batchMax}
   * @return completes when the items are durable (fsynced, acknowledged or indexed), with those
   *     that were not stored. Fails with an {@link IOException} if the destination is unreachable,
   *     and all items are then retried with backoff. After any other failure, the pipe writes
   *     smaller batches until it has isolated an item, which it rejects or retries according to the
   *     {@link Fault}.
   */
  CompletionStage<List<Failure>> write(List<Item> items);

  /**
   * The part of the destination that stores an item, such as an index, a topic or a file; empty if
   * the destination has no parts. If {@link #write} returns an item with {@link Fault#DESTINATION},
   * that item and the later ones of its target wait in order, while other targets continue. That
   * one target accepts items says nothing about a {@link Fault#SUSPECT} in another.
   */
  default String target(Item item) {
    return "";
  }

  /** Maximum items per write. */
  default int batchMax() {
    return 1_000;
  }

  /** Maximum concurrent writes; with more than one, only items with the same key stay in order. */
  default int parallelism() {
    return 1;
  }

  /** Whether a write must wait for earlier writes that contain one of its keys. */
  default boolean needsKeyOrder() {
    return parallelism() > 1;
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
   * An output whose files may be moved by an external tool such as logrotate, which then sends
   * SIGHUP.
   */
  interface Reopening {
    /** Closes the current files and opens new ones. May be called on any thread; does not block. */
    void reopen();
  }
}
