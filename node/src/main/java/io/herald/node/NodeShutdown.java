package io.herald.node;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import io.herald.broker.loop.EventLoops;
import io.herald.cluster.runtime.NodeRuntime;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The shutdown of a node, whether by SIGTERM, by {@code POST /cluster/drain} or because of a
 * failure. First the node drains; then Akka's CoordinatedShutdown notifies the other nodes and
 * stops the actors.
 */
final class NodeShutdown {
  private static final CoordinatedShutdown.Reason STOPPED = new CoordinatedShutdown.Reason() {};

  private final CoordinatedShutdown shutdown;
  private final CompletableFuture<Done> terminated;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final CompletableFuture<Done> drained = new CompletableFuture<>();
  private volatile Runnable drain = () -> {};
  private volatile boolean requested;
  private volatile boolean begun;

  NodeShutdown(ActorSystem<?> system) {
    shutdown = CoordinatedShutdown.get(system);
    shutdown.addTask(
        CoordinatedShutdown.PhaseBeforeServiceUnbind(),
        "herald-reason",
        () -> {
          fail("shut down by " + shutdown.getShutdownReason().map(Object::toString).orElse("Akka"));
          return CompletableFuture.completedFuture(Done.getInstance());
        });
    terminated = system.getWhenTerminated().toCompletableFuture();
    var unused = terminated.whenComplete((end, failure) -> fail("the actor system has terminated"));
  }

  /** Registers the task that drains the node. It runs before anything else stops, and may block. */
  void drainWith(Runnable task) {
    drain = task;
    shutdown.addTask(CoordinatedShutdown.PhaseBeforeServiceUnbind(), "herald-drain", this::drain);
  }

  /** Completes when the node must stop: normally if requested, otherwise exceptionally. */
  CompletionStage<Void> ended() {
    return ended;
  }

  /**
   * Returns a copy of the stage that fails if the node stops first, so that startup never waits for
   * a terminated actor's reply. It fails with the cause, or is canceled if the stop was requested.
   */
  <T> CompletionStage<T> unlessEnded(CompletionStage<T> answer) {
    CompletableFuture<T> either = answer.toCompletableFuture().copy();
    CompletionStage<Void> unused =
        ended.whenComplete(
            (end, reason) ->
                either.completeExceptionally(
                    reason == null ? new CancellationException() : reason));
    return either;
  }

  /** The cause of an unrequested shutdown; empty if there is none. */
  Optional<Throwable> cause() {
    return ended.isCompletedExceptionally()
        ? Optional.of(ended.handle((end, reason) -> reason).join())
        : Optional.empty();
  }

  /** The reason not to send clients here; empty unless the node is stopping. */
  Optional<String> drainingBecause() {
    return requested || begun ? Optional.of("is stopping") : Optional.empty();
  }

  void request() {
    requested = true;
    ended.complete(null);
  }

  /**
   * Drains the node, then stops the actors and the event loops. Akka waits only 10 s for the actor
   * system to terminate, but closing a store with unreachable peers can take longer. The store
   * needs the event loops, so they are stopped only after the actor system has actually terminated.
   */
  void run(EventLoops loops) throws Exception {
    requested = true;
    if (shutdown.getShutdownReason().isEmpty()) {
      long limit = shutdown.timeout(CoordinatedShutdown.PhaseBeforeServiceUnbind()).toMillis();
      NodeRuntime runtime = NodeRuntime.current();
      runtime.await(runtime.completeAfter(Duration.ofMillis(limit), drain(), Done.getInstance()));
    }
    Steps.await("stopping the actors", shutdown.runAll(STOPPED));
    CompletionStage<Void> loopsEnded = terminated.thenCompose(end -> loops.shutDown());
    if (terminated.isDone()) {
      Steps.await("stopping the event loops", loopsEnded);
    }
  }

  private synchronized CompletableFuture<Done> drain() {
    if (!begun) {
      begun = true;
      Runnable task =
          () -> {
            try {
              drain.run();
            } finally {
              drained.complete(Done.getInstance());
            }
          };
      NodeRuntime.current().pool("herald-drain", 1).execute(task);
    }
    return drained;
  }

  private void fail(String reason) {
    if (!requested) {
      ended.completeExceptionally(new IllegalStateException(reason));
    }
  }
}
