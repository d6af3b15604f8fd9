package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.cluster.node.FormatInUse;
import io.herald.common.format.DataFormat;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BatchCompressionTest {
  @Test
  void itNeedsFormat9AndATopicThatAllowsIt(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      FormatInUse format = FormatInUse.of(world.kit.system());
      format.turnOn(DataFormat.V8);
      world.start(false);
      world.publish("before the upgrade");
      assertThat(world.compressibleWrites()).isZero();

      format.turnOn(DataFormat.V9);
      world.publish("after it");
      assertThat(world.compressibleWrites()).isOne();

      world.configure(new TopicConfig(SettingValues.of(Map.of("compression", "none")), Map.of()));
      world.publish("uncompressed");
      assertThat(world.compressibleWrites()).isOne();
    }
  }
}
