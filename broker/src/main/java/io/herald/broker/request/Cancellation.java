package io.herald.broker.request;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Tells the code that serves a request that its client has disconnected. Code that waits registers
 * an action, and code that runs in steps checks between the steps. Thread-safe.
 */
public final class Cancellation {
  /** For work that must complete, or that has no client. It ignores all signals. */
  public static final Cancellation NONE = new Cancellation();

  /**
   * How long a publish keeps waiting for its topic to open, even if its client has disconnected.
   * Scripts publish to a new topic and close the connection without reading the reply, which works
   * with nsqd.
   */
  public static final Duration TOPIC_GRACE = Duration.ofSeconds(10);

  public enum Signal {
    /** The client has closed or half-closed its connection, so its request must stop waiting. */
    INPUT_ENDED,
    /** The client cannot receive a response. Implies {@link #INPUT_ENDED}. */
    CLOSED
  }

  private Map<Runnable, Signal> actions; // null until needed, because most requests never wait
  private volatile Signal latest; // null while the client is connected

  /** The error of canceled work that has stored nothing. */
  public static BrokerException error() {
    return BrokerException.notStored(
        "the client closed its connection while the request was waiting; nothing is stored");
  }

  /** Whether this signal, or one that implies it, has been given. */
  public boolean has(Signal signal) {
    Signal given = latest;
    return given == signal || given == Signal.CLOSED;
  }

  /** Whether the client is known to be gone. */
  public boolean isCanceled() {
    return has(Signal.CLOSED);
  }

  public void cancel() {
    signal(Signal.CLOSED);
  }

  /** Gives a signal, and runs the actions registered for it on the calling thread. Idempotent. */
  public void signal(Signal signal) {
    if (!equals(NONE)) {
      takeDue(signal).forEach(Runnable::run);
    }
  }

  private synchronized List<Runnable> takeDue(Signal signal) {
    latest = isCanceled() ? latest : signal;
    if (actions == null) {
      return List.of();
    }
    List<Runnable> due =
        actions.keySet().stream().filter(action -> has(actions.get(action))).toList();
    due.forEach(actions::remove);
    return due;
  }

  /** Runs an action, which must not block, as soon as the signal has been given. */
  public void on(Signal signal, Runnable action) {
    if (!equals(NONE) && !tryAdd(signal, action)) {
      action.run();
    }
  }

  /** Like {@link #on}, but drops the action when the work completes. */
  public void during(CompletionStage<?> work, Signal signal, Runnable action) {
    if (!equals(NONE)) {
      on(signal, action);
      var unused = work.whenComplete((done, failure) -> remove(action));
    }
  }

  /** Fails {@code work} with {@link #error} if the signal arrives first. Returns {@code work}. */
  public <T> CompletableFuture<T> failing(CompletableFuture<T> work, Signal signal) {
    during(work, signal, () -> work.completeExceptionally(error()));
    return work;
  }

  private synchronized boolean tryAdd(Signal signal, Runnable action) {
    if (has(signal)) {
      return false;
    }
    actions = actions == null ? new HashMap<>() : actions;
    actions.put(action, signal);
    return true;
  }

  private synchronized void remove(Runnable action) {
    if (actions != null) {
      actions.remove(action);
    }
  }

  /** Drops all actions, and the memory that they refer to, because the request has ended. */
  public synchronized void clear() {
    actions = null;
  }
}
