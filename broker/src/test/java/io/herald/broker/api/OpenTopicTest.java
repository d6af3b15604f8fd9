package io.herald.broker.api;

import static io.herald.broker.api.TopicDirectory.PartitionChoice.ANY;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.topic.TopicFixtures;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.name.TopicName;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class OpenTopicTest {
  private static final TopicName ORDERS = new TopicName("orders");

  private static PartitionRef partition(int index, boolean isLocal) {
    return new PartitionRef(index, TestInbox.<PartitionProtocol.Command>create().getRef(), isLocal);
  }

  private static OpenTopic topic(boolean isOrdered, PartitionRef... usable) {
    return TopicFixtures.openTopic(ORDERS, new TopicSpec(3, isOrdered), List.of(usable));
  }

  private static PartitionRef partitionOfKey(OpenTopic topic, String key) {
    PublishOptions options = new PublishOptions(key, Optional.empty());
    return topic.partition(PartitionChoice.forRequest(topic.spec(), options, ANY), 0);
  }

  private static PartitionRef partitionOfConnection(OpenTopic topic, long connection) {
    int index = PartitionChoice.forConnection(topic.spec(), PublishOptions.NONE, "", connection);
    return topic.partition(index, connection);
  }

  @Test
  void publishersAreSpreadOverThePartitionsOfTheirNode() {
    OpenTopic topic = topic(false, partition(0, false), partition(1, true), partition(2, true));
    Set<Integer> used = new HashSet<>();
    for (long publisher = -5; publisher < 5; publisher++) {
      used.add(partitionOfConnection(topic, publisher).index());
    }
    assertThat(used).containsExactlyInAnyOrder(1, 2);
  }

  @Test
  void aKeyedPublishGoesToOnePartitionOnAnyNode() {
    OpenTopic topic = topic(false, partition(0, false), partition(1, true), partition(2, true));
    OpenTopic less = topic(false, partition(1, true));
    for (int n = 0; n < 100; n++) {
      String key = "key" + n;
      int index = partitionOfKey(topic, key).index();
      assertThat(partitionOfKey(topic, key).index()).isEqualTo(index);
      if (index == 1) {
        assertThat(partitionOfKey(less, key).index()).isEqualTo(1);
      } else {
        assertThat(partitionOfKey(less, key)).as("partition %d is away", index).isNull();
      }
    }
  }

  @Test
  void aPublisherOfAnOrderedTopicKeepsItsPartitionAndWaitsForIt() {
    OpenTopic all = topic(true, partition(0, false), partition(1, true), partition(2, true));
    OpenTopic less = topic(true, partition(1, true), partition(2, true));
    assertThat(partitionOfConnection(all, 3).index()).isZero();
    assertThat(partitionOfConnection(less, 3)).isNull();
    assertThat(partitionOfConnection(less, 4).index()).isEqualTo(1);
  }

  @Test
  void aDedupKeySelectsThePartitionUnlessThereIsAPartitionKey() {
    TopicSpec spec = new TopicSpec(3, false);
    Set<Integer> used = new HashSet<>();
    for (int n = 0; n < 100; n++) {
      Optional<DedupKey> once = Optional.of(DedupKey.of("order-" + n));
      PublishOptions onlyOnce = new PublishOptions("", once);
      int index = PartitionChoice.forRequest(spec, onlyOnce, ANY);
      used.add(index);
      assertThat(PartitionChoice.forConnection(spec, onlyOnce, "client", n)).isEqualTo(index);
      PublishOptions both = new PublishOptions("c" + n, once);
      PublishOptions onlyKey = new PublishOptions("c" + n, Optional.empty());
      assertThat(PartitionChoice.forRequest(spec, both, ANY))
          .isEqualTo(PartitionChoice.forRequest(spec, onlyKey, ANY));
    }
    assertThat(used).containsExactlyInAnyOrder(0, 1, 2);
    assertThat(PartitionChoice.forRequest(spec, PublishOptions.NONE, ANY)).isEqualTo(ANY);
  }
}
