package io.herald.lookup.registry;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.lookup.LookupNode;
import io.herald.lookup.registry.Directory.DebugResponse;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The facade of a single node's registry, with real Distributed Data. */
class LookupRegistryTest {
  private static LookupNode node;

  @BeforeAll
  static void start() {
    node = LookupNode.alone();
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  @Test
  void theLocalBrokersTopicsAreFoundOnceItIsAnnounced() {
    try (LookupNode fresh = LookupNode.alone()) {
      LookupRegistry lookup = fresh.lookup();
      lookup.registerOwn(Registration.of(new TopicName("orders"), new ChannelName("billing")));
      Await.until("the topic is known", lookup::topics, topics -> topics.contains("orders"));
      assertThat(lookup.lookup("orders").orElseThrow().producers()).isEmpty();

      lookup.announce(
          new ProducerInfo("10.1.2.3:4150", "box", "10.1.2.3", 4150, 4151, "1.3.0", "", ""));
      Await.until("a node is known", lookup::nodes, nodes -> !nodes.isEmpty());
      assertThat(lookup.lookup("orders"))
          .hasValueSatisfying(
              answer -> {
                assertThat(answer.channels()).containsExactly("billing");
                assertThat(answer.producers())
                    .containsExactly(
                        new ProducerInfo(
                            "10.1.2.3:4150", "box", "10.1.2.3", 4150, 4151, "1.3.0", "", ""));
              });
      assertThat(lookup.nodes().get(0).topics()).containsExactly("orders");
      assertThat(lookup.nodes().get(0).tombstones()).containsExactly(false);

      lookup.unregisterOwn(Registration.of(new TopicName("orders")));
      Await.until("the topic is gone", () -> lookup.lookup("orders").isEmpty());
      assertThat(lookup.channels("orders")).isEmpty();
    }
  }

  @Test
  void onlyTheSourceAddressOfAConnectedNsqdCounts() throws UnknownHostException {
    try (LookupNode fresh = LookupNode.alone()) {
      LookupRegistry lookup = fresh.lookup();
      lookup.announce(new ProducerInfo("192.0.2.1:1", "a", "192.0.2.1", 1, 2, "1.3.0", "", ""));
      for (String source : List.of("192.0.2.2:1", "[2001:db8::2]:1", "127.0.0.1:1")) {
        var nsqd = new ProducerInfo(source, "b", "192.0.2.3", 1, 2, "1.3.0", "", "");
        outcome(lookup.apply(List.of(new RegistryChange.Connect(lookup.nextSerial(), nsqd))));
      }
      for (String known : List.of("192.0.2.2", "2001:db8:0::2")) {
        assertThat(lookup.hasNsqdAt(InetAddress.getByName(known))).as(known).isTrue();
      }
      for (String other : List.of("192.0.2.1", "192.0.2.3", "2001:db8::3")) {
        assertThat(lookup.hasNsqdAt(InetAddress.getByName(other))).as(other).isFalse();
      }
    }
  }

  @Test
  void aCreatedChannelCanBeReadWhenTheStageCompletes() {
    LookupRegistry lookup = node.lookup();
    assertThat(outcome(lookup.createChannel(new TopicName("c1"), new ChannelName("x")))).isTrue();
    assertThat(lookup.channels("c1")).containsExactly("x");
    assertThat(lookup.lookup("c1")).contains(new TopicResponse(List.of("x"), List.of()));

    assertThat(outcome(lookup.deleteChannel(new TopicName("c1"), new ChannelName("x")))).isTrue();
    assertThat(lookup.channels("c1")).isEmpty();
    assertThat(outcome(lookup.deleteChannel(new TopicName("c1"), new ChannelName("x")))).isFalse();
  }

  @Test
  void aDeletedTopicIsNotFoundUntilItsProducerRegistersItAgain() {
    LookupRegistry lookup = node.lookup();
    long serial = lookup.nextSerial();
    connect(lookup, serial, "d1");
    outcome(lookup.deleteTopic("d1"));
    assertThat(lookup.lookup("d1")).isEmpty();
    outcome(lookup.deleteTopic("d1"));

    outcome(lookup.apply(List.of(new RegistryChange.Register(serial, new Registration("d1", "")))));
    assertThat(lookup.lookup("d1").orElseThrow().producers()).hasSize(1);
  }

  @Test
  void aTombstoneHidesAProducerFromLookupAndFlagsItInNodes() {
    LookupRegistry lookup = node.lookup();
    connect(lookup, lookup.nextSerial(), "t1");
    outcome(lookup.tombstone("t1", "host-t1:4151"));
    assertThat(lookup.lookup("t1").orElseThrow().producers()).isEmpty();
    assertThat(lookup.nodes())
        .filteredOn(answer -> answer.producer().broadcastAddress().equals("host-t1"))
        .singleElement()
        .satisfies(answer -> assertThat(answer.tombstones()).containsExactly(true));
    DebugResponse debug = lookup.debug().get("topic:t1:").get(0);
    assertThat(debug.tombstonedAt()).isPresent();
    assertThat(lookup.debug().get("client::").get(0).tombstonedAtNanos())
        .as("what Go prints for no time")
        .isEqualTo(-6795364578871345152L);
  }

  @Test
  @Tag("long")
  void aBurstOfFiveThousandTopicsIsRegisteredQuickly() {
    LookupRegistry lookup = node.lookup();
    for (int i = 0; i < 5_000; i++) {
      lookup.registerOwn(Registration.of(new TopicName("bulk" + i), new ChannelName("ch")));
    }
    outcome(lookup.createTopic(new TopicName("after-bulk")));
    assertThat(lookup.topics()).filteredOn(name -> name.startsWith("bulk")).hasSize(5_000);
  }

  @Test
  void theRegistryKeepsItsDataAfterAFailure() {
    LookupRegistry lookup = node.lookup();
    long serial = lookup.nextSerial();
    connect(lookup, serial, "lasting");
    lookup.tell(null); // invalid input that makes the actor fail
    outcome(lookup.createTopic(new TopicName("after-failure")));
    Await.until(
        "the topic has one producer",
        () -> lookup.lookup("lasting").map(found -> found.producers().size()).orElse(0),
        count -> count == 1);
    outcome(lookup.apply(List.of(new RegistryChange.Disconnect(serial))));
    assertThat(lookup.lookup("lasting").orElseThrow().producers()).isEmpty();
  }

  private static void connect(LookupRegistry lookup, long serial, String topic) {
    ProducerInfo producer =
        new ProducerInfo("9.9.9.9:" + serial, "h", "host-" + topic, 4150, 4151, "1.3.0", "", "");
    outcome(
        lookup.apply(
            List.of(
                new RegistryChange.Connect(serial, producer),
                new RegistryChange.Register(serial, new Registration(topic, "")))));
  }
}
