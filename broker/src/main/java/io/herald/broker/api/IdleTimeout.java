package io.herald.broker.api;

import akka.actor.typed.ActorSystem;
import java.time.Duration;

/** How long a topic or partition runs without clients or due work before it is passivated. */
public final class IdleTimeout {
  public static final String PATH = "herald.topic-idle-timeout";

  private IdleTimeout() {}

  public static Duration of(ActorSystem<?> system) {
    return system.settings().config().getDuration(PATH);
  }
}
