package io.herald.apps.admin;

import java.util.List;
import java.util.stream.Collectors;

/** A request to a node failed; the message is printed as one line. */
public final class NodeException extends Exception {
  /** The exit code if some nodes did not respond. */
  static final int INCOMPLETE = 3;

  private static final int FAILED = 1;
  private static final long serialVersionUID = 1L;

  private final int exitCode;

  NodeException(String problem) {
    this(problem, null);
  }

  NodeException(String problem, Throwable cause) {
    this(problem, cause, FAILED);
  }

  private NodeException(String problem, Throwable cause, int exitCode) {
    super(problem, cause);
    this.exitCode = exitCode;
  }

  /**
   * A partial failure: the nodes that responded have applied the request, and their results were
   * printed.
   */
  static NodeException incomplete(String problems) {
    return new NodeException("incomplete: " + problems, null, INCOMPLETE);
  }

  /** Combines failures into one line; the result is incomplete only if all of them are. */
  static NodeException of(List<NodeException> failures) {
    String problems =
        failures.stream().map(Throwable::getMessage).distinct().collect(Collectors.joining("; "));
    int exitCode = failures.stream().mapToInt(NodeException::exitCode).min().orElseThrow();
    return new NodeException(problems, failures.get(0), exitCode);
  }

  public int exitCode() {
    return exitCode;
  }
}
