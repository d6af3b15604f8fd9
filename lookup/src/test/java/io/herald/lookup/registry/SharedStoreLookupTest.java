package io.herald.lookup.registry;

import static io.herald.lookup.LookupNode.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.lookup.LookupNode;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What lookup must return before gossip and the failure detector have caught up. */
@Tag("long")
class SharedStoreLookupTest {
  private static final RegistryRules RULES = RegistryRules.DEFAULT.withSharedStore();

  /** An ephemeral topic has a leader without an election. */
  private static final TopicName TOPIC = new TopicName("t#ephemeral");

  private LookupNode asked;
  private LookupNode leader;

  @BeforeEach
  void start() {
    asked = LookupNode.alone(RULES);
    leader = LookupNode.joining(asked, RULES);
    asked.lookup().announce(broker("asked"));
    leader.lookup().announce(broker("leader"));
    leader.lookup().registerOwn(Registration.of(TOPIC));
    Await.until("only the leader is listed", this::producers, List.of("leader")::equals);
  }

  @AfterEach
  void stop() {
    leader.close();
    asked.close();
  }

  private static ProducerInfo broker(String host) {
    return new ProducerInfo(host + ":4150", host, host, 4150, 4151, "1.3.0", "", "");
  }

  private List<String> producers() {
    return outcome(asked.lookup().whereToConsume(TOPIC.value(), false)).stream()
        .flatMap(answer -> answer.producers().stream())
        .map(ProducerInfo::broadcastAddress)
        .toList();
  }

  @Test
  void theFirstLookupAfterTheLeaderFailsReturnsALiveNode() {
    asked.cutOff(leader);
    assertThat(producers()).containsExactly("asked");
    Await.until(
        "lookups no longer wait",
        () -> asked.lookup().whereToPublish(TOPIC.value()).toCompletableFuture().isDone());
    asked.reconnect(leader);
  }

  @Test
  void aLeaderThatIsStoppingIsReplacedBeforeTheNextOneIsListed() {
    leader.lookup().withdraw();
    leader.lookup().unregisterMoved(TOPIC);
    Await.until("a standby is listed", this::producers, listed -> listed.contains("asked"));
  }

  @Test
  void aNewTopicInheritsAChannelCreatedOnAnotherNode() {
    TopicName fresh = new TopicName("fresh");
    ChannelName channel = new ChannelName("billing");
    outcome(asked.lookup().createChannel(fresh, channel));
    outcome(leader.lookup().refresh(fresh.value()));
    assertThat(leader.lookup().channelsElsewhere(fresh)).containsExactly(channel);
  }
}
