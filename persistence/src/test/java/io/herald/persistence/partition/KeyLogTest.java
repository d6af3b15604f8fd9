package io.herald.persistence.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class KeyLogTest {
  private static KeyLog log(int from, int to) {
    KeyLog log = KeyLog.EMPTY;
    for (int n = from; n < to; n++) {
      log = log.with(n, 1000 + n, DedupKey.of("key-" + n));
    }
    return log;
  }

  private static List<Long> offsets(KeyLog log) {
    return IntStream.range(0, log.size()).mapToObj(log::offset).toList();
  }

  @Test
  void keysAreReturnedInOrder() {
    KeyLog log = log(0, 100);
    assertThat(log.size()).isEqualTo(100);
    assertThat(log.offset(40)).isEqualTo(40);
    assertThat(log.millis(40)).isEqualTo(1040);
    assertThat(log.key(40)).isEqualTo(DedupKey.of("key-40"));
  }

  @Test
  void anOlderLogDoesNotSeeLaterAppends() {
    KeyLog old = log(0, 3);
    KeyLog one = old.with(3, 1003, DedupKey.of("one"));
    KeyLog other = old.with(3, 1003, DedupKey.of("other"));
    assertThat(offsets(old)).containsExactly(0L, 1L, 2L);
    assertThat(one.key(3)).isEqualTo(DedupKey.of("one"));
    assertThat(other.key(3)).isEqualTo(DedupKey.of("other"));
    assertThat(other.from(1)).isNotEqualTo(one.from(1)).isEqualTo(other.from(1));
  }

  @Test
  void oldKeysAreDropped() {
    KeyLog log = log(0, 50);
    assertThat(offsets(log.from(48))).containsExactly(48L, 49L);
    assertThat(log.from(50)).isEqualTo(KeyLog.EMPTY);
    assertThat(offsets(log.newest(2))).containsExactly(48L, 49L);
    assertThat(offsets(log.oldest(2))).containsExactly(0L, 1L);
    assertThat(offsets(log.where((offset, millis, key) -> offset == 3 || millis >= 1049)))
        .containsExactly(3L, 49L);
    assertThat(log.newest(0)).isEqualTo(KeyLog.EMPTY);
    assertThat(offsets(log.from(49).with(50, 1050, DedupKey.of("x")))).containsExactly(49L, 50L);
  }

  @Test
  void logsCanBeConcatenated() {
    assertThat(log(0, 20).and(log(20, 30))).isEqualTo(log(0, 30));
    assertThat(KeyLog.EMPTY.and(log(0, 2))).isEqualTo(log(0, 2));
    assertThat(log(0, 2).and(KeyLog.EMPTY)).isEqualTo(log(0, 2));
  }

  @Test
  void aBatchAddsItsKeysAndEvictsExpiredOnes() {
    byte[] frames = new byte[2 * (MessageFrame.HEADER_BYTES + 1)];
    MessageFrame.layOut(
        frames, MessageFrame.layOut(frames, 0, new byte[1], 0, 1), new byte[1], 0, 1);
    BatchMetadata.DedupKeys keys =
        new BatchMetadata.DedupKeys(
            List.of(new BatchMetadata.DedupKeys.Entry(21, DedupKey.of("new"))), 18);
    MessageBatch batch =
        MessageBatch.stamped(0, 20, 2, frames, Deferrals.NONE, 5_000_000_000L)
            .with(
                new BatchMetadata(
                    BatchMetadata.Publishers.UNKNOWN, keys, Optional.empty(), Headers.NONE));
    KeyLog log = log(0, 20).with(batch);
    assertThat(offsets(log)).containsExactly(18L, 19L, 21L);
    assertThat(log.millis(2)).isEqualTo(5000);
    KeyLog before = log(0, 3);
    assertThat(before.with(batch.with(BatchMetadata.UNKNOWN))).isSameAs(before);
  }
}
