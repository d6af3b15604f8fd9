package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class NumberedMessagesTest {
  @Test
  void everyNumberIsUsedOnceEvenIfTheLastBatchIsPartial() {
    NumberedMessages messages = new NumberedMessages(5);

    assertThat(messages.take(2)).isZero();
    assertThat(messages.take(2)).isEqualTo(2);
    assertThat(messages.exhausted()).isFalse();
    assertThat(messages.take(2)).isEqualTo(4);
    assertThat(messages.next()).as("the last batch has one").isEqualTo(5);
    assertThat(messages.exhausted()).isTrue();
  }

  @Test
  void aBodyStartsWithItsNumberAndHasAFixedSize() {
    ByteBuffer out = ByteBuffer.allocate(300);

    new NumberedMessages(10).write(out.position(3), 7);

    assertThat(out.getLong(3)).isEqualTo(7);
    assertThat(out.position()).isEqualTo(3 + NumberedMessages.BODY_BYTES);
  }
}
