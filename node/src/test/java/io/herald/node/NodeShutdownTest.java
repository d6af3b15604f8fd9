package io.herald.node;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.loop.EventLoops;
import io.herald.config.SocketApi;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class NodeShutdownTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  @Test
  void aStartEndsWithTheReasonWhenTheActorsAreShutDown() {
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "stopped");
    NodeShutdown shutdown = new NodeShutdown(system);
    CompletableFuture<String> stoppedActor = new CompletableFuture<>(); // never replies
    CompletableFuture<String> start = shutdown.unlessEnded(stoppedActor).toCompletableFuture();
    assertThat(start).isNotDone();

    assertThat(CoordinatedShutdown.get(system).runAll(CoordinatedShutdown.jvmExitReason()))
        .succeedsWithin(LIMIT);

    assertThat(start).failsWithin(LIMIT).withThrowableThat().withMessageContaining("shut down by");
  }

  /**
   * The Akka shutdown has a timeout for each phase, and tells the other nodes that this one left.
   */
  @Test
  void theNodeDrainsBeforeAkkaShutsDown() throws Exception {
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "draining");
    NodeShutdown shutdown = new NodeShutdown(system);
    List<Boolean> isBeforeAkka = new ArrayList<>(); // for each drain
    shutdown.drainWith(
        () -> isBeforeAkka.add(CoordinatedShutdown.get(system).getShutdownReason().isEmpty()));
    shutdown.run(new EventLoops(1, SocketApi.NIO));
    assertThat(isBeforeAkka).containsExactly(true);
  }
}
