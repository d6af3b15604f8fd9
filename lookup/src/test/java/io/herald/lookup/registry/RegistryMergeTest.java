package io.herald.lookup.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.NodeId;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Two registries that ran in isolation and are then merged. */
class RegistryMergeTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private final Replica one = replica("one");
  private final Replica two = replica("two");

  private static Replica replica(String name) {
    NodeId self = new NodeId(name, 1);
    Replica replica = new Replica(self, 100_000, RegistryParts.EMPTY);
    replica.members(Set.of(new NodeId("one", 1), new NodeId("two", 1)));
    ProducerInfo producer = new ProducerInfo(name + ":1", name, name, 1, 2, "1.3.0", "", "");
    replica.apply(new RegistryChange.Connect(ProducerId.OWN_BROKER, producer), START);
    return replica;
  }

  private static void register(Replica replica, String topic, Instant at) {
    Registration registration = new Registration(topic, "ch");
    replica.apply(new RegistryChange.Register(ProducerId.OWN_BROKER, registration), at);
  }

  private static void merge(Replica from, Replica to) {
    for (int index = 0; index < RegistryParts.COUNT; index++) {
      RegistryPart before = to.parts().part(index);
      to.merge(index, from.parts().part(index));
      to.restoreOwn(index, before, START);
      to.restoreRows(index, before, START);
    }
  }

  private static int producers(Replica replica, String topic) {
    return replica.producersOf(topic, TopicRows.TOPIC).size();
  }

  @Test
  void checksumsDifferUntilBothHaveAllChanges() {
    merge(one, two);
    assertThat(one.parts().checksums()).isNotEqualTo(two.parts().checksums());
    merge(two, one);
    register(one, "topic", START);
    register(two, "topic", START.plusSeconds(1));
    merge(two, one);
    assertThat(one.parts().checksums()).isNotEqualTo(two.parts().checksums());
    merge(one, two);
    assertThat(one.parts().checksums()).isEqualTo(two.parts().checksums());
  }

  /** One registry has been running cleanup for a day when it first connects to the other. */
  @Test
  void anOldUnseenEntryIsNotTreatedAsRemoved() {
    one.apply(new RegistryChange.Create(new Registration("topic", "removed")), START);
    one.apply(new RegistryChange.DeleteChannel("topic", "removed"), START.plusSeconds(1));
    register(two, "topic", START);
    two.apply(new RegistryChange.Create(new Registration("topic", "created")), START);
    assertThat(one.settle(START.plusSeconds(86_400).toEpochMilli())).isNotEmpty();
    merge(one, two);
    merge(two, one);
    for (Replica each : List.of(one, two)) {
      assertThat(producers(each, "topic")).isEqualTo(1);
      assertThat(each.parts().topic("topic").rows()).containsOnlyKeys("", "ch", "created");
    }
  }

  /** With a shared store, the others take a node that is cut off for a departed one. */
  @Test
  void aNodeThatWasCutOffDuringACleanupIsListedAgain() {
    register(two, "running", START);
    register(two, "deleted", START);
    merge(two, one);
    one.apply(new RegistryChange.DeleteTopic("deleted"), START.plusSeconds(1));
    one.members(Set.of());
    one.settle(START.plusSeconds(600).toEpochMilli());
    assertThat(one.parts().topic("running").slots()).isEmpty();
    one.members(Set.of(new NodeId("two", 1)));
    merge(one, two);
    merge(two, one);
    for (Replica each : List.of(one, two)) {
      assertThat(producers(each, "running")).isEqualTo(1);
      assertThat(each.producersOf("running", "ch")).hasSize(1);
      assertThat(each.parts().topic("deleted").isListed(TopicRows.TOPIC)).isFalse();
    }
  }
}
