package io.herald.broker.cluster;

import akka.actor.ActorIdentity;
import akka.actor.ActorRef;
import akka.actor.Identify;
import akka.pattern.Patterns;
import java.time.Duration;
import java.util.Collection;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Moves shards only between nodes that have just answered. A shard that is to leave a node which
 * has died, but is not known to be dead yet, is not started anywhere else before Akka's {@code
 * handoff-timeout}.
 */
final class LivingRegions {
  private static final Duration ANSWER = Duration.ofSeconds(1);

  private LivingRegions() {}

  /** Completes with the shards to be moved; with none if a region does not answer. */
  static CompletionStage<Set<String>> ifAllLive(
      Collection<ActorRef> regions, Supplier<Set<String>> moves) {
    CompletionStage<Boolean> allLive = CompletableFuture.completedFuture(true);
    for (ActorRef region : regions) {
      allLive = allLive.thenCombine(isLive(region), Boolean::logicalAnd);
    }
    return allLive.thenApply(live -> live ? moves.get() : Set.of());
  }

  private static CompletionStage<Boolean> isLive(ActorRef region) {
    return Patterns.ask(region, new Identify(region), ANSWER)
        .handle(
            (answer, silence) ->
                answer instanceof ActorIdentity identity && identity.getActorRef().isPresent());
  }
}
