package io.herald.apps.api;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.response.BeforeRetained;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;

/** A request to a node failed; the message is printed as one line. */
public final class NodeException extends Exception {
  /** The exit code if some nodes did not respond, or report that some topics are unavailable. */
  public static final int INCOMPLETE = 3;

  /** The exit code of a status command that has shown a problem. */
  public static final int PROBLEMS = 4;

  private static final int FAILED = 1;
  private static final long serialVersionUID = 1L;

  private final int exitCode;
  private int status; // the HTTP status; 0 if there was no response
  private String code = "";
  private transient BeforeRetained beforeRetained; // null if the error has no such field
  private boolean awaitsToken;
  private long retryAfterSeconds; // 0 if the response had no Retry-After header

  public NodeException(String problem) {
    this(problem, null);
  }

  public NodeException(String problem, Throwable cause) {
    this(problem, cause, FAILED);
  }

  private NodeException(String problem, Throwable cause, int exitCode) {
    super(problem, cause);
    this.exitCode = exitCode;
  }

  /** A partial failure: only some nodes responded, and their results were printed. */
  public static NodeException incomplete(String problems) {
    return new NodeException("incomplete: " + problems, null, INCOMPLETE);
  }

  static NodeException ofResponse(int status, String code, JsonNode error, String problem) {
    NodeException failure = new NodeException(problem);
    failure.status = status;
    failure.code = code;
    failure.beforeRetained = BeforeRetained.of(error);
    return failure;
  }

  NodeException retryAfter(long seconds) {
    retryAfterSeconds = seconds;
    return this;
  }

  /** Marks the rejection of a token that has worked before, and whose file may be replaced. */
  NodeException duringRotation(boolean isPossible) {
    awaitsToken = isPossible && status == 401;
    return this;
  }

  /** Whether the token is being rotated: the file and the node do not change at the same moment. */
  public boolean awaitsToken() {
    return awaitsToken;
  }

  /** The seconds to wait if a publish has exceeded its topic's limit; otherwise 0. */
  long rateLimitedSeconds() {
    return status == 429 ? retryAfterSeconds : 0;
  }

  public boolean isNotFound() {
    return code.matches("(TOPIC|CHANNEL)_NOT_FOUND");
  }

  /** Whether the node needs all of a backup's positions. */
  public boolean isUnknownPoint() {
    return code.equals("POINT_NOT_FOUND");
  }

  /** Whether the requested item was not found, but may be on a node that did not respond. */
  public boolean isOnSilentNode() {
    return code.equals("NODE_UNAVAILABLE");
  }

  /** Whether the node rejected the request for a reason that waiting will not fix. */
  public boolean isPermanent() {
    return status / 100 == 4 && !code.endsWith("_NOT_FOUND") && !awaitsToken;
  }

  /** Whether the node changed nothing, and may accept the request later. */
  public boolean isUnavailable() {
    return status == 503 || awaitsToken;
  }

  /** Whether a freeze or an unfreeze has been started, and continues on the node. */
  public boolean isPending() {
    return code.endsWith("FREEZE_PENDING");
  }

  /** Whether an operator has unfrozen the site despite a promotion. */
  public boolean isOverruled() {
    return code.equals("PROMOTION_OVERRULED");
  }

  /** Whether the node does not know if it has applied the request. */
  public boolean isOutcomeUnknown() {
    return status == 504;
  }

  /** Whether repeating the request may succeed; the request must be safe to repeat. */
  public boolean isTemporary() {
    return isUnavailable() || isOutcomeUnknown() || getCause() instanceof IOException;
  }

  /** Whether the node changed nothing, because the request would discard unfinished messages. */
  public boolean needsConfirmation() {
    return code.startsWith("CONFIRMATION_REQUIRED");
  }

  /** Whether the node changed nothing, because the request is invalid or breaks a rule. */
  public boolean isInvalid() {
    return status == 400;
  }

  /** Whether a requested time is older than the topic's oldest message. */
  public boolean isBeforeOldest() {
    return new BeforeRetained("time").equals(beforeRetained);
  }

  /** Joins failures into one line. The result has the lowest of their exit codes. */
  public static NodeException of(List<NodeException> failures) {
    String problems =
        failures.stream().map(Throwable::getMessage).distinct().collect(Collectors.joining("; "));
    int exitCode = failures.stream().mapToInt(NodeException::exitCode).min().orElseThrow();
    return new NodeException(problems, failures.get(0), exitCode);
  }

  public int exitCode() {
    return exitCode;
  }
}
