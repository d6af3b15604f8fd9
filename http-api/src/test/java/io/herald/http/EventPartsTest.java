package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.DedupKey;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EventPartsTest {
  private static final DedupKey ONCE = DedupKey.of("batch");

  private final Set<DedupKey> known = new HashSet<>();
  private final List<Integer> stored = new ArrayList<>();

  @Test
  void eachEventIsStoredOnceIfAttemptsFailMidwayAndPartitionsAreAddedBetweenThem() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    for (int round = 0; round < 2000; round++) {
      known.clear();
      stored.clear();
      List<String> keys =
          random.ints(1 + random.nextInt(20), 0, 12).mapToObj(n -> n == 0 ? "" : "k" + n).toList();
      List<byte[]> bodies = random.ints(keys.size(), 1, 3).mapToObj(byte[]::new).toList();
      int partitions = 1;
      for (int partsMax :
          List.of(random.nextInt(3), random.nextInt(4), random.nextInt(5), 99, 99)) {
        partitions += random.nextInt(4);
        attempt(new EventParts(keys, bodies), partitions, partsMax);
      }
      assertThat(stored.stream().sorted())
          .as("seed %d, round %d", seed, round)
          .containsExactlyElementsOf(IntStream.range(0, keys.size()).boxed().toList());
    }
  }

  private void attempt(EventParts parts, int partitions, int partsMax) {
    parts
        .findStored(partitions, ONCE, keys -> CompletableFuture.completedStage(firstKnown(keys)))
        .toCompletableFuture()
        .join();
    for (List<Integer> part : parts.split(partitions).stream().limit(partsMax).toList()) {
      if (known.add(parts.keyOf(part, ONCE))) {
        stored.addAll(part);
      }
    }
  }

  private int firstKnown(List<DedupKey> keys) {
    return keys.stream().filter(known::contains).findFirst().map(keys::indexOf).orElse(-1);
  }
}
