package io.herald.lookup.registry;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.lookup.LookupNode;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two joined nodes share registrations, and removed ones stay removed. */
@Order(1)
class RegistryClusterTest {
  private static LookupNode one;
  private static LookupNode two;

  @BeforeAll
  static void start() {
    one = LookupNode.alone();
    two = LookupNode.joining(one);
    outcome(one.lookup().createTopic(new TopicName("warm")));
    Await.until(
        "node two knows the topic", () -> two.lookup().topics(), topics -> topics.contains("warm"));
  }

  @AfterAll
  static void stop() {
    two.close();
    one.close();
  }

  @Test
  void aProducerOfOneNodeIsFoundAtTheOther() {
    connect(one, "10.0.0.1", "seen");
    Await.until("node two knows the producer", () -> producersAt(two, "seen"), count -> count == 1);
    assertThat(two.lookup().lookup("seen")).isEqualTo(one.lookup().lookup("seen"));
    assertThat(two.lookup().channels("seen")).containsExactly("ch");
    Await.until( // they are in other parts of the registry than the topic
        "both list the same nodes",
        () -> two.lookup().nodes(),
        nodes -> nodes.equals(one.lookup().nodes()));
  }

  @Test
  void aDisconnectAtOneNodeIsSeenAtTheOther() {
    long serial = connect(one, "10.0.0.2", "closing");
    Await.until(
        "node two knows the producer", () -> producersAt(two, "closing"), count -> count == 1);
    one.lookup().tell(List.of(new RegistryChange.Disconnect(serial)));
    Await.until(
        "node two knows no producer", () -> producersAt(two, "closing"), count -> count == 0);
    assertThat(two.lookup().topics()).as("rows outlive producers").contains("closing");
  }

  @Test
  void aTopicDeletedAtOneNodeIsGoneAtTheOtherAndStaysGone() {
    connect(one, "10.0.0.3", "deleted");
    Await.until(
        "node two knows the producer", () -> producersAt(two, "deleted"), count -> count == 1);
    outcome(two.lookup().deleteTopic("deleted"));
    Await.until(
        "node one knows no such topic", () -> one.lookup().lookup("deleted"), Optional::isEmpty);

    // Other writes by the same producer or to the same part must not bring it back.
    connect(one, "10.0.0.3", "marker");
    Await.until(
        "node two knows the producer", () -> producersAt(two, "marker"), count -> count == 1);
    outcome(one.lookup().createTopic(new TopicName("deleted")));
    Await.until(
        "node two knows the topic",
        () -> two.lookup().topics(),
        topics -> topics.contains("deleted"));
    assertThat(two.lookup().channels("deleted")).isEmpty();
    assertThat(producersAt(two, "deleted")).as("only a REGISTER brings a producer back").isZero();
  }

  @Test
  void aTombstoneSetAtOneNodeAppliesAtTheOther() {
    connect(one, "10.0.0.4", "hidden");
    Await.until(
        "node two knows the producer", () -> producersAt(two, "hidden"), count -> count == 1);
    outcome(two.lookup().tombstone("hidden", "10.0.0.4:4151"));
    Await.until(
        "node one knows no producer", () -> producersAt(one, "hidden"), count -> count == 0);
  }

  @Test
  void anNsqdConnectedToBothNodesIsListedOnceByBoth() {
    connect(one, "10.0.0.5", "twice");
    connect(two, "10.0.0.5", "twice");
    Await.until(
        "each node knows both registrations",
        () ->
            one.lookup().debug().get("topic:twice:").size() == 2
                && two.lookup().debug().get("topic:twice:").size() == 2);
    assertThat(producersAt(one, "twice")).isEqualTo(1);
    assertThat(one.lookup().lookup("twice")).isEqualTo(two.lookup().lookup("twice"));
  }

  @Test
  @Tag("long")
  void aNodesRegistrationsAreRemovedWhenItLeaves() {
    LookupNode leaving = LookupNode.joining(one);
    connect(leaving, "10.0.0.6", "leaving");
    leaving
        .lookup()
        .announce(new ProducerInfo("10.0.0.7:4150", "h", "10.0.0.7", 4150, 4151, "1.3.0", "", ""));
    leaving.lookup().registerOwn(Registration.of(new TopicName("leaving"), new ChannelName("own")));
    Await.until(
        "node one knows both producers", () -> producersAt(one, "leaving"), count -> count == 2);
    leaving.leave();
    Await.until(
        "no node knows a producer",
        () -> producersAt(one, "leaving") + producersAt(two, "leaving"),
        count -> count == 0);
    assertThat(one.lookup().nodes())
        .extracting(node -> node.producer().broadcastAddress())
        .doesNotContain("10.0.0.6", "10.0.0.7");
    assertThat(one.lookup().channels("leaving")).containsExactly("ch", "own");
  }

  @Test
  @Tag("long")
  void aBurstOfTopicsReachesTheOtherNode() {
    for (int i = 0; i < 3_000; i++) {
      one.lookup()
          .registerOwn(
              Registration.of(new TopicName("burst" + i), new ChannelName("channel-of-" + i)));
    }
    Await.until(
        "node two knows all topics of the burst",
        () -> two.lookup().topics().stream().filter(name -> name.startsWith("burst")).count(),
        count -> count == 3_000);
    assertThat(two.lookup().channels("burst2999")).containsExactly("channel-of-2999");
  }

  @Test
  void aChangeWithoutAGossipSystemIsSentThroughTheNextOne() {
    one.lookup().detach();
    outcome(one.lookup().createChannel(new TopicName("outside"), new ChannelName("ch")));
    assertThat(one.lookup().channels("outside")).containsExactly("ch");
    one.lookup().attach(one.system());
    Await.until(
        "node two knows the channel",
        () -> two.lookup().channels("outside"),
        List.of("ch")::equals);
  }

  private static long connect(LookupNode node, String host, String topic) {
    long serial = node.lookup().nextSerial();
    ProducerInfo producer =
        new ProducerInfo(host + ":" + serial, "h", host, 4150, 4151, "1.3.0", "", "");
    outcome(
        node.lookup()
            .apply(
                List.of(
                    new RegistryChange.Connect(serial, producer),
                    new RegistryChange.Register(serial, new Registration(topic, "ch")))));
    return serial;
  }

  private static int producersAt(LookupNode node, String topic) {
    return node.lookup().lookup(topic).map(answer -> answer.producers().size()).orElse(0);
  }
}
