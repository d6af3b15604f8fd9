package io.herald.common.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PrintableTest {
  /** All kinds of line breaks, one-byte and two-byte escape sequences, and hidden text. */
  @ParameterizedTest
  @ValueSource(
      ints = {
        0x00, 0x08, 0x0A, 0x0B, 0x0C, 0x0D, 0x1B, 0x7F, 0x85, 0x90, 0x9B, 0x9D, 0xAD, 0x200B,
        0x2028, 0x2029, 0x202E, 0x2066, 0xFEFF, 0xD800, 0xDFFF, 0xE0041
      })
  void charactersThatCouldForgeALineOrControlATerminalAreRemoved(int character) {
    String text = new StringBuilder("a").appendCodePoint(character).append('b').toString();
    assertThat(Printable.of(text)).matches("a[ ?]b");
  }

  @Test
  void otherCharactersAreUnchanged() {
    String text = "Grüße, 世界 😀 \\n \"x\"";
    assertThat(Printable.of(text)).isEqualTo(text);
    assertThat(Printable.of("one\r\n\ttwo")).isEqualTo("one two");
    assertThat(Printable.of("12345", 5)).isEqualTo("12345");
    assertThat(Printable.of("123456", 5)).isEqualTo("12345…");
  }
}
