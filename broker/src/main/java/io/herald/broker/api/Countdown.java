package io.herald.broker.api;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.cluster.runtime.Timeouts;
import java.time.Duration;
import java.util.function.Consumer;

/** Replies once, after a given number of confirmations. */
public final class Countdown {
  /** Stops the actor once no caller can still be waiting for the reply. */
  private static final Duration LIMIT = Timeouts.HTTP_REQUEST.multipliedBy(5);

  private enum TooLate {
    INSTANCE
  }

  private Countdown() {}

  public static Behavior<Done> create(int count, ActorRef<Done> replyTo) {
    return Behaviors.<Object>setup(
            context -> {
              context.setReceiveTimeout(LIMIT, TooLate.INSTANCE);
              return counting(count, replyTo);
            })
        .narrow();
  }

  private static Behavior<Object> counting(int left, ActorRef<Done> replyTo) {
    if (left == 0) {
      replyTo.tell(Done.getInstance());
      return Behaviors.stopped();
    }
    return Behaviors.receiveMessage(
        told -> told == TooLate.INSTANCE ? Behaviors.stopped() : counting(left - 1, replyTo));
  }

  /** Handles a single message and stops. */
  public static <M> Behavior<M> one(Consumer<M> handler) {
    return Behaviors.receiveMessage(
        message -> {
          handler.accept(message);
          return Behaviors.stopped();
        });
  }
}
