package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Messages that are delivered again share reads from the store. */
class RedeliveryReadsTest {
  private static final long NO_TIMEOUT = 600_000;
  private static final int MESSAGES = 300;

  @ParameterizedTest
  @ValueSource(longs = {4096, 1 << 26})
  void singlePublishesAreNotReadOneByOne(long segmentBytes, @TempDir Path directory) {
    Limits uncached = new Limits(segmentBytes, 1, Duration.ofDays(1), 0);
    try (PartitionWorld world = PartitionWorld.embedded(directory, "t", uncached)) {
      world.start(false, "c");
      TestConsumer first = world.subscribe("c", NO_TIMEOUT).ready(MESSAGES);
      List<String> unfinished = new ArrayList<>();
      for (int n = 0; n < MESSAGES; n++) {
        world.publish(Integer.toString(n));
        Received message = first.next();
        if (n % 3 == 0) {
          first.finish(message);
        } else {
          unfinished.add(message.body());
        }
      }
      first.leave();
      world.storeReads.set(0);

      TestConsumer second = world.subscribe("c", NO_TIMEOUT).ready(MESSAGES);
      for (String body : unfinished) {
        assertThat(second.next().body()).isEqualTo(body);
      }
      assertThat(world.storeReads).hasValueBetween(1, unfinished.size() / 10);
    }
  }
}
