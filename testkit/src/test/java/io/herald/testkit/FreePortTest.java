package io.herald.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FreePortTest {
  @Test
  void twoAllocatorsThatStartAtTheSamePortNeverReturnTheSameOne() {
    var one = new FreePort(0);
    var other = new FreePort(0);

    assertThat(IntStream.range(0, 150).flatMap(i -> IntStream.of(one.next(), other.next())))
        .hasSize(300)
        .doesNotHaveDuplicates();
  }
}
