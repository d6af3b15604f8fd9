package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OpenFileLimitTest {
  @Test
  void theStoreGetsAtMostAThirdAndClientsTheRest() {
    assertThat(OpenFileLimit.of(300, 110, 1 << 30)).isEqualTo(new OpenFileLimit(31, 63));
    assertThat(OpenFileLimit.of(1024, 110, 1 << 30)).isEqualTo(new OpenFileLimit(272, 546));
    assertThat(OpenFileLimit.of(20_000, 110, 1 << 30)).isEqualTo(new OpenFileLimit(2474, 17_320));
    assertThat(OpenFileLimit.of(Long.MAX_VALUE, 110, 1 << 30))
        .isEqualTo(new OpenFileLimit(16_384, Integer.MAX_VALUE));
  }

  @Test
  void eachGetsAMinimumEvenWithAVeryLowLimit() {
    assertThat(OpenFileLimit.of(150, 110, 1 << 30)).isEqualTo(new OpenFileLimit(16, 16));
  }

  @Test
  void thisProcessHasALimit() {
    assertThat(OpenFileLimit.ofThisProcess().storeMax()).isPositive();
  }
}
