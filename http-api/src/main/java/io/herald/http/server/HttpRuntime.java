package io.herald.http.server;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.stream.ActorMaterializer;
import akka.stream.ActorMaterializerSettings;
import akka.stream.Materializer;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import java.time.Duration;
import java.util.concurrent.Executor;

/**
 * The HTTP threads, {@code herald.http-dispatcher}. No HTTP work may run on the default dispatcher,
 * because that is the broker's event loop.
 *
 * @param rejections the rate limit for rejected requests in the audit log
 * @param memory the budget for client input and unread responses
 * @param queryTime the limit for each caller's slow work
 */
public record HttpRuntime(
    ActorSystem<?> system,
    Materializer materializer,
    Executor executor,
    LogLimit rejections,
    ClientMemory memory,
    QueryTime queryTime) {
  private static final int REJECTIONS_MAX = 100;
  private static final Duration REJECTIONS_INTERVAL = Duration.ofMinutes(1);
  private static final String DISPATCHER = "herald.http-dispatcher";

  /** A new rate limit for rejections in the audit log. */
  public static LogLimit rejectionLimit() {
    return new LogLimit(REJECTIONS_MAX, REJECTIONS_INTERVAL);
  }

  public static HttpRuntime of(ActorSystem<?> system) {
    return of(system, ClientMemory.ofThisProcess());
  }

  @SuppressWarnings("deprecation") // the only way to get a materializer on another dispatcher
  public static HttpRuntime of(ActorSystem<?> system, ClientMemory memory) {
    ActorMaterializerSettings settings =
        ActorMaterializerSettings.create(system.classicSystem()).withDispatcher(DISPATCHER);
    Executor executor = system.classicSystem().dispatchers().lookup(DISPATCHER);
    QueryTime queryTime = new QueryTime(executor, NodeClock::monotonicNanos);
    return new HttpRuntime(
        system,
        ActorMaterializer.create(settings, system.classicSystem(), "http"),
        executor,
        rejectionLimit(),
        memory,
        queryTime);
  }

  /** Whether new connections fail because the node is stopping. */
  boolean isStopping() {
    return CoordinatedShutdown.get(system).getShutdownReason().isPresent()
        || materializer.isShutdown();
  }
}
