package io.herald.broker.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import akka.actor.ActorRef;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.javadsl.Adapter;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class LivingRegionsTest {
  private static final ActorTestKit KIT = ActorTestKit.create();

  @AfterAll
  static void stop() {
    KIT.shutdownTestKit();
  }

  @Test
  void nothingMovesWhileANodeIsUnresponsive() {
    ActorRef lives = Adapter.toClassic(KIT.createTestProbe().ref());
    ActorRef hasDied = Adapter.toClassic(KIT.system()).deadLetters();
    assertEquals(Set.of("7"), moves(lives));
    assertEquals(Set.of(), moves(lives, hasDied));
  }

  private static Set<String> moves(ActorRef... regions) {
    return LivingRegions.ifAllLive(List.of(regions), () -> Set.of("7"))
        .toCompletableFuture()
        .join();
  }
}
