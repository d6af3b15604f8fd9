package io.herald.broker.connection;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.auth.Authenticator;
import io.herald.config.AuthSettings.Auth;
import java.time.Duration;

/** Checks {@code --auth-file} for changes, on a thread that may block. */
public final class CallerFileReloader {
  private static final String INTERVAL = "herald.auth-file-interval";

  private CallerFileReloader() {}

  /** Runs until the actor system terminates; does nothing without {@code --auth}. */
  public static void start(ActorSystem<?> system, Authenticator authenticator) {
    if (authenticator.auth() != Auth.NONE) {
      Duration interval = system.settings().config().getDuration(INTERVAL);
      var blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
      system
          .scheduler()
          .scheduleWithFixedDelay(interval, interval, authenticator::reload, blocking);
    }
  }
}
