package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class TailCacheTest {
  private static final int KB = 1000;

  private final HeapBudget budget = new HeapBudget("cache", 1000 * KB);

  /** A batch that uses this much heap. */
  private static MessageBatch batch(long baseOffset, int count, int kilobytes) {
    return sized(baseOffset, count, kilobytes * KB - (int) sized(0, 1, 0).heapBytes());
  }

  private static MessageBatch sized(long baseOffset, int count, int bytes) {
    return new MessageBatch(baseOffset, count, new byte[bytes], 0, bytes, Deferrals.NONE);
  }

  @Test
  void theBatchThatHoldsAnOffsetIsFound() {
    TailCache cache = new TailCache(budget, 1000, false);
    MessageBatch first = batch(10, 5, 10);
    MessageBatch second = batch(15, 5, 10);
    MessageBatch behindAGap = batch(30, 5, 10);
    assertThat(cache.find(10, 0)).isEmpty();
    assertThat(cache.firstOffset(99)).isEqualTo(99);
    cache.add(first);
    cache.add(second);
    cache.add(behindAGap);
    assertThat(cache.firstOffset(99)).isEqualTo(10);
    assertThat(cache.find(9, 0)).isEmpty();
    assertThat(cache.find(10, 0)).containsExactly(first);
    assertThat(cache.find(14, 0)).containsExactly(first);
    assertThat(cache.find(15, 0)).containsExactly(second);
    assertThat(cache.find(20, 0)).isEmpty();
    assertThat(cache.find(34, 0)).containsExactly(behindAGap);
    assertThat(cache.find(35, 0)).isEmpty();
    assertThat(cache.find(12, 10 * KB)).as("not beyond a gap").containsExactly(first, second);
    assertThat(cache.find(12, 9 * KB)).as("not more bytes than asked for").containsExactly(first);
    cache.dropBelow(15);
    assertThat(cache.firstOffset(99)).isEqualTo(15);
  }

  @Test
  void oneTopicKeepsAQuarterOfTheBudgetButAlwaysItsNewestBatch() {
    TailCache cache = new TailCache(budget, 1000, false);
    cache.add(batch(0, 1, 100));
    cache.add(batch(1, 1, 150));
    assertThat(cache.firstOffset(2)).isZero();
    cache.add(batch(2, 1, 1));
    assertThat(cache.firstOffset(3)).isEqualTo(1);
    cache.add(batch(3, 1, 900));
    assertThat(cache.firstOffset(4)).isEqualTo(3);
    assertThat(cache.find(3, 0)).hasSize(1);
  }

  @Test
  void topicsShareTheBudgetAndReleaseWhatTheyDrop() {
    TailCache other = new TailCache(budget, 1000, false);
    other.add(batch(0, 1, 990));
    TailCache cache = new TailCache(budget, 1000, false);
    cache.add(batch(0, 1, 5));
    cache.add(batch(1, 1, 6));
    assertThat(cache.firstOffset(2)).as("the node has too much").isEqualTo(1);
    other.clear();
    cache.add(batch(2, 1, 200));
    assertThat(cache.firstOffset(3)).isEqualTo(1);
    cache.clear();
    assertThat(cache.find(2, 0)).isEmpty();
    budget.add(1000 * KB);
    assertThat(budget.fits(0)).as("everything was given back").isTrue();
    budget.add(1);
    assertThat(budget.fits(0)).isFalse();
  }

  /** Each keeps its newest batch, and thousands of large ones would fill the heap. */
  @Test
  void manyTopicsTogetherExceedTheBudgetByOneBatchAtMost() {
    for (int topic = 0; topic < 100; topic++) {
      new TailCache(budget, 1000, false).add(batch(0, 1, 100));
    }
    assertThat(budget.bytes()).isEqualTo(1100 * KB);
    TailCache ephemeral = new TailCache(budget, 1000, true);
    ephemeral.add(sized(0, 1, 100));
    assertThat(ephemeral.find(0, 0)).as("it has no other copy").hasSize(1);
    ephemeral.add(sized(1, 1, 2000));
    assertThat(budget.bytes()).as("but many long ones would fill the heap").isEqualTo(1100 * KB);
  }

  @Test
  void theOldestMessagesAreEvictedIndividuallyAtTheCountLimit() {
    TailCache cache = new TailCache(new HeapBudget("cache", 100_000), 10, true);
    cache.add(framed(0, 6));
    cache.add(framed(6, 4));
    assertThat(cache.firstOffset(10)).isZero();
    cache.add(framed(10, 1));
    assertThat(cache.firstOffset(11)).isEqualTo(1);
    cache.add(framed(11, 25));
    assertThat(cache.firstOffset(36)).isEqualTo(26);
  }

  @Test
  void theRestOfALargeBatchIsChargedForTheArrayThatItRetains() {
    for (int count : new int[] {11, 19, 5000}) {
      TailCache cache = new TailCache(budget, 10, true);
      MessageBatch whole = framed(0, count);
      cache.add(whole);
      MessageBatch rest = cache.find(count - 10, 0).get(0);

      assertThat(Arrays.copyOfRange(rest.bytes(), rest.from(), rest.to()))
          .isEqualTo(Arrays.copyOfRange(whole.bytes(), whole.position(count - 10), whole.to()));
      assertThat(rest.bytes().length).isLessThanOrEqualTo(2 * rest.sizeBytes());
      assertThat(budget.bytes()).isGreaterThan(rest.bytes().length);
      cache.clear();
      assertThat(budget.bytes()).isZero();
    }
  }

  @Test
  void smallBatchesAreChargedForTheirObjects() {
    TailCache cache = new TailCache(budget, Long.MAX_VALUE, false);
    for (int offset = 0; offset < 5000; offset++) {
      cache.add(framed(offset, 1));
    }
    assertThat(cache.firstOffset(5000)).isGreaterThan(4000);
  }

  private static MessageBatch framed(long baseOffset, int count) {
    byte[] frames = new byte[count * (MessageFrame.HEADER_BYTES + 1)];
    int at = 0;
    for (int n = 0; n < count; n++) {
      at = MessageFrame.layOut(frames, at, new byte[1], 0, 1);
    }
    return MessageBatch.stamped(0, baseOffset, count, frames, Deferrals.NONE, 1);
  }
}
