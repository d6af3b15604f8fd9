package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.stats.Count;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("replaces the clock of the process")
class HeldExpiryTest {
  @Test
  void aTopicWithoutChannelsCountsOnlyTheMessagesThatHaveNotExpired(@TempDir Path directory) {
    try (SimulatedClock clock = new SimulatedClock();
        PartitionWorld world = PartitionWorld.embedded(directory, "t", Limits.WIDE)) {
      world.start(false);
      world.configure(new TopicConfig(SettingValues.of(Map.of("ttl", "3h")), Map.of()));
      world.publish("old", "old", "old");
      clock.pass(Duration.ofHours(2));
      world.publish("new", "new");
      clock.pass(Duration.ofHours(2));
      Await.until(
          "the old messages of the open segment expire",
          () -> {
            world.housekeep();
            return world.shared.stats().partition(world.id.topic(), 0).value(Count.DEPTH);
          },
          depth -> depth == 2);
      world.open("c");
      assertThat(world.subscribe("c", 60_000).ready(5).consume(2)).containsExactly("new", "new");
    }
  }
}
