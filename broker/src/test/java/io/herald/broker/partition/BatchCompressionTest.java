package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BatchCompressionTest {
  @Test
  void itNeedsATopicThatAllowsIt(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      world.start(false);
      world.publish("compressed");
      assertThat(world.compressibleWrites()).isOne();

      world.configure(new TopicConfig(SettingValues.of(Map.of("compression", "none")), Map.of()));
      world.publish("uncompressed");
      assertThat(world.compressibleWrites()).isOne();
    }
  }
}
