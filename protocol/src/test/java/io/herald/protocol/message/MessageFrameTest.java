package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.frame.FrameType;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class MessageFrameTest {
  private static byte[] frame(String body) {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + body.length()];
    MessageFrame.layOut(frame, 0, body.getBytes(US_ASCII), 0, body.length());
    MessageFrame.stamp(frame, 0, MessageId.of(3, 0xabc), 0x0102030405060708L);
    return frame;
  }

  @Test
  void theFrameLayoutMatchesNsqd() {
    assertThat(HexFormat.of().formatHex(frame("hey")))
        .isEqualTo(
            "00000021" // 4 type + 8 timestamp + 2 attempts + 16 id + 3 body
                + "00000002"
                + "0102030405060708"
                + "0001"
                + HexFormat.of().formatHex("0003000000000abc".getBytes(US_ASCII))
                + "686579");
  }

  @Test
  void adjacentFramesCanBeReadBack() {
    byte[] two = new byte[2 * MessageFrame.HEADER_BYTES + 5];
    byte[] bodies = "abcde".getBytes(US_ASCII);
    int second = MessageFrame.layOut(two, 0, bodies, 0, 2);
    assertThat(MessageFrame.layOut(two, second, bodies, 2, 3)).isEqualTo(two.length);
    MessageFrame.stamp(two, second, MessageId.of(1, 7), Long.MAX_VALUE);
    assertThat(MessageFrame.next(two, 0)).isEqualTo(second).isEqualTo(36);
    assertThat(MessageFrame.next(two, second)).isEqualTo(two.length);
    assertThat(MessageFrame.id(two, second)).isEqualTo(MessageId.of(1, 7));
    assertThat(MessageFrame.timestampNanos(two, second)).isEqualTo(Long.MAX_VALUE);
    assertThat(MessageFrame.attempts(two, second)).isEqualTo(1);
  }

  @Test
  void aRedeliveryIsACopyWithASaturatingAttemptCount() {
    byte[] frame = frame("hey");
    byte[] again = MessageFrame.withAttempts(frame, 0, 2);
    assertThat(again).hasSameSizeAs(frame);
    assertThat(MessageFrame.attempts(again, 0)).isEqualTo(2);
    assertThat(MessageFrame.attempts(frame, 0)).isEqualTo(1);
    assertThat(MessageFrame.attempts(MessageFrame.withAttempts(frame, 0, 65_535), 0))
        .isEqualTo(65_535);
    assertThat(MessageFrame.attempts(MessageFrame.withAttempts(frame, 0, 65_536), 0))
        .isEqualTo(65_535);
  }

  @Test
  void anIdIsSixteenHexDigitsOfPartitionAndOffset() {
    long id = MessageId.of(MessageId.PARTITION_MAX, MessageId.OFFSET_MAX);
    assertThat(MessageId.toString(id)).isEqualTo("7fffffffffffffff");
    assertThat(MessageId.partition(id)).isEqualTo(32_767);
    assertThat(MessageId.offset(id)).isEqualTo(MessageId.OFFSET_MAX);
    assertThat(MessageId.toString(MessageId.of(0, 0))).isEqualTo("0000000000000000");
    for (long each : new long[] {0, 1, 0xf0f0, MessageId.of(5, 77), id}) {
      assertThat(MessageId.decode(MessageId.toString(each).getBytes(US_ASCII), 0)).isEqualTo(each);
    }
  }

  @Test
  void everyByteAtEveryPositionIsALowercaseHexDigitOrMakesTheIdForeign() {
    for (int n = 0; n < MessageId.LENGTH * 256; n++) {
      byte[] bytes = "7f9a0123456bcde8".getBytes(US_ASCII);
      bytes[n / 256] = (byte) n;
      String text = new String(bytes, US_ASCII);
      long id = text.matches("[0-7][0-9a-f]*") ? Long.parseLong(text, 16) : MessageId.NONE;
      assertThat(MessageId.decode(bytes, 0)).as(text).isEqualTo(id);
      assertThat(MessageId.toString(id)).isEqualTo("%016x".formatted(id));
    }
  }

  @Test
  void responsesAndErrorsAreSizeTypeAndData() {
    HexFormat hex = HexFormat.of();
    assertThat(hex.formatHex(FrameEncoder.response("OK"))).isEqualTo("00000006000000004f4b");
    assertThat(FrameEncoder.response("OK".getBytes(US_ASCII)))
        .isEqualTo(FrameEncoder.response("OK"));
    assertThat(hex.formatHex(FrameEncoder.error("E_"))).isEqualTo("0000000600000001455f");
    assertThat(hex.formatHex(FrameEncoder.response(""))).isEqualTo("0000000400000000");
  }

  @Test
  void frameTypesHaveNsqsNumbers() {
    assertThat(Arrays.stream(FrameType.values()).map(FrameType::code))
        .containsExactly(0, 1, 2, 3, 4);
  }

  @Test
  void aKeyFollowsTheHeadersOnlyIfTheConsumerAskedForIt() {
    byte[] plain = frame("hey");
    Headers keyed = Headers.NONE.withKey("k", 1);
    assertThat(MessageFrame.withHeaders(plain, 0, 1, 0, keyed, Headers.Layout.IF_ANY))
        .isEqualTo(plain);
    assertThat(MessageFrame.withHeaders(plain, 0, 1, 1, keyed, Headers.Layout.WITH_KEY))
        .isEqualTo(plain);
    assertThat(
            HexFormat.of()
                .formatHex(
                    MessageFrame.withHeaders(plain, 0, 1, 0, keyed, Headers.Layout.WITH_KEY)))
        .startsWith("00000027" + "00000004")
        .endsWith("00" + "00000001" + "6b" + "686579");
    Headers both = Headers.ofFirst("{}").withKey("k", 1);
    assertThat(
            HexFormat.of()
                .formatHex(MessageFrame.withHeaders(plain, 0, 1, 0, both, Headers.Layout.WITH_KEY)))
        .startsWith("0000002b" + "00000004")
        .endsWith("04" + "0002" + "7b7d" + "00000001" + "6b" + "686579");
  }
}
