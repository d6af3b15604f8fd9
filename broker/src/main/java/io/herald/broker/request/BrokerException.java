package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;
import io.herald.common.concurrent.Failures;
import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import io.herald.protocol.error.ErrorCode;
import java.io.NotSerializableException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** A request was rejected or has failed. This is not a crash, so it has no stack trace. */
public final class BrokerException extends RuntimeException implements NodeMessage {
  private static final long serialVersionUID = 1L;

  public enum Reason {
    TOPIC_NOT_FOUND,
    CHANNEL_NOT_FOUND,
    /** The request requires an ordered topic, but the existing topic is unordered. */
    NOT_ORDERED,
    TOO_MANY_CONSUMERS,
    /** Nothing was or will be stored, so it is safe to retry. */
    NOT_STORED,
    /** The write may or may not be stored. Only a deduplication key makes a retry safe. */
    OUTCOME_UNKNOWN,
    EXITING,
    /** The request is invalid. The error text says which input is valid. */
    INVALID,
    /** The request would write to a topic that the caller may not publish to. */
    FORBIDDEN,
    CHANNEL_EXISTS,
    PARTITION_NOT_FOUND,
    /** The request would discard unfinished messages. The error text says how many. */
    CONFIRMATION_REQUIRED,
    /** The segments were uploaded to a different archive than the one that this node uses. */
    DIFFERENT_ARCHIVE,
    /** The message never existed or is no longer stored. */
    MESSAGE_NOT_FOUND,
    /** The message is not deferred. The exception reports its actual state. */
    MESSAGE_NOT_DEFERRED,
    /** The message is not blocking its ordering key. The error text gives the message's state. */
    MESSAGE_NOT_BLOCKED,
    /** A partition is unresponsive or temporarily unavailable. The error text names it. */
    NOT_AVAILABLE,
    SCHEDULE_NOT_FOUND
  }

  private final Reason reason;
  private final String beforeRetained;

  public BrokerException(Reason reason, String message) {
    this(reason, message, null);
  }

  private BrokerException(Reason reason, String message, String beforeRetained) {
    super(message, null, false, false);
    this.reason = reason;
    this.beforeRetained = beforeRetained;
  }

  /** The rejection of a {@code time} or an {@code offset} that precedes the retained messages. */
  public static BrokerException beforeRetained(String kind, String message) {
    return new BrokerException(Reason.INVALID, message, kind);
  }

  /** The kind of such a position. It is not sent to other nodes, which never check a position. */
  public Optional<String> beforeRetained() {
    return Optional.ofNullable(beforeRetained);
  }

  public static BrokerException notStored(String why) {
    return new BrokerException(Reason.NOT_STORED, why);
  }

  /** The error for a write that may or may not be stored. */
  public static BrokerException unknown(String why) {
    return new BrokerException(Reason.OUTCOME_UNKNOWN, ErrorCode.OUTCOME_UNKNOWN + ": " + why);
  }

  public static BrokerException noTopic() {
    return new BrokerException(Reason.TOPIC_NOT_FOUND, "no such topic");
  }

  public static BrokerException noPartition(int partition, int count) {
    return new BrokerException(
        Reason.PARTITION_NOT_FOUND,
        "partition %d: the topic has partitions 0 to %d".formatted(partition, count - 1));
  }

  public static BrokerException noChannel() {
    return new BrokerException(Reason.CHANNEL_NOT_FOUND, "no such channel");
  }

  public static BrokerException noSchedule() {
    return new BrokerException(Reason.SCHEDULE_NOT_FOUND, "no such schedule");
  }

  /** The rejection of a feature that the nodes of an earlier release would not understand. */
  public static BrokerException needs(DataFormat format) {
    return notStored(
        "this needs data format %d, which turns on once all nodes are upgraded; see herald status"
            .formatted(format.number()));
  }

  public static BrokerException channelExists() {
    return new BrokerException(Reason.CHANNEL_EXISTS, "the channel already exists");
  }

  /** Call this if a write has already succeeded: "nothing was stored" becomes "outcome unknown". */
  public BrokerException afterStoring() {
    return switch (reason) {
      case NOT_STORED, NOT_AVAILABLE, EXITING -> unknown(getMessage());
      default -> this;
    };
  }

  /** Applies {@link #afterStoring()} to the failure of a step that follows a successful write. */
  public static <T> CompletionStage<T> afterStoring(CompletionStage<T> step) {
    return step.exceptionallyCompose(
        failure -> {
          Throwable cause = Failures.unwrap(failure);
          return CompletableFuture.failedStage(
              cause instanceof BrokerException error ? error.afterStoring() : cause);
        });
  }

  /** Whether a future has failed for this reason; false for null. */
  public static boolean hasReason(Throwable failure, Reason reason) {
    return Failures.unwrap(failure) instanceof BrokerException error && error.reason == reason;
  }

  /** Completes with {@code result} if the step fails for the {@code expected} reason. */
  public static <T> CompletionStage<T> recover(CompletionStage<T> step, Reason expected, T result) {
    return step.exceptionallyCompose(
        failure ->
            hasReason(failure, expected)
                ? CompletableFuture.completedStage(result)
                : CompletableFuture.failedStage(failure));
  }

  /** Why a stored event is intact but cannot be decoded, if that has caused the failure. */
  public static Optional<String> decodingProblem(Throwable failure) {
    for (Throwable each = failure; each != null; each = each.getCause()) {
      if (each instanceof NotSerializableException) {
        return Optional.of(String.valueOf(LaterFormatException.messageOf(each)));
      }
    }
    return Optional.empty();
  }

  public Reason reason() {
    return reason;
  }
}
