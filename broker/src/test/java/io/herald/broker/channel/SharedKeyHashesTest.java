package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.OrderBy;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class SharedKeyHashesTest {
  private static boolean parses(String partition, String by) {
    byte[] body =
        ("{\"x\":\"" + "x".repeat(WorkSlice.UNITS) + "\",\"a\":1,\"b\":2}")
            .getBytes(StandardCharsets.UTF_8);
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + body.length];
    MessageFrame.layOut(frame, 0, body, 0, body.length);
    MessageBatch batch = MessageBatch.stamped(0, 7, 1, frame, Deferrals.NONE, 1);
    WorkSlice work = new WorkSlice();
    assertThat(new SharedKeyHashes(partition, OrderBy.parse(by), work).of(batch, 7))
        .isEqualTo(OrderingKeys.of(OrderBy.parse(by)).hash(batch, 7));
    return work.isOver();
  }

  @Test
  void onlyChannelsWithTheSamePartitionAndKeyShareTheWork() {
    assertThat(parses("one", "json:a")).isTrue();
    assertThat(parses("one", "json:a")).isFalse();
    assertThat(parses("one", "json:b")).isTrue();
    assertThat(parses("two", "json:a")).isTrue();
  }
}
