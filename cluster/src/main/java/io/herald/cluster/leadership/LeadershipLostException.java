package io.herald.cluster.leadership;

import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.Behaviors;

/**
 * Thrown when this node may no longer lead the shard to which an actor has just written, so that
 * the write cannot be trusted. The actor fails, and restarts from the store when the node leads the
 * shard again.
 */
public final class LeadershipLostException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public LeadershipLostException() {
    super(
        "this node may no longer lead the shard",
        null,
        false,
        false); // expected, so a stack trace is useless
  }

  /** Throws unless the leadership is valid now. */
  public static void check(LeaderEpoch leaderEpoch) {
    if (!leaderEpoch.isValid()) {
      throw new LeadershipLostException();
    }
  }

  /**
   * Wraps an actor so that this exception stops it without a log entry. Its watcher handles that.
   */
  public static <T> Behavior<T> expectedBy(Behavior<T> actor) {
    return Behaviors.supervise(actor)
        .onFailure(
            LeadershipLostException.class, SupervisorStrategy.stop().withLoggingEnabled(false));
  }
}
