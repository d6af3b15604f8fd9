package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.channel.OldestMessage.PublishTimes;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import org.junit.jupiter.api.Test;

class PublishTimesTest {
  private static final long BORN = 1_000_000_000_000L;

  private final PublishTimes times = new PublishTimes();

  private static MessageBatch batch(long offset, int count, long nanos, Deferrals deferrals) {
    byte[] frames = new byte[count * MessageFrame.HEADER_BYTES];
    int at = 0;
    for (int n = 0; n < count; n++) {
      at = MessageFrame.layOut(frames, at, frames, 0, 0);
    }
    return MessageBatch.stamped(0, offset, count, frames, deferrals, nanos);
  }

  private void note(long offset, int count, long nanos) {
    times.note(batch(offset, count, nanos, Deferrals.NONE));
  }

  @Test
  void messagesOfABatchAreANanosecondApart() {
    note(10, 5, BORN);
    note(20, 5, BORN + 1000);
    assertThat(times.publishedNanos(10)).isEqualTo(BORN);
    assertThat(times.publishedNanos(14)).isEqualTo(BORN + 4);
    assertThat(times.publishedNanos(21)).isEqualTo(BORN + 1001);
    for (long unknown : new long[] {9, 15, 19, 25}) {
      assertThat(times.publishedNanos(unknown)).isEqualTo(PublishTimes.UNKNOWN);
    }
  }

  @Test
  void aRedeliveryMayBringAnOlderBatch() {
    note(20, 5, BORN + 1000);
    note(10, 5, BORN);
    note(12, 3, BORN + 2); // the rest of the same batch
    note(15, 5, BORN + 500);
    assertThat(times.publishedNanos(13)).isEqualTo(BORN + 3);
    assertThat(times.publishedNanos(16)).isEqualTo(BORN + 501);
    assertThat(times.publishedNanos(20)).isEqualTo(BORN + 1000);
  }

  @Test
  void aDeferredMessageAgesFromItsDueTime() {
    long due = BORN / 1_000_000 + 5000;
    times.note(batch(10, 3, BORN, new Deferrals(new long[] {1}, new long[] {due})));
    assertThat(times.bornNanos(10)).isEqualTo(BORN);
    assertThat(times.bornNanos(11)).isEqualTo(due * 1_000_000);
    assertThat(times.publishedNanos(11)).isEqualTo(BORN + 1);
  }

  @Test
  void finishedMessagesAreEvicted() {
    for (int n = 0; n < 100; n++) {
      note(2L * n, 2, BORN + 1000L * n);
    }
    times.forgetBelow(51);
    assertThat(times.publishedNanos(49)).isEqualTo(PublishTimes.UNKNOWN);
    assertThat(times.publishedNanos(51)).isEqualTo(BORN + 25_001);
    times.forgetBelow(200);
    note(200, 1, BORN);
    assertThat(times.publishedNanos(200)).isEqualTo(BORN);
  }

  @Test
  void memoryIsBoundedWhileAMessageIsNeverFinished() {
    int last = 3 * PublishTimes.ENTRIES_MAX;
    for (int offset = 0; offset <= last; offset++) {
      note(offset, 1, BORN + offset * 1000L);
    }
    assertThat(times.publishedNanos(0)).isEqualTo(PublishTimes.UNKNOWN);
    for (int offset = last - PublishTimes.ENTRIES_MAX / 2 + 1; offset <= last; offset++) {
      assertThat(times.publishedNanos(offset)).isEqualTo(BORN + offset * 1000L);
    }
  }
}
