package io.herald.protocol.message;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DedupKeyTest {
  @Test
  void aKeyIsPrintableAndNeitherEmptyNorTooLong() {
    assertThat(DedupKey.isValid("!")).isTrue();
    assertThat(DedupKey.isValid("order-17/~")).isTrue();
    assertThat(DedupKey.isValid("x".repeat(255))).isTrue();
    assertThat(DedupKey.isValid("x".repeat(256))).isFalse();
    assertThat(DedupKey.isValid("José 😀")).isTrue();
    for (String text : new String[] {"", "a\n", "\u007f", "ä".repeat(128), "\ud83d", "\u0000"}) {
      assertThat(DedupKey.isValid(text)).as(text).isFalse();
    }
  }

  @Test
  void keysThatDifferOnlyInAnAccentAreDifferent() {
    assertThat(DedupKey.of("José")).isNotEqualTo(DedupKey.of("Josè"));
  }

  @Test
  void anAutomaticKeyIsRecognizedAndEqualsTheSameKeyWithoutTheMark() {
    DedupKey key = DedupKey.of("order-17");
    assertThat(key.isAutomatic()).isFalse();
    assertThat(key.ofPart("1").isAutomatic()).isFalse();
    assertThat(DedupKey.of("herald.auto.17").isAutomatic()).isTrue();
    assertThat(key.asAutomatic().ofPart("1").isAutomatic()).isTrue();
    assertThat(key.asAutomatic()).isEqualTo(key).hasSameHashCodeAs(key);
  }

  @Test
  void aKeyIsAPrefixOfItsDigest() {
    // echo -n order-17 | sha256sum
    assertThat(DedupKey.of("order-17"))
        .extracting(DedupKey::high, DedupKey::low)
        .containsExactly(0x72a90ea3da8b5dd0L, 0x1bde2f27314e02e2L);
  }
}
