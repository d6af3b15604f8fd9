package io.herald.http.response;

import akka.http.scaladsl.model.EntityStreamException;
import akka.http.scaladsl.model.EntityStreamSizeException;
import akka.stream.AbruptStageTerminationException;
import io.herald.broker.limit.PublishLimitException;
import io.herald.broker.request.BrokerException;
import io.herald.common.text.Tokens;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An error response. It has no stack trace, because it is an expected outcome. nsqd's endpoints
 * return it in nsqd's form, {@code {"message":"INVALID_ARG_TOPIC"}}. Herald's own endpoints return
 * a machine-readable code and a human-readable message: {@code
 * {"code":"INVALID_ARG_TOPIC","message":"topic: must be …"}}.
 */
public final class HttpError extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private static final String NAME = ": must be 1 to 64 letters, digits, '.', '_' or '-'";

  /** Human-readable messages for nsqd's error codes. */
  private static final Map<String, String> SENTENCES =
      Map.ofEntries(
          Map.entry("MISSING_ARG_TOPIC", "topic: missing; add topic=NAME"),
          Map.entry("INVALID_ARG_TOPIC", "topic" + NAME),
          Map.entry("MISSING_ARG_CHANNEL", "channel: missing; add channel=NAME"),
          Map.entry("INVALID_ARG_CHANNEL", "channel" + NAME),
          Map.entry("MISSING_ARG_NODE", "node: missing; add node=ADDRESS"),
          Map.entry("INVALID_TOPIC", "topic" + NAME),
          Map.entry("INVALID_PARTITION_NUM", "partition_num: must be 1 to 1024"),
          Map.entry("INVALID_ORDERED", "ordered: must be true or false"),
          Map.entry("INVALID_DEFER", "defer: must be milliseconds, up to --max-defer-timeout"),
          Map.entry("INVALID_OPTION", "there is no such option, or it cannot be changed"),
          Map.entry("MSG_EMPTY", "the message is empty"),
          Map.entry("MSG_TOO_BIG", "the message is larger than --max-msg-size"),
          Map.entry("NOT_FOUND", "there is no such endpoint"),
          Map.entry("METHOD_NOT_ALLOWED", "the endpoint does not support this method"),
          Map.entry("CHANNEL_EXISTS", "the channel already exists"),
          Map.entry("INVALID_REQUEST", "the query or the body is malformed"),
          Map.entry("INVALID_VALUE", "the body is not a valid value for this option"),
          Map.entry("BODY_TOO_BIG", "the body is too large for this endpoint"),
          Map.entry("TOPIC_NOT_FOUND", "there is no such topic"),
          Map.entry(
              "TOPIC_NOT_ORDERED",
              "the topic already exists and is not ordered; ordering can only be set when"
                  + " a topic is created"),
          Map.entry("CHANNEL_NOT_FOUND", "the topic has no such channel"),
          Map.entry("SCHEDULE_NOT_FOUND", "the topic has no such schedule"),
          Map.entry("UNAUTHORIZED", "the request needs a token: Authorization: Bearer TOKEN"),
          Map.entry("INVALID_TOKEN", "the token is invalid or has been revoked"),
          Map.entry(
              "FORBIDDEN", "this caller lacks the required role or has no access to this topic"),
          Map.entry("TIMEOUT", "the request timed out; try again"),
          Map.entry("EXITING", "the node is stopping; use another node"),
          Map.entry("INTERNAL_ERROR", "internal error; see this node's log"));

  /** A code, which nsqd's form may follow with an explanation. */
  private static final Pattern CODED = Pattern.compile("(?s)([A-Z][A-Z0-9_]+)(?: - (.+))?");

  private final int status;
  private final String code;
  private final transient Object details;
  private long retryAfterSeconds; // 0 = no Retry-After header

  /** Creates an error with one of nsqd's codes. */
  public HttpError(int status, String word) {
    this(status, word, word);
  }

  /**
   * Creates an error. {@code code} is machine-readable and stable; {@code message} is
   * human-readable.
   */
  public HttpError(int status, String code, String message) {
    this(status, code, message, null);
  }

  private HttpError(int status, String code, String message, Object details) {
    super(Tokens.mask(message), null, false, false); // it may quote the request
    this.status = status;
    this.code = Tokens.mask(code);
    this.details = details;
  }

  /** The 503 error for an exhausted client memory budget. */
  public static HttpError lowOnMemory() {
    return new HttpError(
        503, "NOT_AVAILABLE", "this node is low on memory for clients; try again later");
  }

  /** The 413 error for a body that would not fit even in an unused client memory budget. */
  public static HttpError tooBigForMemory() {
    return new HttpError(413, "BODY_TOO_BIG - larger than this node has memory for");
  }

  /**
   * The 400 error for an invalid parameter.
   *
   * @param message {@code NAME: must be …}
   */
  public static HttpError invalid(String message) {
    return new HttpError(400, "INVALID_ARG", message);
  }

  /**
   * The error for a request that timed out. A query can be retried (503); the outcome of a change
   * is unknown (504).
   */
  public static HttpError timedOut(boolean isQuery) {
    return isQuery
        ? new HttpError(503, "TIMEOUT")
        : ofBroker(BrokerException.unknown("the request timed out"));
  }

  /** Returns this error with additional fields, taken from a record. */
  public HttpError with(Object record) {
    return new HttpError(status, code, getMessage(), record);
  }

  /** Returns this error with another human-readable message. */
  public HttpError withMessage(String message) {
    HttpError error = new HttpError(status, code, message, details);
    error.retryAfterSeconds = retryAfterSeconds;
    return error;
  }

  public int status() {
    return status;
  }

  public String code() {
    return code;
  }

  /**
   * The code for Herald's error format. It differs from {@link #code} for an error in nsqd's form
   * that has an explanation after its code, or instead of it.
   */
  public String bareCode() {
    Matcher coded = CODED.matcher(code);
    if (coded.matches()) {
      return coded.group(1);
    }
    return switch (status) {
      case 400 -> "INVALID_ARG";
      case 503 -> "NOT_AVAILABLE";
      case 504 -> "OUTCOME_UNKNOWN";
      default -> "NODE_ERROR";
    };
  }

  /** The human-readable message for Herald's error format. */
  public String sentence() {
    Matcher coded = CODED.matcher(getMessage());
    if (!coded.matches()) {
      return getMessage();
    }
    return coded.group(2) != null ? coded.group(2) : SENTENCES.getOrDefault(code, getMessage());
  }

  /** The value of the Retry-After header; 0 = none. */
  public long retryAfterSeconds() {
    return retryAfterSeconds;
  }

  /** A record with additional fields, or null. */
  Object details() {
    return details;
  }

  /** Converts any failure to an error response; unexpected ones become 500. */
  public static HttpError of(Throwable failure) {
    Throwable cause = rootOf(failure);
    if (cause instanceof HttpError error) {
      return error;
    }
    if (cause instanceof BrokerException fromBroker) {
      return ofBroker(fromBroker);
    }
    if (cause instanceof PublishLimitException limit) {
      HttpError error = new HttpError(429, "RATE_LIMITED", limit.getMessage());
      error.retryAfterSeconds = limit.retryAfterSeconds();
      return error;
    }
    if (cause instanceof EntityStreamSizeException) {
      return new HttpError(413, "BODY_TOO_BIG");
    }
    if (cause instanceof EntityStreamException) { // malformed chunks, or a disconnected client
      return new HttpError(400, "INVALID_REQUEST");
    }
    if (cause instanceof TimeoutException) {
      return new HttpError(503, "TIMEOUT");
    }
    if (cause instanceof AbruptStageTerminationException
        || cause instanceof RejectedExecutionException) {
      return new HttpError(503, "EXITING");
    }
    return new HttpError(500, "INTERNAL_ERROR");
  }

  /** Unwraps a failure from the exceptions that completion stages add. */
  public static Throwable rootOf(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? rootOf(failure.getCause())
        : failure;
  }

  private static HttpError ofBroker(BrokerException failure) {
    String reason = failure.reason().name();
    return switch (failure.reason()) {
      case TOPIC_NOT_FOUND, CHANNEL_NOT_FOUND, SCHEDULE_NOT_FOUND -> new HttpError(404, reason);
      case INVALID ->
          invalid(failure.getMessage())
              .with(failure.beforeRetained().map(BeforeRetained::new).orElse(null));
      case FORBIDDEN -> new HttpError(403, reason, failure.getMessage());
      case CHANNEL_EXISTS -> new HttpError(409, reason);
      case CONFIRMATION_REQUIRED, DIFFERENT_ARCHIVE ->
          new HttpError(409, reason + " - " + failure.getMessage());
      case PARTITION_NOT_FOUND, MESSAGE_NOT_FOUND, MESSAGE_NOT_DEFERRED, MESSAGE_NOT_BLOCKED ->
          new HttpError(404, reason, failure.getMessage());
      case NOT_ORDERED -> new HttpError(409, "TOPIC_NOT_ORDERED");
      case EXITING -> new HttpError(503, reason);
      case OUTCOME_UNKNOWN -> new HttpError(504, reason, failure.getMessage());
        // nsqd has no code for these, so the message is the reason
      case NOT_STORED, NOT_AVAILABLE, TOO_MANY_CONSUMERS ->
          new HttpError(503, reason, failure.getMessage());
    };
  }
}
