package io.herald.lookup.registry;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.typed.javadsl.AskPattern;
import akka.cluster.ddata.typed.javadsl.DistributedData;
import akka.cluster.ddata.typed.javadsl.Replicator;
import io.herald.lookup.LookupNode;
import io.herald.lookup.registry.ReplicatedPart.PartKey;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Timeouts of one second: silent producers are reported, and old markers are dropped. */
@Tag("long")
class RegistrySettlingTest {
  private static final RegistryRules QUICK =
      new RegistryRules(
          Duration.ofMillis(1_500),
          Duration.ofMillis(500),
          Duration.ofMillis(500),
          Duration.ofSeconds(2),
          1_000,
          false);

  private static LookupNode one;
  private static LookupNode two;

  @BeforeAll
  static void start() {
    one = LookupNode.alone(QUICK);
    two = LookupNode.joining(one, QUICK);
  }

  @AfterAll
  static void stop() {
    two.close();
    one.close();
  }

  @Test
  void anInactiveProducerIsHiddenOnBothNodesUntilItsNextPing() {
    long serial = one.lookup().nextSerial();
    ProducerInfo producer = new ProducerInfo("r:1", "h", "quiet", 4150, 4151, "1.3.0", "", "");
    one.lookup()
        .tell(
            List.of(
                new RegistryChange.Connect(serial, producer),
                new RegistryChange.Register(serial, new Registration("quiet", ""))));
    Await.until(
        "node two knows the producer",
        () -> {
          one.lookup().heard(serial); // or it may be inactive before it is seen
          return producersAt(two, "quiet");
        },
        count -> count == 1);
    Await.until(
        "no node knows a producer",
        () -> producersAt(two, "quiet") + producersAt(one, "quiet"),
        count -> count == 0);
    assertThat(one.lookup().debug()).containsKey("topic:quiet:");
    Await.until(
        "both nodes know the producer again",
        () -> {
          one.lookup().heard(serial);
          return producersAt(two, "quiet") + producersAt(one, "quiet");
        },
        count -> count == 2);
  }

  @Test
  void nothingIsLeftOfADeletedTopicAndItStaysDeleted() {
    outcome(one.lookup().createTopic(new TopicName("passing")));
    Await.until(
        "node two knows the topic",
        () -> two.lookup().topics(),
        topics -> topics.contains("passing"));
    assertThat(isKept(two, "passing")).isTrue();
    outcome(two.lookup().deleteTopic("passing"));
    Await.until(
        "no node keeps anything of the topic",
        () -> !isKept(one, "passing") && !isKept(two, "passing"));
    assertThat(one.lookup().topics()).doesNotContain("passing");
    assertThat(two.lookup().topics()).doesNotContain("passing");
  }

  @Test
  void aSingleNodeListsNewTopicsSoonAfterChurn() {
    Duration hour = Duration.ofHours(1);
    try (LookupNode node =
        LookupNode.alone(new RegistryRules(hour, hour, hour, hour.multipliedBy(2), 100, false))) {
      for (int i = 0; i < 100; i++) {
        Registration topic = new Registration(i + "#ephemeral", "");
        node.lookup().registerOwn(topic);
        node.lookup().unregisterOwn(topic);
      }
      Await.until("there is room", () -> outcome(node.lookup().createTopic(new TopicName("new"))));
    }
  }

  private static int producersAt(LookupNode node, String topic) {
    return node.lookup().lookup(topic).map(answer -> answer.producers().size()).orElse(0);
  }

  /** Whether the node's replicator has any data of a topic, even if only a removal marker. */
  private static boolean isKept(LookupNode node, String topic) {
    PartKey key = PartKey.of(RegistryParts.index(topic));
    Replicator.GetResponse<ReplicatedPart> response =
        outcome(
            AskPattern.ask(
                DistributedData.get(node.system()).replicator(),
                replyTo -> new Replicator.Get<>(key, Replicator.readLocal(), replyTo),
                Duration.ofMillis(Await.limitMillis()),
                node.system().scheduler()));
    return response instanceof Replicator.GetSuccess<ReplicatedPart> success
        && success.get(key).part().topics().containsKey(topic);
  }
}
