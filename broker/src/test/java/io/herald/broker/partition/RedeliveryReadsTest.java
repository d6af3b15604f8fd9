package io.herald.broker.partition;

import static io.herald.broker.stats.Count.DEPTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Redeliveries share reads from the store. */
class RedeliveryReadsTest {
  private static final long NO_TIMEOUT = 600_000;
  private static final int MESSAGES = 300;

  /** Missing from the store: the first and the last of a round, and two adjacent ones. */
  private static final Set<Integer> LOST = Set.of(1, 100, 101, 299);

  @ParameterizedTest
  @ValueSource(longs = {4096, 1 << 26})
  void singlePublishesAreNotReadOneByOne(long segmentBytes, @TempDir Path directory) {
    Limits uncached = new Limits(segmentBytes, 1, Duration.ofDays(1), 0);
    try (PartitionWorld world = PartitionWorld.embedded(directory, "t", uncached)) {
      world.start(false, "c");
      TestConsumer first = world.subscribe("c", NO_TIMEOUT).ready(MESSAGES);
      List<String> unfinished = new ArrayList<>();
      Set<Long> lost = new HashSet<>();
      for (int n = 0; n < MESSAGES; n++) {
        world.publish(Integer.toString(n));
        Received message = first.next();
        if (n % 3 == 0) {
          first.finish(message);
        } else if (LOST.contains(n)) {
          lost.add(message.offset());
        } else {
          unfinished.add(message.body());
        }
      }
      first.leave();
      world.isLost = lost::contains;
      world.storeReads.set(0);

      TestConsumer second = world.subscribe("c", NO_TIMEOUT).ready(MESSAGES);
      for (String body : unfinished) {
        assertThat(second.next().body()).isEqualTo(body);
      }
      Await.until("lost ones are skipped", () -> world.stats("c").value(DEPTH), n -> n == 0);
      assertThat(world.storeReads).hasValueBetween(1, unfinished.size() / 4);
    }
  }
}
