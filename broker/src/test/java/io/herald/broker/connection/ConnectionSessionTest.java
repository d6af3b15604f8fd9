package io.herald.broker.connection;

import static io.herald.broker.connection.SessionFixture.pub;
import static io.herald.broker.connection.SessionFixture.withBody;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import ch.qos.logback.classic.Level;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.ConnectionMessage.TopicExpanded;
import io.herald.broker.api.TopicsProtocol;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.CapturedLog;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Connection setup, which starts with the four-byte magic that identifies the protocol. */
@Timeout(120)
@Isolated // reads the JVM-wide memory budget for connections
class ConnectionSessionTest {
  private static ActorTestKit kit;

  @BeforeAll
  static void startKit() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stopKit() {
    kit.shutdownTestKit();
  }

  private static final TopicSpec HUGE =
      TopicSpec.of(
          Math.toIntExact(
              HeapBudget.CONNECTIONS.limitBytes() / ConnectionMemory.PARTITION_BYTES + 1));

  private static SessionFixture beginningWith(String magic) {
    return new SessionFixture(kit, Optional.empty(), magic).open("orders");
  }

  @Test
  void theMagicMayArriveInPiecesWithCommandsRightAfterIt() {
    SessionFixture client = beginningWith(" ");
    client.send(" V");
    assertThat(client.session.wantsInput()).isTrue();
    client.send("2" + pub("orders", "1"));
    client.store(client.append());
    assertThat(client.frames()).containsExactly("OK");
  }

  /** Each report replaces a timer, and the scheduler keeps cancelled timers for seconds. */
  @Test
  void aChunkChangesTheHeartbeatIntervalAtMostOnce() {
    SessionFixture client = beginningWith("  V2");
    String fast = withBody("IDENTIFY", "{\"heartbeat_interval\":1000}");
    String slow = withBody("IDENTIFY", "{\"heartbeat_interval\":2000}");
    client.send(fast, slow, fast, slow);
    client.send("NOP\n");
    assertThat(client.heartbeatIntervals).containsExactly(30_000L, 2000L);
  }

  private static String identifyWithFilter(int type, String data) {
    String filter = "{\"type\":%d,\"filter_ext_key\":\"a\",\"filter_data\":\"%s\"}";
    return withBody("IDENTIFY", "{\"ext_filter\":" + filter.formatted(type, data) + "}");
  }

  @Test
  void aFilterIsChargedFromIdentifyAndForEachPartitionUntilTheConnectionEnds() {
    long before = HeapBudget.CONNECTIONS.bytes();
    SessionFixture client = beginningWith("  V2");
    client.openPlain("wide", 100);
    client.send(identifyWithFilter(1, "x".repeat(1024)));
    assertThat(HeapBudget.CONNECTIONS.bytes() - before).isGreaterThan(2048);
    client.send(identifyWithFilter(2, "\\\\pL".repeat(3)), "SUB wide ch\n");
    assertThat(HeapBudget.CONNECTIONS.bytes() - before).isGreaterThan(100 * 11_000);
    client.session.ended();
    client.session.release();
    assertThat(HeapBudget.CONNECTIONS.bytes()).isLessThanOrEqualTo(before);
  }

  @Test
  void aConsumerIsDisconnectedIfItsFilterDoesNotFitIntoNewPartitions() {
    SessionFixture client = beginningWith("  V2");
    client.send(identifyWithFilter(2, "a+"), "SUB orders ch\n");
    client.session.received(new TopicExpanded(new TopicName("other"), HUGE));
    assertThat(client.session.isClosing()).isFalse();
    client.session.received(new TopicExpanded(new TopicName("orders"), HUGE));
    assertThat(client.frames()).last().asString().startsWith("E_SUB_FAILED");
    assertThat(client.session.isClosing()).isTrue();
    client.session.ended();
    client.session.release();
  }

  @Test
  void aSubscribedConsumerIsDisconnectedWithoutAnError() {
    SessionFixture client = beginningWith("  V2");
    client.send("SUB orders ch\n");
    client.session.received(
        new Subscribed(0, kit.<ChannelProtocol.Command>createTestProbe().ref(), 0));
    client.session.received(new TopicExpanded(new TopicName("orders"), HUGE));
    assertThat(client.frames()).containsExactly("OK");
    assertThat(client.session.isClosing()).isTrue();
    client.session.ended();
    client.session.release();
  }

  @Test
  void aConsumerWithoutAFilterAlsoNeedsMemoryForNewPartitions() {
    SessionFixture client = beginningWith("  V2");
    client.send("SUB orders ch\n");
    var subscribe =
        client.topics.expectMessageClass(TopicsProtocol.Subscribe.class, SessionFixture.TIMEOUT);
    assertThat(subscribe.reserve().test(2)).isTrue();
    assertThat(subscribe.reserve().test(HUGE.partitions())).isFalse();
    client.session.received(new TopicExpanded(new TopicName("orders"), HUGE));
    assertThat(client.frames()).last().asString().startsWith("E_SUB_FAILED");
    client.session.ended();
    client.session.release();
    assertThat(subscribe.reserve().test(1)).as("after the release").isFalse();
  }

  @Test
  void theMagicIsAcceptedOnlyOnce() {
    SessionFixture client = beginningWith("  V2");
    client.send("  V2\n");
    assertThat(client.frames()).singleElement().asString().startsWith("E_INVALID");
  }

  @Test
  void aWrongMagicIsRejectedOnlyAfterFourBytes() {
    SessionFixture client = beginningWith("GET");
    assertThat(client.session.isClosing()).isFalse();
    client.send(" / HTTP/1.1\r\n");
    assertThat(client.frames()).hasSize(1).first().asString().startsWith("E_BAD_PROTOCOL");
    assertThat(client.session.isClosing()).isTrue();
  }

  @Test
  void theLastByteOfTheMagicIsChecked() {
    SessionFixture client = beginningWith("  V1" + pub("orders", "1"));
    assertThat(client.session.isClosing()).isTrue();
    client.partition.expectNoMessage();
  }

  @Test
  void aPublisherThatEndsWithClsIsNotLogged() {
    try (CapturedLog log = everyRejection()) {
      SessionFixture client = beginningWith("  V2");
      client.send("CLS\n");
      assertThat(client.session.isClosing()).isTrue();
      assertThat(log.lines()).noneMatch(line -> line.contains("CLS"));
    }
  }

  @Test
  void aDisconnectLogsTheClientAndTheReasonInOneLine() {
    try (CapturedLog log = everyRejection()) {
      SessionFixture client = beginningWith("  V2");
      client.send(withBody("IDENTIFY", "{\"user_agent\":\"my\\nagent\"}"));
      client.send("PUBLISH orders\n");
      String expected =
          "client 10.1.2.3:4 (my agent) rejected (port=tcp reason=invalid): E_INVALID invalid command PUBLISH";
      assertThat(log.lines()).filteredOn(line -> line.contains(expected)).hasSize(1);
    }
  }

  /** At debug level, each rejection has its own line. */
  private static CapturedLog everyRejection() {
    return CapturedLog.of(Rejections.class).atLevel(Level.DEBUG);
  }
}
