package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.PublishMetadata;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ManifestSizeTest {
  /** Otherwise the manifest keeps a copy of all keys for each of its last hundred seals. */
  @Test
  void sealsWithManyDeduplicationKeysCauseASnapshot(@TempDir Path directory) throws IOException {
    var limits = new PartitionWorld.Limits(64, 1 << 20, Duration.ofDays(1), 0);
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", limits)) {
      world.start(false, "c");
      for (long batch : List.of(1L, 2L, 3L, 4L, 5L, 6L)) {
        List<DedupKey> keys =
            IntStream.range(0, 1000).mapToObj(n -> new DedupKey(batch, n)).toList();
        world.expectAppended(
            world.append(
                0, Collections.nCopies(1000, "m"), PublishMetadata.UNKNOWN.eachOnce(keys)));
      }
    }
    try (Stream<Path> files = Files.walk(directory)) {
      assertThat(files.map(Path::toString)).anyMatch(it -> it.matches(".*/manifest.*\\.snap"));
    }
  }
}
