package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class DeferredAheadTest {
  private record Message(long offset, long due) {}

  private final HeapBudget budget = new HeapBudget("channels", 1L << 40);

  @Test
  void messagesCountUntilTheyAreDueOrRead() {
    DeferredAhead ahead = new DeferredAhead(100, budget);
    ahead.add(new Deferrals(new long[] {3, 5, 6}, new long[] {50, 20, 90}), 10);
    assertThat(ahead.count(0, 10)).isEqualTo(3);
    assertThat(ahead.count(0, 20)).as("the one at 5 is due").isEqualTo(2);
    assertThat(ahead.count(4, 20)).as("the one at 3 is read").isEqualTo(1);
    assertThat(ahead.count(4, 90)).isZero();
  }

  @Test
  void messagesBeyondTheLimitAreCountedWithoutExtraMemory() {
    DeferredAhead ahead = new DeferredAhead(10, budget);
    for (int offset = 0; offset < 100_000; offset++) {
      ahead.add(new Deferrals(new long[] {offset}, new long[] {1_000_000L + offset}), 0);
    }
    assertThat(ahead.spans(0, 0)).hasSize(20);
    assertThat(ahead.count(0, 0)).isEqualTo(100_000);
    assertThat(ahead.count(50_000, 0)).isEqualTo(50_000);
    assertThat(ahead.count(50_000, 1_099_999)).isZero();
  }

  @Test
  void countsMatchAPlainList() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    for (int run = 0; run < 200; run++) {
      boolean isExact = random.nextBoolean();
      DeferredAhead ahead = new DeferredAhead(isExact ? 10_000 : 1 + random.nextInt(5), budget);
      List<Message> all = new ArrayList<>();
      long offset = 0;
      long read = 0;
      long now = 1_000;
      for (int step = 0; step < 200; step++) {
        now += random.nextInt(20);
        if (random.nextInt(3) > 0) {
          int size = 1 + random.nextInt(5);
          long[] offsets = new long[size];
          long[] dues = new long[size];
          for (int n = 0; n < size; n++) {
            offset += 1 + random.nextInt(3);
            offsets[n] = offset;
            dues[n] = now + random.nextInt(500) - 50;
            all.add(new Message(offset, dues[n]));
          }
          ahead.add(new Deferrals(offsets, dues), now);
        } else {
          read = Math.min(offset + 1, read + random.nextInt(20));
        }
        long from = read;
        long at = now;
        List<Message> waiting =
            all.stream().filter(each -> each.offset >= from && each.due > at).toList();
        String where = "seed %d, run %d, step %d".formatted(seed, run, step);
        long unread = offset + 1 - from;
        assertThat(ahead.count(from, at)).as(where).isBetween(0L, unread);
        if (isExact) {
          assertThat(ahead.count(from, at)).as(where).isEqualTo(waiting.size());
          assertThat(ahead.spans(from, at))
              .as(where)
              .extracting(span -> new Message(span.from(), span.dueMillis()))
              .isEqualTo(waiting);
        } else if (waiting.size() < unread) {
          assertThat(ahead.count(from, at)).as("%s: some depth is left", where).isLessThan(unread);
        }
      }
    }
  }

  @Test
  void dueBatchesUseNoMemoryHoweverLongTheChannelLags() {
    DeferredAhead ahead = new DeferredAhead(1_000_000, budget);
    for (int offset = 0; offset < 10_000; offset++) {
      ahead.add(new Deferrals(new long[] {offset}, new long[] {offset + 5}), offset);
      ahead.count(0, offset);
    }
    assertThat(ahead.count(0, 10_000)).isEqualTo(4);
    assertThat(ahead.spans(0, 10_000)).hasSize(4);
  }
}
