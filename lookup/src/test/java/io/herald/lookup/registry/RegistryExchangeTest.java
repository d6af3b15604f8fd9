package io.herald.lookup.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.ReplicatedRegistry;
import io.herald.cluster.node.NodeId;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two registries that ran in isolation and are synchronized page by page. */
@Tag("fast")
class RegistryExchangeTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
  private static final int PAGE_BYTES = 1_000;

  private final Replica one = replica("one");
  private final Replica two = replica("two");

  private static Replica replica(String name) {
    NodeId self = new NodeId(name, 1);
    Replica replica = new Replica(self, 100_000);
    replica.members(Set.of(new NodeId("one", 1), new NodeId("two", 1)));
    ProducerInfo producer = new ProducerInfo(name + ":1", name, name, 1, 2, "1.3.0", "", "");
    replica.apply(new RegistryChange.Connect(ProducerId.OWN_BROKER, producer), START);
    return replica;
  }

  private static void register(Replica replica, String topic, Instant at) {
    Registration registration = new Registration(topic, "ch");
    replica.apply(new RegistryChange.Register(ProducerId.OWN_BROKER, registration), at);
  }

  /** Sends everything after a revision and returns the last merged revision. */
  private static long exchange(Replica from, Replica to, long since) throws IOException {
    long merged = since;
    while (merged < from.revisions().latest()) {
      ReplicatedRegistry.Changes page = from.revisions().since(merged, PAGE_BYTES);
      assertThat(page.upTo()).isGreaterThan(merged);
      for (Map.Entry<Integer, byte[]> part : page.parts().entrySet()) {
        RegistryPart before = to.parts().part(part.getKey());
        to.merge(part.getKey(), PartSerializer.part(part.getValue()));
        to.restoreOwn(part.getKey(), before, START);
      }
      merged = page.upTo();
    }
    return merged;
  }

  private static int producers(Replica replica, String topic) {
    return replica.producersOf(topic, TopicRows.TOPIC).size();
  }

  @Test
  void theFirstExchangeIsCompleteAndLaterOnesAreIncremental() throws IOException {
    for (int i = 0; i < 500; i++) {
      register(one, "of-one-" + i, START);
      register(two, "of-two-" + i, START);
    }
    long seen = exchange(one, two, 0);
    exchange(two, one, 0);
    for (int i = 0; i < 500; i++) {
      for (Replica each : List.of(one, two)) {
        assertThat(producers(each, "of-one-" + i)).isEqualTo(1);
        assertThat(producers(each, "of-two-" + i)).isEqualTo(1);
      }
    }
    long settled = exchange(one, two, seen); // data that came from two is not new to two
    long revision = two.revisions().latest();
    register(one, "late", START);
    assertThat(one.revisions().since(settled, PAGE_BYTES).parts()).hasSize(1);
    exchange(one, two, settled);
    assertThat(producers(two, "late")).isEqualTo(1);
    assertThat(two.revisions().latest()).isEqualTo(revision + 1);
  }

  /** One registry has been running cleanup for a day when it first connects to the other. */
  @Test
  void anOldUnseenEntryIsNotTreatedAsRemoved() throws IOException {
    register(one, "kept", START);
    register(one, "removed", START);
    one.apply(new RegistryChange.DeleteTopic("removed"), START.plusSeconds(1));
    one.tidy(0, START.plusSeconds(2));
    register(two, "older", START);
    one.settleStandalone(START.plusSeconds(86_400).toEpochMilli());
    assertThat(one.parts().topic("removed").isEmpty()).isTrue();
    exchange(one, two, 0);
    exchange(two, one, 0);
    for (Replica each : List.of(one, two)) {
      assertThat(producers(each, "older")).isEqualTo(1);
      assertThat(producers(each, "kept")).isEqualTo(1);
      assertThat(producers(each, "removed")).isZero();
    }
  }

  /** With a shared store, the others take a node that is cut off for a departed one. */
  @Test
  void aNodeThatWasCutOffDuringACleanupIsListedAgain() throws IOException {
    register(two, "running", START);
    register(two, "deleted", START);
    exchange(two, one, 0);
    one.apply(new RegistryChange.DeleteTopic("deleted"), START.plusSeconds(1));
    one.members(Set.of());
    one.settle(START.plusSeconds(600).toEpochMilli());
    assertThat(one.parts().topic("running").slots()).isEmpty();
    one.members(Set.of(new NodeId("two", 1)));
    exchange(one, two, 0);
    exchange(two, one, 0);
    for (Replica each : List.of(one, two)) {
      assertThat(producers(each, "running")).isEqualTo(1);
      assertThat(each.producersOf("running", "ch")).hasSize(1);
      assertThat(each.parts().topic("deleted").isListed(TopicRows.TOPIC)).isFalse();
    }
  }

  @Test
  void aResumedReplicaResendsEverything() {
    register(one, "topic", START);
    PartRevisions before = one.revisions();
    Replica next = new Replica(new NodeId("one", 1), 100_000, before, before.latest() + 1);
    assertThat(next.parts().topic("topic").isListed("ch")).isTrue();
    assertThat(next.revisions().since(before.latest(), Integer.MAX_VALUE).parts()).isNotEmpty();
  }
}
