package io.herald.broker.connection;

import static io.herald.broker.connection.SessionFixture.mpub;
import static io.herald.broker.connection.SessionFixture.pub;
import static io.herald.broker.connection.SessionFixture.withBody;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import io.herald.broker.api.ConnectionMessage.Drain;
import io.herald.broker.api.ConnectionMessage.TopicOpened;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.limit.TopicTraffic.Counts;
import io.herald.broker.limit.Waiting;
import io.herald.config.TopicSettings;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** What a connection does with publishes above their topic's limit. */
class ThrottleTest {
  private static final ActorTestKit KIT = ActorTestKit.create("ThrottleTest");
  private static final TopicName T = new TopicName("t");

  private final SessionFixture client = new SessionFixture(KIT, Optional.empty());

  @AfterAll
  static void stop() {
    KIT.shutdownTestKit();
  }

  private void limit(String whenLimited) {
    client.traffic.opened(
        T, TopicSettings.of(Map.of("publish-rate", "2", "when-limited", whenLimited)));
  }

  /** Opens the topic and uses up its burst. */
  private void exhaust(String whenLimited) {
    limit(whenLimited);
    client.open("t").send(mpub("t", "a", "b"));
    client.store(client.append());
    assertThat(client.frames()).containsExactly("OK");
  }

  @Test
  void aDelayedPublishBlocksTheLaterOnesUntilTheLimitAllowsIt() {
    exhaust("wait");
    client.send(withBody("DPUB t 5", "c"), pub("t", "d"), pub("t", "e"));
    client.session.retryThrottled();
    assertThat(client.session.isThrottled()).isTrue();
    assertThat(client.session.wantsInput()).isFalse();
    assertThat(client.traffic.find(T).counts()).isEqualTo(new Counts(1, 0, 0));

    client.millis += 1000;
    client.session.retryThrottled();
    assertThat(client.append().frames()).endsWith((byte) 'c');
    assertThat(client.append().frames()).endsWith((byte) 'd');
    assertThat(client.session.isThrottled()).isTrue();
  }

  @Test
  void theFirstPublishOfAConnectionWaitsForItsTurnIfTheLimitIsExhausted() {
    limit("wait");
    var flood =
        FramedMessages.of(Collections.nCopies(10, new byte[1]), 0, PublishMetadata.of("other:1"));
    client.traffic.find(T).admit(flood.demand(), "other:1", Waiting.IMPOSSIBLE);
    client.open("t").send(pub("t", "a"));
    assertThat(client.session.isThrottled()).isTrue();
    assertThat(client.session.throttledMillis()).isEqualTo(250);
    client.session.retryThrottled();
    assertThat(client.append().count()).isOne();
  }

  @Test
  void removingTheLimitReleasesAHeldPublish() {
    exhaust("wait");
    client.send(pub("t", "c"));
    client.traffic.opened(T, TopicSettings.DEFAULTS);
    client.session.retryThrottled();
    client.store(client.append());
    assertThat(client.frames()).containsExactly("OK");
    assertThat(client.memory.throttled().bytes()).isZero();
  }

  @Test
  void aStoppingNodeStoresAHeldPublishBeforeItCloses() {
    exhaust("wait");
    client.send(pub("t", "c"));
    client.session.received(Drain.INSTANCE);
    assertThat(client.session.isClosing()).isFalse();
    client.store(client.append());
    assertThat(client.frames()).containsExactly("OK");
    assertThat(client.session.isClosing()).isTrue();
  }

  @Test
  void aRejectionFollowsTheEarlierRepliesAndEndsTheConnection() {
    limit("reject");
    client.open("t", "other").send(pub("t", "a"), pub("t", "b"), mpub("t", "c"), pub("other", "d"));
    Append allowed = client.append();
    assertThat(allowed.count()).isEqualTo(2);
    client.store(allowed);
    assertThat(client.frames())
        .containsExactly(
            "OK",
            "OK",
            "E_MPUB_FAILED topic t is over its publish limit (publish-rate=2,"
                + " publish-limit-by=topic); nothing is stored, try again in 1 s");
    assertThat(client.session.isClosing()).isTrue();
    client.partition.expectNoMessage();
  }

  @Test
  void aPublishThatWaitsForItsTopicIsCountedOnce() {
    limit("reject");
    client.send(mpub("t", "a", "b"));
    client.open("t").session.received(new TopicOpened(T));
    assertThat(client.append().count()).isEqualTo(2);
  }

  @Test
  void aDelayedPublishGivesUpItsReservationAndIsChargedUntilTheConnectionEnds() {
    exhaust("wait");
    String large = pub("t", "x".repeat(60_000));
    client.send(large.substring(0, 100));
    assertThat(client.memory.bytes()).isPositive();
    client.send(large.substring(100), "NOP\n");
    assertThat(client.memory.bytes()).isZero();
    assertThat(client.memory.throttled().bytes()).isEqualTo(60_004);
    client.session.ended();
    assertThat(client.memory.throttled().bytes()).isZero();
  }

  @Test
  void aPublishIsRejectedIfDelayedOnesAlreadyFillTheirPartOfTheMemory() {
    exhaust("wait");
    client.memory.throttled().of(new TopicName("t")).add(client.memory.throttled().bytesMax());
    client.send(pub("t", "c"));
    assertThat(client.frames()).singleElement().asString().startsWith("E_PUB_FAILED topic t is");
  }
}
