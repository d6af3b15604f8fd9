package io.herald.lookup.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Deleted rows leave markers, so creating and deleting new names must have a limit too. */
@Tag("fast")
class RegistryChurnTest {
  private static final Instant NOW = Instant.ofEpochSecond(1_000_000);

  private final Replica replica = new Replica(new NodeId("one", 1), 100);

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

    replica.settleStandalone(NOW.plusSeconds(600).toEpochMilli());

    assertThat(registerOwn(new Registration("durable", "c#ephemeral"))).isTrue();
  }

  @Test
  void churnAtTheLookupPortIsLimited() {
    for (int i = 0; i < 1000; i++) {
      replica.apply(new RegistryChange.Create(new Registration("t" + i, "")), NOW);
      replica.apply(new RegistryChange.DeleteTopic("t" + i), NOW);
    }
    assertThat(markers()).isEqualTo(50);
  }

  private boolean registerOwn(Registration row) {
    return replica.apply(new RegistryChange.Register(ProducerId.OWN_BROKER, row), NOW);
  }

  private int markers() {
    return replica.parts().all().stream().mapToInt(RegistryPart::markerCount).sum();
  }
}
