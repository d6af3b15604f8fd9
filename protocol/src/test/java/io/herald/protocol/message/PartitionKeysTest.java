package io.herald.protocol.message;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PartitionKeysTest {
  @Test
  void consecutiveMessagesStoreTheirKeyOnce() {
    Headers.Builder all = new Headers.Builder();
    all.add(Headers.NONE.withKey("alice", 1000), 0);
    all.add(Headers.NONE.withKey("alice", 1), 1000);
    assertThat(all.build().keys().runs()).containsExactly(new PartitionKeys.Run(0, 1001, "alice"));
  }

  @Test
  void everyMessageKeepsItsKeyWhenAppendsAreJoinedShiftedAndCut() {
    Random random = new Random(77);
    for (int round = 0; round < 200; round++) {
      List<String> expected = new ArrayList<>();
      Headers.Builder all = new Headers.Builder();
      for (int append = 0; append < 8; append++) {
        String key = List.of("", "a", "b").get(random.nextInt(3));
        int count = 1 + random.nextInt(3);
        all.add(
            Headers.ofFirst(random.nextBoolean() ? "" : "{}").withKey(key, count), expected.size());
        expected.addAll(Collections.nCopies(count, key));
      }
      Headers joined = all.build().shifted(100);
      assertThat(joined).isEqualTo(new Headers(joined.jsonByOffset(), joined.keys()));
      int from = random.nextInt(expected.size());
      int to = from + random.nextInt(expected.size() - from + 1);
      Headers cut = joined.within(100L + from, 100L + to);
      for (int n = -1; n <= expected.size(); n++) {
        assertThat(cut.keyOf(100L + n)).isEqualTo(n >= from && n < to ? expected.get(n) : "");
      }
    }
  }
}
