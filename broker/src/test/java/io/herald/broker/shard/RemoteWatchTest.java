package io.herald.broker.shard;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.DeadLetter;
import akka.actor.testkit.typed.FishingOutcome;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.FishingOutcomes;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.routing.MessageCounts;
import io.herald.cluster.routing.RemoteWatch;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two nodes in this JVM, connected by Artery. */
@Tag("long")
class RemoteWatchTest {
  private final ActorTestKit here = node();
  private final ActorTestKit there = node();
  private final TestProbe<String> notices = here.createTestProbe();

  private static ActorTestKit node() {
    return ActorTestKit.create(
        "watch", ConfigFactory.parseString(RemoteWorld.NODE).withFallback(ConfigFactory.load()));
  }

  @AfterEach
  void stop() {
    here.shutdownTestKit();
    there.shutdownTestKit();
  }

  private void watch(ActorRef<?> actor, String notice) {
    String path = ActorRefResolver.get(there.system()).toSerializationFormat(actor);
    ActorRef<?> remote = ActorRefResolver.get(here.system()).resolveActorRef(path);
    here.spawn(
        Behaviors.<String>setup(
            context -> {
              RemoteWatch.watchWith(context, remote, notice);
              return Behaviors.monitor(String.class, notices.ref(), Behaviors.ignore());
            }));
  }

  @Test
  void onlyStoppedActorsAreReported() {
    RemoteWatch.start(here.system(), TIMEOUT.multipliedBy(2));
    RemoteWatch.start(there.system(), TIMEOUT);
    ActorRef<String> early = there.spawn(Behaviors.ignore(), "same-name");
    there.stop(early, TIMEOUT);
    ActorRef<String> late = there.spawn(Behaviors.ignore(), "same-name");

    watch(late, "late");
    watch(early, "early");
    notices.expectMessage(TIMEOUT, "early");
    notices.expectNoMessage();
    there.stop(late, TIMEOUT);
    notices.expectMessage(TIMEOUT, "late");
  }

  @Test
  void theActorsOfANodeAreReportedOnlyOnceItsHeartbeatsStop() {
    AtomicInteger ticks = new AtomicInteger();
    RemoteWatch.start(here.system(), Duration.ofMillis(40));
    Set<Integer> heard = Set.of(1, 2, 4); // a single miss is no failure
    RemoteWatch.useHeartbeats(
        here.system(),
        () ->
            heard.contains(ticks.incrementAndGet())
                ? List.of(there.system().address())
                : List.of());
    watch(there.spawn(Behaviors.ignore()), "silent");
    notices.expectMessage(TIMEOUT, "silent");
    assertThat(ticks).hasValue(6);
  }

  @Test
  void subscriptionsAreCheckedOnlyWhileTheirCountsDiffer() {
    RemoteWatch.start(here.system(), TIMEOUT);
    RemoteWatch.start(there.system(), TIMEOUT);
    MessageCounts consumer = MessageCounts.ofConsumer(7, 0);
    MessageCounts channel = MessageCounts.ofChannel(7, 0);
    AtomicInteger ticks = new AtomicInteger();
    RemoteWatch.useHeartbeats( // each return of a node causes a comparison
        here.system(),
        () -> ticks.incrementAndGet() % 2 == 0 ? List.of(there.system().address()) : List.of());
    watchOtherEnd(here, there, consumer, () -> notices.ref().tell("check"));
    notices.expectMessage(TIMEOUT, "check");

    watchOtherEnd(there, here, channel, () -> {});
    consumer.onSent();
    channel.onReceived();
    Await.until("the checks have ended", () -> isQuietForSomeTicks(ticks));

    channel.onSent();
    notices.expectMessage(TIMEOUT, "check");
  }

  private boolean isQuietForSomeTicks(AtomicInteger ticks) {
    int until = ticks.get() + 6;
    Await.until("the nodes have compared their counts", () -> ticks.get() >= until);
    notices.ref().tell("end");
    return notices.fishForMessage(TIMEOUT, RemoteWatchTest::untilEnd).size() == 1;
  }

  private static FishingOutcome untilEnd(String notice) {
    return notice.equals("end") ? FishingOutcomes.complete() : FishingOutcomes.continueAndCollect();
  }

  private static void watchOtherEnd(
      ActorTestKit from, ActorTestKit to, MessageCounts counts, Runnable unbalanced) {
    String path =
        ActorRefResolver.get(to.system()).toSerializationFormat(to.spawn(Behaviors.ignore()));
    ActorRef<?> remote = ActorRefResolver.get(from.system()).resolveActorRef(path);
    from.spawn(
        Behaviors.<String>setup(
            context -> {
              RemoteWatch.watchWith(context, remote, "ended", counts, unbalanced);
              return Behaviors.ignore();
            }));
  }

  /** The notice would otherwise never come, because the other node is reachable. */
  @Test
  void aLostWatchIsSentAgain() {
    RemoteWatch.start(here.system(), Duration.ofSeconds(12));
    TestProbe<DeadLetter> lost = there.createDeadLetterProbe();
    ActorRef<String> actor = there.spawn(Behaviors.ignore());
    watch(actor, "stopped");
    lost.receiveMessage(TIMEOUT);

    RemoteWatch.start(there.system(), TIMEOUT);
    there.stop(actor, TIMEOUT);
    notices.expectMessage(TIMEOUT, "stopped");
  }
}
