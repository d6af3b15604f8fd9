package io.herald.broker.api;

import akka.actor.typed.ActorSystem;
import java.time.Duration;

/** How long a topic or partition may stay unused before its actor stops to save memory. */
public final class IdleTimeout {
  public static final String PATH = "herald.topic-idle-timeout";

  private IdleTimeout() {}

  public static Duration of(ActorSystem<?> system) {
    return system.settings().config().getDuration(PATH);
  }
}
