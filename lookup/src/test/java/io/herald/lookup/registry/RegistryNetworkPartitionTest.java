package io.herald.lookup.registry;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.lookup.LookupNode;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two temporarily disconnected nodes both serve queries, and converge afterward. */
@Tag("long")
class RegistryNetworkPartitionTest {
  private static LookupNode one;
  private static LookupNode two;

  @BeforeAll
  static void start() {
    one = LookupNode.alone();
    two = LookupNode.joining(one);
    one.lookup().announce(new ProducerInfo("one:4150", "h", "one", 4150, 4151, "1.3.0", "", ""));
    two.lookup().announce(new ProducerInfo("two:4150", "h", "two", 4150, 4151, "1.3.0", "", ""));
    Await.until(
        "each node knows both",
        () -> one.lookup().nodes().size() == 2 && two.lookup().nodes().size() == 2);
  }

  @AfterAll
  static void stop() {
    two.close();
    one.close();
  }

  private static void cut() {
    one.cutOff(two);
    two.cutOff(one);
  }

  @AfterEach
  void reconnect() {
    one.reconnect(two);
    two.reconnect(one);
  }

  private void together() {
    reconnect();
    outcome(one.lookup().createTopic(new TopicName("together")));
    Await.until(
        "node two knows the topic",
        () -> two.lookup().topics(),
        topics -> topics.contains("together"));
    outcome(two.lookup().deleteTopic("together"));
    Await.until(
        "the topic is gone from node one",
        () -> one.lookup().topics(),
        topics -> !topics.contains("together"));
  }

  @Test
  void bothSidesKeepServingLookupsAndPublishersStayOnTheirSide() {
    register(one, "known", "ch");
    register(two, "known", "ch");
    Await.until(
        "each node knows both producers",
        () -> List.of(hosts(one, "known").size(), hosts(two, "known").size()),
        List.of(2, 2)::equals);
    cut();
    register(one, "side-one", "ch");
    Await.until(
        "node one names only itself to publishers",
        () -> publishHosts(one, "known"),
        List.of("one")::equals);
    Await.until(
        "node two names only itself to publishers",
        () -> publishHosts(two, "known"),
        List.of("two")::equals);
    assertThat(hosts(one, "known")).isEqualTo(hosts(two, "known")).hasSize(2);
    assertThat(one.lookup().nodes()).hasSize(2);
    assertThat(hosts(one, "side-one")).containsExactly("one");
    assertThat(two.lookup().topics()).doesNotContain("side-one");
    reconnect();
    Await.until(
        "node two knows the producer", () -> hosts(two, "side-one"), hosts -> hosts.size() == 1);
    Await.until(
        "each node names both to publishers",
        () -> List.of(publishHosts(two, "known").size(), publishHosts(one, "known").size()),
        List.of(2, 2)::equals);
  }

  @Test
  void aDeletionOnOneSideSurvivesEvenThoughTheOtherSideStillListedIt() {
    register(one, "deleted", "ch");
    outcome(two.lookup().createChannel(new TopicName("deleted"), new ChannelName("by-hand")));
    Await.until(
        "node one knows both channels",
        () -> one.lookup().channels("deleted"),
        channels -> channels.size() == 2);
    Await.until(
        "node two knows both channels",
        () -> two.lookup().channels("deleted"),
        channels -> channels.size() == 2);
    cut();
    outcome(two.lookup().deleteTopic("deleted"));
    register(one, "deleted", "ch"); // already registered, so this does not bring it back
    reconnect();
    Await.until(
        "the topic is gone from both nodes",
        () -> isGone(one, "deleted") && isGone(two, "deleted"));
    together();
    assertThat(isGone(one, "deleted") && isGone(two, "deleted")).isTrue();
  }

  @Test
  void aRegistrationOverridesAnEarlierDeletionOnTheOtherSide() {
    register(one, "again", "old");
    Await.until(
        "node two knows the old channel",
        () -> two.lookup().channels("again"),
        channels -> channels.contains("old"));
    cut();
    outcome(two.lookup().deleteTopic("again"));
    long deleted = System.currentTimeMillis();
    Await.until(
        "the clock is behind the deletion",
        System::currentTimeMillis,
        now -> now > deleted); // otherwise the stamps would tie
    one.lookup().unregisterOwn(Registration.of(new TopicName("again")));
    register(one, "again", "new");
    reconnect();
    for (LookupNode node : List.of(one, two)) { // topics do not all converge at the same time
      Await.until(
          "only the new channel is left",
          () -> List.copyOf(node.lookup().channels("again")),
          List.of("new")::equals);
      Await.until(
          "only node one has the topic", () -> hosts(node, "again"), List.of("one")::equals);
    }
  }

  @Test
  void aTombstoneSetOnOneSideAppliesToBothAfterward() {
    register(one, "hidden", "ch");
    Await.until(
        "node two knows the producer", () -> hosts(two, "hidden"), hosts -> hosts.size() == 1);
    cut();
    outcome(two.lookup().tombstone("hidden", "one:4151"));
    assertThat(hosts(one, "hidden")).containsExactly("one");
    reconnect();
    Await.until("node one knows no producer", () -> hosts(one, "hidden"), List::isEmpty);
    assertThat(hosts(two, "hidden")).isEmpty();
  }

  private static void register(LookupNode node, String topic, String channel) {
    node.lookup().registerOwn(Registration.of(new TopicName(topic), new ChannelName(channel)));
    Await.until(
        "the channel is known",
        () -> node.lookup().channels(topic),
        channels -> channels.contains(channel));
  }

  private static boolean isGone(LookupNode node, String topic) {
    return !node.lookup().topics().contains(topic) && node.lookup().channels(topic).isEmpty();
  }

  private static List<String> hosts(LookupNode node, String topic) {
    return node.lookup().lookup(topic).map(RegistryNetworkPartitionTest::hosts).orElse(List.of());
  }

  private static List<String> publishHosts(LookupNode node, String topic) {
    return node.lookup()
        .whereToPublish(topic)
        .toCompletableFuture()
        .join()
        .map(RegistryNetworkPartitionTest::hosts)
        .orElse(List.of());
  }

  private static List<String> hosts(TopicResponse answer) {
    return answer.producers().stream().map(ProducerInfo::broadcastAddress).toList();
  }
}
