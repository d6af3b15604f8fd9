package io.herald.broker.request;

import io.herald.broker.wire.NodeMessage;
import io.herald.protocol.error.ErrorCode;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/** The broker refuses a request. It has no stack trace, because it is an answer and not a crash. */
public final class BrokerException extends RuntimeException implements NodeMessage {
  private static final long serialVersionUID = 1L;

  public enum Reason {
    TOPIC_NOT_FOUND,
    CHANNEL_NOT_FOUND,
    /** The topic exists but is not ordered, as the request demands. */
    NOT_ORDERED,
    TOO_MANY_CONSUMERS,
    /** Nothing is stored, nor will be, so it is safe to repeat the request. */
    NOT_STORED,
    /** The messages or the change may be stored or not. Publishers need a key to repeat them. */
    OUTCOME_UNKNOWN,
    EXITING,
    /** The request is invalid; the message says what would be valid. */
    INVALID,
    CHANNEL_EXISTS,
    PARTITION_NOT_FOUND,
    /** There is no such message. It never existed, or is no longer stored. */
    MESSAGE_NOT_FOUND,
    /** The message is not deferred; the exception says what state it is in. */
    MESSAGE_NOT_DEFERRED,
    /** A partition does not answer, or cannot at the moment; the message says which. */
    NOT_AVAILABLE
  }

  private final Reason reason;

  public BrokerException(Reason reason, String message) {
    super(message, null, false, false);
    this.reason = reason;
  }

  public static BrokerException notStored(String why) {
    return new BrokerException(Reason.NOT_STORED, why);
  }

  /** Something may be stored or not; {@code why} ends the sentence. */
  public static BrokerException unknown(String why) {
    return new BrokerException(Reason.OUTCOME_UNKNOWN, ErrorCode.OUTCOME_UNKNOWN + ": " + why);
  }

  public static BrokerException noTopic() {
    return new BrokerException(Reason.TOPIC_NOT_FOUND, "no such topic");
  }

  public static BrokerException noChannel() {
    return new BrokerException(Reason.CHANNEL_NOT_FOUND, "no such channel");
  }

  public static BrokerException channelExists() {
    return new BrokerException(Reason.CHANNEL_EXISTS, "the channel exists");
  }

  /**
   * Converts this refusal if a part of the request has already been stored, because then it no
   * longer means that nothing is stored.
   */
  public BrokerException afterStoring() {
    return switch (reason) {
      case NOT_STORED, NOT_AVAILABLE, EXITING -> unknown(getMessage());
      default -> this;
    };
  }

  /** Applies {@link #afterStoring()} to the failure of a step that follows a stored one. */
  public static <T> CompletionStage<T> afterStoring(CompletionStage<T> step) {
    return step.exceptionallyCompose(
        failure -> {
          Throwable cause = unwrap(failure);
          return CompletableFuture.failedStage(
              cause instanceof BrokerException refusal ? refusal.afterStoring() : cause);
        });
  }

  /** The failure of a stage, without the wrapper that dependent stages get. */
  public static Throwable unwrap(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? unwrap(failure.getCause())
        : failure;
  }

  public Reason reason() {
    return reason;
  }
}
