package io.herald.cluster.leadership;

import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.Behaviors;

/**
 * Thrown when this node may no longer lead a shard, so that an actor's last write to it cannot be
 * trusted. The actor stops, and restarts from the store if the node leads the shard again.
 */
public final class LeadershipLostException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public LeadershipLostException() {
    super("this node may no longer lead the shard", null, false, false); // no stack trace
  }

  public static void check(LeaderEpoch leaderEpoch) {
    if (!leaderEpoch.isValid()) {
      throw new LeadershipLostException();
    }
  }

  /** Wraps an actor so that this exception stops it without a log entry. */
  public static <T> Behavior<T> expectedBy(Behavior<T> actor) {
    return Behaviors.supervise(actor)
        .onFailure(
            LeadershipLostException.class, SupervisorStrategy.stop().withLoggingEnabled(false));
  }
}
