package io.herald.broker.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.sharding.typed.javadsl.ClusterSharding;
import io.herald.broker.keeper.LeaseLostException;
import io.herald.broker.partition.RevocableOwnership;
import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.lease.Leases;
import io.herald.persistence.lease.SoleOwner;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.event.Level;

/** What happens to a pending or newly acquired lease when its entity leaves. */
@Isolated("reads the whole log")
class LeasedEntityTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static ActorTestKit kit;

  private CompletableFuture<Ownership> acquired = new CompletableFuture<>();
  private final TestProbe<String> acquisitions = kit.createTestProbe();
  private final TestProbe<String> released = kit.createTestProbe();

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  private ActorRef<String> entity(Runnable working) {
    return entity(
        ownership ->
            Behaviors.setup(
                context -> {
                  working.run();
                  return Behaviors.empty();
                }));
  }

  private ActorRef<String> entity(Function<Ownership, Behavior<String>> work) {
    Leases leases =
        new Leases() {
          @Override
          public CompletionStage<Ownership> acquire(String key) {
            acquisitions.ref().tell(key);
            return acquired;
          }

          @Override
          public CompletionStage<Done> release(String key, Ownership ownership) {
            released.ref().tell(key);
            return CompletableFuture.completedFuture(Done.getInstance());
          }

          @Override
          public CompletionStage<Done> forget(String key) {
            return CompletableFuture.completedFuture(Done.getInstance());
          }
        };
    TestProbe<ClusterSharding.ShardCommand> shard = kit.createTestProbe();
    return kit.spawn(LeasedEntity.create(leases, "key", shard.ref(), work, "leave"));
  }

  @Test
  void anEntityThatLeavesBeforeAcquiringItsLeaseStopsWaiting() {
    ActorRef<String> entity = entity(() -> {});
    entity.tell("leave");
    released.expectTerminated(entity, TIMEOUT);
    assertThat(acquired).isCancelled();
  }

  @Test
  void aLeaseAcquiredWhileLeavingIsReleased() {
    ActorRef<String> entity = entity(() -> {});
    entity.tell("leave");
    acquired.complete(SoleOwner.INSTANCE); // may arrive before it, after it, or too late
    released.expectTerminated(entity, TIMEOUT);
    if (!acquired.isCancelled()) {
      released.expectMessage(TIMEOUT, "key");
    }
  }

  @Test
  void anEntityWhoseLeaseExpiresWhileLeavingDoesNotWaitForItsChild() {
    TestProbe<String> told = kit.createTestProbe();
    RevocableOwnership ownership = new RevocableOwnership(1);
    acquired.complete(ownership);
    ActorRef<String> entity =
        entity(owned -> Behaviors.monitor(String.class, told.ref(), Behaviors.ignore()));
    entity.tell("work");
    told.expectMessage(TIMEOUT, "work");
    entity.tell("leave");
    told.expectMessage(TIMEOUT, "leave");
    LoggingTestKit.warn("did not stop within")
        .withOccurrences(0)
        .expect(
            kit.system(),
            () -> {
              ownership.valid(false);
              return released.expectMessage(TIMEOUT, "key");
            });
  }

  @Test
  void anIdleEntityRestartsWhenItsLeaseIsLost() {
    TestProbe<String> works = kit.createTestProbe();
    RevocableOwnership first = new RevocableOwnership(1);
    acquired.complete(first);
    ActorRef<String> entity = entity(() -> works.ref().tell("works"));
    acquisitions.expectMessage(TIMEOUT, "key");
    works.expectMessage(TIMEOUT, "works");
    acquired = CompletableFuture.completedFuture(new RevocableOwnership(2));
    first.lose();
    acquisitions.expectMessage(TIMEOUT, "key");
    works.expectMessage(TIMEOUT, "works");
    entity.tell("leave");
  }

  @Test
  void repeatedFailuresBackOffUpToAFewSeconds() {
    var backoff = new LeasedEntity.Backoff(new SplittableRandom(1));
    long now = Long.MAX_VALUE - 5; // System.nanoTime may overflow
    backoff.begun(now);
    long before = 0;
    for (int n = 0; n < 4; n++) {
      long wait = backoff.failed(now).toMillis();
      assertThat(wait).isGreaterThan(before);
      before = wait;
    }
    for (int n = 0; n < 100; n++) {
      assertThat(backoff.failed(now).toMillis()).isBetween(8_000L, 12_000L);
    }
    backoff.begun(now);
    assertThat(backoff.failed(now + TIMEOUT.toNanos()).toMillis())
        .as("after it has gone well")
        .isLessThan(1_000);
  }

  @Test
  void anEntityThatFindsItsLeaseExpiredRestartsWithoutAnError() {
    RevocableOwnership ownership = new RevocableOwnership(1);
    acquired.complete(ownership);
    TestProbe<String> works = kit.createTestProbe();
    ActorRef<String> entity =
        entity(
            owned ->
                Behaviors.receiveMessage(
                    message -> {
                      LeaseLostException.check(owned);
                      works.ref().tell(message);
                      return Behaviors.same();
                    }));
    acquisitions.expectMessage(TIMEOUT, "key");
    ownership.valid(false);
    LoggingTestKit.empty()
        .withCustom(event -> event.level().toInt() >= Level.ERROR.toInt())
        .withOccurrences(0)
        .expect(
            kit.system(),
            () -> {
              entity.tell("under a lease that has run out");
              acquisitions.expectMessage(TIMEOUT, "key");
              ownership.valid(true);
              entity.tell("later");
              works.expectMessage(TIMEOUT, "later");
              return null;
            });
  }
}
