package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestInbox;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.AppendReply.Appended;
import io.herald.broker.api.ConnectionMessage.AppendReply.Rejected;
import io.herald.broker.api.ConnectionMessage.AppendReply.TopicGone;
import io.herald.broker.api.ConnectionMessage.AppendReply.Unconfirmed;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AppendWindowTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  /** The unit of all sizes, which makes the overhead of an append negligible. */
  private static final int UNIT = 100;

  private final TestInbox<AppendReply> publisher = TestInbox.create();
  private final List<Integer> sent = new ArrayList<>(); // by the publisher's token
  private final List<Long> tokens = new ArrayList<>();
  private final AppendWindow window =
      new AppendWindow(
          new RemoteSettings(Duration.ofMillis(500), 1000 * UNIT, 4, Duration.ofSeconds(5)),
          TestInbox.<AppendReply>create().getRef(),
          append -> {
            tokens.add(append.token());
            sent.add(append.bodyBytes());
          });

  private void append(long token, int bytes, long now) {
    window.add(
        new Append(
            token,
            new byte[bytes * UNIT],
            1,
            (int) token, // the window assigns a new one
            Deferrals.NONE,
            PublishMetadata.UNKNOWN,
            AppendTarget.DIRECT,
            Forwarder.NONE,
            publisher.getRef()),
        now);
  }

  @Test
  void repliesCarryThePublishersOriginalToken() {
    append(70, 10, 0);
    append(71, 10, 0);
    append(72, 10, 0);
    append(73, 10, 0);
    window.answered(new Appended(tokens.get(0), 0, false), 0);
    window.answered(new Rejected(tokens.get(1), "full"), 0);
    window.answered(new TopicGone(tokens.get(2)), 0);
    window.answered(new Unconfirmed(tokens.get(3), "it broke"), 0);
    assertThat(publisher.getAllReceived())
        .containsExactly(
            new Appended(70, 0, false),
            new Rejected(71, "full"),
            new TopicGone(72),
            new Unconfirmed(73, "it broke"));
  }

  @Test
  void inFlightAppendsAreBoundedByBytesAndStayInOrder() {
    append(1, 600, 0);
    append(2, 600, 0);
    append(3, 10, 0);
    assertThat(sent).containsExactly(1);
    window.answered(new Appended(tokens.get(0), 0, false), 0);
    assertThat(sent).containsExactly(1, 2, 3);
  }

  @Test
  void theWindowGrowsWithWhatALongLinkCompletes() {
    for (int n = 1; n <= 6; n++) {
      append(n, 900, 0);
    }
    window.answered(new Appended(tokens.get(0), 0, false), SECOND / 10);
    assertThat(sent).containsExactly(1, 2);
    window.answered(new Appended(tokens.get(1), 0, false), 2 * SECOND / 10);
    assertThat(sent).containsExactly(1, 2, 3, 4);
  }

  @Test
  void inFlightAppendsAreBoundedByCount() {
    for (int n = 1; n <= 6; n++) {
      append(n, 1, 0);
    }
    assertThat(sent).containsExactly(1, 2, 3, 4);
    window.answered(new Appended(tokens.get(2), 0, false), 0);
    assertThat(sent).containsExactly(1, 2, 3, 4, 5);
  }

  @Test
  void anAppendLargerThanTheWindowIsSentAlone() {
    append(1, 5000, 0);
    append(2, 1, 0);
    assertThat(sent).containsExactly(1);
  }

  @Test
  void appendsAfterARejectedOneCannotHaveBeenWritten() {
    for (int n = 1; n <= 5; n++) {
      append(n, 1, 0);
    }
    window.answered(new TopicGone(tokens.get(1)), 0);
    window.partitionGone(false, "it left");
    assertThat(publisher.getAllReceived().stream().map(Object::getClass).toList())
        .containsExactly(
            TopicGone.class, Unconfirmed.class, TopicGone.class, TopicGone.class, TopicGone.class);
    assertThat(window.isEmpty()).isTrue();
  }

  @Test
  void afterTheDeadlineTheOutcomeIsUnknownUnlessTheAppendWasNeverSent() {
    append(1, 900, 0);
    append(2, 900, SECOND);
    append(3, 900, 5 * SECOND);
    window.expire(9 * SECOND, "no answer");
    assertThat(publisher.hasMessages()).isFalse();
    window.expire(11 * SECOND, "no answer");
    assertThat(publisher.getAllReceived())
        .containsExactly(new Unconfirmed(1, "no answer"), new Rejected(2, "no answer"));
    assertThat(sent).containsExactly(1, 3);
  }

  @Test
  void aLateReplyIsDropped() {
    append(1, 10, 0);
    window.expire(10 * SECOND, "no answer");
    publisher.getAllReceived();
    window.answered(new Appended(tokens.get(0), 0, false), 0);
    assertThat(publisher.hasMessages()).isFalse();
  }

  @Test
  void unsentAppendsAreRepublishedWhenThePartitionStops() {
    append(1, 900, 0);
    append(2, 900, 0);
    window.partitionGone(false, "gone");
    assertThat(publisher.getAllReceived())
        .containsExactly(new Unconfirmed(1, "gone"), new TopicGone(2));
  }

  @Test
  void referenceConfHasAllSettings() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      assertThat(RemoteSettings.of(kit.system().settings().config()))
          .isEqualTo(
              new RemoteSettings(Duration.ofMillis(500), 8 << 20, 4096, Duration.ofSeconds(5)));
    } finally {
      kit.shutdownTestKit();
    }
  }
}
