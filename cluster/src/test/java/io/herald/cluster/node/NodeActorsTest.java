package io.herald.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.PoisonPill;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Adapter;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class NodeActorsTest {
  private final ActorTestKit kit = ActorTestKit.create();
  private final TestProbe<Integer> sums = kit.createTestProbe();

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  /** Adds numbers, and fails in the middle of adding one that is too large. */
  private Behavior<Integer> adding(int sum) {
    return Behaviors.receiveMessage(
        number -> {
          int next = Math.addExact(sum, number);
          sums.ref().tell(next);
          return adding(next);
        });
  }

  private Optional<String> trouble() throws Exception {
    return NodeActors.of(kit.system())
        .checkHealth()
        .toCompletableFuture()
        .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  @Test
  void aFailedMessageDoesNotAffectOthers() throws Exception {
    ActorRef<Integer> adder = NodeActors.start(kit.system(), adding(0), "adder", Props.empty());
    adder.tell(2);
    LoggingTestKit.error("adder: failed to handle a message (Integer)")
        .withOccurrences(2)
        .expect(
            kit.system(),
            () -> {
              adder.tell(Integer.MAX_VALUE);
              adder.tell(Integer.MAX_VALUE);
              return null;
            });
    adder.tell(3);
    sums.expectMessage(2);
    sums.expectMessage(5);
    assertThat(trouble()).isEmpty();
  }

  @Test
  void aStoppedActorIsReported() throws Exception {
    ActorRef<Integer> adder = NodeActors.start(kit.system(), adding(0), "adder", Props.empty());
    NodeActors.start(kit.system(), adding(0), "other", Props.empty());
    assertThat(trouble()).isEmpty();
    Adapter.toClassic(adder).tell(PoisonPill.getInstance(), akka.actor.ActorRef.noSender());
    sums.expectTerminated(adder);
    Optional<String> found =
        Await.until(
            "the last answers are outdated",
            Duration.ofSeconds(20),
            this::trouble,
            Optional::isPresent);
    assertThat(found).contains("adder is not responding; see the log");
    assertThat(NodeActors.of(kit.system()).lastProblem()).isPresent();
  }

  @Test
  void aNonBlockingCallerSeesTheProblemOnTheNextCall() {
    ActorRef<Integer> adder = NodeActors.start(kit.system(), adding(0), "adder", Props.empty());
    Adapter.toClassic(adder).tell(PoisonPill.getInstance(), akka.actor.ActorRef.noSender());
    Await.until(
        "the actor is missed",
        Duration.ofSeconds(20),
        NodeActors.of(kit.system())::lastProblem,
        Optional::isPresent);
  }

  @Test
  void concurrentChecksShareOneProbe() {
    NodeActors.start(kit.system(), adding(0), "adder", Props.empty());
    Set<Object> rounds = new HashSet<>();
    long begun = System.nanoTime();
    for (int n = 0; n < 10_000; n++) {
      rounds.add(NodeActors.of(kit.system()).checkHealth());
    }
    long tenths = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun) / 100;
    assertThat(rounds).hasSizeLessThanOrEqualTo((int) tenths + 1);
  }
}
