package io.herald.broker;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class TopicRequestsTest {
  private static TopicsProtocol.Command create(ActorRef<StatusReply<Done>> replyTo) {
    return new TopicsProtocol.CreateTopic(new TopicName("orders"), TopicSpec.UNSPECIFIED, replyTo);
  }

  /** A topic whose creation times out on a slow disk still exists afterward. */
  @Test
  void aTimedOutChangeHasAnUnknownOutcomeAndATimedOutQueryCanBeRetried() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      TestProbe<TopicsProtocol.Command> silent = kit.createTestProbe();
      TopicRequests topics =
          new TopicRequests(
              kit.system(),
              silent.ref(),
              Duration.ofMillis(10),
              Duration.ofMillis(20),
              () -> Optional.of("the disk has not answered for 7 s"));
      expect(topics, true, Reason.OUTCOME_UNKNOWN, "it is unknown whether this is stored: ");
      expect(topics, false, Reason.NOT_AVAILABLE, "");
    } finally {
      kit.shutdownTestKit();
    }
  }

  private static void expect(TopicRequests topics, boolean isChange, Reason reason, String prefix) {
    assertThatThrownBy(
            () ->
                topics
                    .ask(isChange, TopicRequestsTest::create)
                    .toCompletableFuture()
                    .get(Await.limitMillis(), TimeUnit.MILLISECONDS))
        .hasRootCauseMessage(prefix + "no response within 0 s (the disk has not answered for 7 s)")
        .extracting(failure -> ((BrokerException) failure.getCause()).reason())
        .isEqualTo(reason);
  }
}
