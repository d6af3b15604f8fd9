package io.herald.apps;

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
  void aStartEndsWithTheReasonWhenTheClusterRemovesTheNode() {
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "removed");
    NodeShutdown shutdown = new NodeShutdown(system);
    CompletableFuture<String> removedActor = new CompletableFuture<>(); // never replies
    CompletableFuture<String> start = shutdown.unlessEnded(removedActor).toCompletableFuture();
    assertThat(start).isNotDone();

    assertThat(CoordinatedShutdown.get(system).runAll(CoordinatedShutdown.clusterDowningReason()))
        .succeedsWithin(LIMIT);

    assertThat(start)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .withMessageContaining("the cluster removed this node");
  }

  /** If notified later, they would wait until this node has left the cluster. */
  @Test
  void otherNodesAreNotifiedOfPartitionsThatStopDuringTheDrain() throws Exception {
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "draining");
    NodeShutdown shutdown = new NodeShutdown(system);
    List<Boolean> areToldByAkka = new ArrayList<>(); // for each drain
    shutdown.drainWith(
        () -> areToldByAkka.add(CoordinatedShutdown.get(system).getShutdownReason().isEmpty()));
    shutdown.run(new EventLoops(1, SocketApi.NIO));
    assertThat(areToldByAkka).containsExactly(true);
  }
}
