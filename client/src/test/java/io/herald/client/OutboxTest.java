package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.error.PartitionUnavailable;
import io.herald.protocol.message.DedupKey;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class OutboxTest {
  private final BatchKeys keys = new BatchKeys(true);
  private final Outbox outbox = new Outbox(1 << 20, keys, () -> {});

  private Pending add() {
    Pending message = new Pending(Publication.of("t", new byte[1]), 0, false);
    outbox.add(message);
    return message;
  }

  private List<List<Pending>> write() {
    return outbox.nextWrite(any -> false).stream()
        .map(batch -> List.copyOf(batch.messages))
        .toList();
  }

  private Batch writeOne() {
    Pending message = add();
    assertThat(write()).containsExactly(List.of(message));
    return outbox.firstUnanswered();
  }

  private void avoidPartitionOf(Batch batch) {
    for (int index = 0; index < 2; index++) {
      var partition = new PartitionUnavailable(index, 2);
      if (partition.concerns(DedupKey.of(batch.key))) {
        keys.avoid("t", partition, 0);
      }
    }
  }

  @Test
  void retriesKeepTheirOrderAndPrecedeQueuedMessages() {
    Pending first = add();
    Pending second = add();
    assertThat(write()).containsExactly(List.of(first, second));
    Pending third = add();

    assertThat(outbox.splitFirst()).isTrue();
    assertThat(outbox.retryAll()).isEqualTo(2);
    assertThat(write()).containsExactly(List.of(first), List.of(second), List.of(third));
  }

  @Test
  void aWrittenMessageExpiresOnlyAfterItsConnectionHasEnded() {
    Pending written = add();
    assertThat(write()).hasSize(1);
    Pending queued = add();
    List<Pending> expired = new ArrayList<>();
    outbox.expire(1, expired);
    assertThat(expired).containsExactly(queued);

    outbox.retryAll();
    outbox.expire(1, expired);
    assertThat(expired).containsExactly(queued, written);
    assertThat(outbox.bytes()).isZero();
  }

  @Test
  void aRejectedBatchAvoidsAnUnresponsivePartition() {
    Batch batch = writeOne();
    String key = batch.key;
    avoidPartitionOf(batch);
    outbox.retryFirst();

    assertThat(outbox.nextWrite(any -> false)).containsExactly(batch);
    assertThat(batch.key).isNotEqualTo(key);
  }

  @Test
  void aBatchThatMayBeStoredWaitsForItsPartition() {
    Batch batch = writeOne();
    String key = batch.key;
    avoidPartitionOf(batch);
    outbox.retryAll();

    assertThat(write()).isEmpty();
    assertThat(outbox.bytes()).isZero();
    assertThat(keys.takeDue(BatchKeys.AVOID_NANOS - 1)).isEmpty();
    assertThat(keys.takeDue(BatchKeys.AVOID_NANOS)).containsExactly(batch);
    assertThat(batch.key).isEqualTo(key);
  }
}
