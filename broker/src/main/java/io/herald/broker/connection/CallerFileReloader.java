package io.herald.broker.connection;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.auth.Authenticator;
import java.time.Duration;

/** Checks {@code --auth-file} or the admin token for changes, on a thread that may block. */
public final class CallerFileReloader {
  private static final String INTERVAL = "herald.auth-file-interval";

  private CallerFileReloader() {}

  /** Runs until the actor system terminates. The data directory must exist. */
  public static void start(ActorSystem<?> system, Authenticator authenticator) {
    authenticator.reload(); // a first start creates the admin token
    Duration interval = system.settings().config().getDuration(INTERVAL);
    var blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
    system.scheduler().scheduleWithFixedDelay(interval, interval, authenticator::reload, blocking);
  }
}
