package io.herald.node.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Settings;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent.PublishKeysKept;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A Raft entry has room for the largest event that the settings allow. */
class ReplicatedNodeStoreTest {
  private static long limit(String flag) {
    return ReplicatedNodeStore.changeBytesMax(Settings.ofFlags(flag).broker());
  }

  private static long eventBytes(int count, int bodyBytes) {
    return MessagesAppended.bytesMax(count, bodyBytes, Deferrals.NONE, Headers.NONE);
  }

  @ParameterizedTest
  @ValueSource(ints = {1 << 10, 5 << 20, 8 << 20, 64 << 20, 1 << 30})
  void everyMpubFits(int bodyBytesMax) {
    long limit = limit("--max-body-size=" + bodyBytesMax);
    for (int messageBytes = 1; messageBytes < 1 << 20; messageBytes += 1 + messageBytes / 10) {
      int count = bodyBytesMax / (Integer.BYTES + messageBytes);
      assertThat(eventBytes(count, count * messageBytes)).isLessThan(limit);
    }
  }

  @Test
  void theDeadLetterOfTheLargestMessageFits() {
    assertThat(eventBytes(64, (65 << 20) / 3 * 4)).isLessThan(limit("--max-msg-size=64MiB"));
  }

  @Test
  void allDeduplicationKeysFit() {
    KeyLog keys = KeyLog.EMPTY;
    for (long n = 0; n < 500_000; n++) {
      keys = keys.with(n * 1_000_000, n * 60_000, new DedupKey(n, n));
    }
    long bytes = new RecordSerializer().toBinary(new PublishKeysKept(keys)).length;
    assertThat(bytes).isLessThan(limit("--dedup-keys-max=500000"));
  }
}
