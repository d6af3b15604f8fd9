package io.herald.broker.shard;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.DeadLetter;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.herald.cluster.routing.RemoteWatch;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Two nodes in this JVM, connected by Artery. */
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
  void theActorsOfASilentNodeAreReported() {
    RemoteWatch.start(here.system(), Duration.ofMillis(200));
    ActorRef<String> actor = there.spawn(Behaviors.ignore());
    watch(actor, "silent");
    notices.expectMessage(TIMEOUT, "silent");
  }

  @Test
  void aNodeWhoseHeartbeatsArriveIsOnlyBusy() {
    AtomicInteger ticks = new AtomicInteger();
    RemoteWatch.start(here.system(), Duration.ofMillis(40));
    RemoteWatch.useHeartbeats(
        here.system(),
        () -> ticks.incrementAndGet() < 20 ? List.of(there.system().address()) : List.of());
    watch(there.spawn(Behaviors.ignore()), "silent");
    notices.expectMessage(TIMEOUT, "silent");
    assertThat(ticks).hasValueGreaterThanOrEqualTo(20);
  }

  /** The notice would otherwise never come, because the other node responds to pings. */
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
