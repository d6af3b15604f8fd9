package io.herald.protocol.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TimestampsTest {
  @Test
  void consecutiveTimestampsAreOneRun() {
    Timestamps.Builder builder = new Timestamps.Builder();
    long[] nanos = {1000, 1001, 1002, 900, 2000, 2001};
    for (int n = 0; n < nanos.length; n++) {
      builder.add(n, n + 1L, nanos[n]);
    }
    Timestamps all = builder.build();
    assertThat(all.toOption()).isEqualTo("1000*3,-100,1100*2");
    assertThat(Timestamps.ofOption(all.toOption(), nanos.length)).isEqualTo(all);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "5",
        "5*3",
        "0*2",
        "5,-5",
        "5*0,1*2",
        "5*-1,1*3",
        "5,",
        "now*2",
        "9223372036854775807*2",
        "9223372036854775807,1"
      })
  void eachOfTwoMessagesNeedsAPositiveTimestamp(String option) {
    assertThatIllegalArgumentException().isThrownBy(() -> Timestamps.ofOption(option, 2));
  }

  @Test
  void anySliceOfJoinedAppendsGetsTheTimestampsOfItsMessages() {
    long seed = Long.getLong("seed", 1);
    Random random = new Random(seed);
    for (int round = 0; round < 200; round++) {
      long[] expected = new long[40]; // 0 = the broker's
      Headers.Builder joined = new Headers.Builder();
      for (int n = 0; n < expected.length; n += 2) {
        if (random.nextBoolean()) {
          expected[n] = 1L + n + random.nextInt(2);
          expected[n + 1] = expected[n] + 1;
          joined.add(Headers.NONE.with(Timestamps.ofOption(expected[n] + "*2", 2)), n);
        }
      }
      int from = random.nextInt(expected.length);
      int count = 1 + random.nextInt(expected.length - from);
      Headers all = joined.build().shifted(7000);
      Headers kept = random.nextBoolean() ? all : all.within(7000L + from, 7000L + from + count);
      byte[] frames = new byte[count * (MessageFrame.HEADER_BYTES + 1)];
      for (int at = 0; at < frames.length; ) {
        at = MessageFrame.layOut(frames, at, new byte[1], 0, 1);
      }
      kept.timestamps().applyTo(frames, 7000L + from);
      for (int n = 0; n < count; n++) {
        assertThat(MessageFrame.timestampNanos(frames, n * (MessageFrame.HEADER_BYTES + 1)))
            .as("-Dseed=" + seed)
            .isEqualTo(expected[from + n])
            .isEqualTo(kept.timestamps().of(7000L + from + n, 0));
      }
    }
  }
}
