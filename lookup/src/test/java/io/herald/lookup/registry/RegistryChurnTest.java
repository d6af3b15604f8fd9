package io.herald.lookup.registry;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.herald.cluster.node.NodeId;
import java.lang.management.ManagementFactory;
import java.time.Instant;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Deleted rows leave markers, so creating and deleting new names must have a limit too. */
class RegistryChurnTest {
  private static final Instant NOW = Instant.ofEpochSecond(1_000_000);

  private static final NodeId SELF = new NodeId("one", 1);

  private final Replica replica = new Replica(SELF, 100, RegistryParts.EMPTY);
  private final Replica large = new Replica(SELF, 100_000, RegistryParts.EMPTY);

  @Test
  void churnOfEphemeralTopicsIsLimitedUntilTheMarkersExpire() {
    for (int i = 0; i < 1000; i++) {
      Registration topic = new Registration(i + "#ephemeral", "");
      registerOwn(topic);
      replica.apply(new RegistryChange.Unregister(ProducerId.OWN_BROKER, topic), NOW);
    }
    assertThat(markers()).isEqualTo(50);
    assertThat(registerOwn(new Registration("durable", "c"))).isTrue();
    assertThat(registerOwn(new Registration("durable", "c#ephemeral"))).isFalse();

    replica.settle(NOW.plusSeconds(600).toEpochMilli());

    assertThat(registerOwn(new Registration("durable", "c#ephemeral"))).isTrue();
  }

  @Test
  @Tag("long")
  void churnOfOneTopicDoesNotHideAnotherInTheSamePart() {
    for (int i = 0; i < Replica.PART_ENTRIES_MAX; i++) {
      large.apply(new RegistryChange.Create(new Registration("Aa", "c" + i)), NOW);
      large.apply(new RegistryChange.DeleteChannel("Aa", "c" + i), NOW);
    }
    assertThat(large.hasManyMarkers()).isTrue();
    assertThat(large.apply(new RegistryChange.Create(new Registration("Aa", "c")), NOW)).isFalse();
    assertThat(large.apply(new RegistryChange.Create(new Registration("BB", "c")), NOW)).isTrue();
  }

  @Test
  void churnAtTheLookupPortIsLimited() {
    for (int i = 0; i < 1000; i++) {
      replica.apply(new RegistryChange.Create(new Registration("t" + i, "")), NOW);
      replica.apply(new RegistryChange.DeleteTopic("t" + i), NOW);
    }
    assertThat(markers()).isEqualTo(50);
  }

  @Test
  void churnOfDurableTopicsIsLimitedUntilTheMarkersExpire() {
    for (int i = 0; i < 1000; i++) {
      Registration topic = new Registration("t" + i, "");
      registerOwn(topic);
      replica.apply(new RegistryChange.Retire(topic), NOW);
    }
    assertThat(rows(replica)).isEqualTo(99);
    assertThat(markers()).isEqualTo(100);

    replica.settle(NOW.plusSeconds(600).toEpochMilli());

    assertThat(registerOwn(new Registration("new", ""))).isTrue();
  }

  @Test
  void theRowsOfDeletedTopicsAreLimitedAndEventuallyRemoved() {
    for (int i = 0; i < 2 * Replica.RETIRED_MAX; i++) {
      Registration topic = new Registration("t" + i, "");
      large.apply(new RegistryChange.Register(ProducerId.OWN_BROKER, topic), NOW);
      large.apply(new RegistryChange.Retire(topic), NOW);
    }
    assertThat(rows(large)).isEqualTo(Replica.RETIRED_MAX);
    large.removeRetired(NOW.plusSeconds(600).toEpochMilli(), NOW.plusSeconds(600));
    assertThat(rows(large)).isZero();
  }

  @Test
  @Tag("long")
  void theChannelsOfOneTopicAreLimited() {
    for (int i = 0; i < Replica.PART_ENTRIES_MAX + 10; i++) {
      large.apply(new RegistryChange.Create(new Registration("t", "c" + i)), NOW);
    }
    assertThat(rows(large)).isEqualTo(Replica.PART_ENTRIES_MAX);
    assertThat(large.apply(new RegistryChange.Create(new Registration("u", "c")), NOW)).isTrue();
  }

  @Test
  void tombstonesAreLimitedAndNeedAValidName() {
    replica.members(Set.of(SELF));
    var self = new ProducerInfo("", "host", "host", 4150, 4151, "1", "", "");
    replica.apply(new RegistryChange.Connect(ProducerId.OWN_BROKER, self), NOW);
    replica.apply(new RegistryChange.TombstoneTopic("t".repeat(1000), "host:4151"), NOW);
    assertThat(markers()).isZero();
    for (int i = 0; i < 100; i++) {
      var tombstone = new RegistryChange.TombstoneTopic("t" + i, "host:4151");
      assertThat(replica.apply(tombstone, NOW)).isEqualTo(i < 50);
    }
  }

  private static int rows(Replica of) {
    return of.parts().all().stream().mapToInt(RegistryPart::rowCount).sum();
  }

  private boolean registerOwn(Registration row) {
    return replica.apply(new RegistryChange.Register(ProducerId.OWN_BROKER, row), NOW);
  }

  private int markers() {
    return replica.parts().all().stream().mapToInt(RegistryPart::markerCount).sum();
  }

  @Test
  void aDisconnectCopiesAPartOnceHoweverManyTopicsItHas() {
    var nsqd = new ProducerInfo("a:1", "a", "a", 1, 1, "1", "", "");
    large.apply(new RegistryChange.Connect(1, nsqd), NOW);
    long start = allocatedBytes();
    for (int i = 0; i < 256; i++) { // "Aa" and "BB" have the same hash code
      String name = Integer.toBinaryString(256 + i).replace("0", "Aa").replace("1", "BB");
      large.apply(new RegistryChange.Register(1, new Registration(name + "#ephemeral", "")), NOW);
    }
    long withACopyPerTopic = allocatedBytes() - start;
    assertThat(rows(large)).isEqualTo(256);
    long before = allocatedBytes();
    large.apply(new RegistryChange.Disconnect(1), NOW);
    assertThat(allocatedBytes() - before).isLessThan(withACopyPerTopic / 2);
    assertThat(rows(large)).isZero();
  }

  private static long allocatedBytes() {
    return ((ThreadMXBean) ManagementFactory.getThreadMXBean()).getCurrentThreadAllocatedBytes();
  }
}
