package io.herald.common.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TextFileTest {
  private static final String TEXT = "first\r\n# Büro 😀\n";

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void aByteOrderMarkSelectsTheCharset(String charset) throws IOException {
    byte[] marked = ("\uFEFF" + TEXT).getBytes(Charset.forName(charset));

    assertThat(TextFile.read(Files.write(directory.resolve("a"), marked))).isEqualTo(TEXT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a", TEXT})
  void aFileWithoutAMarkIsUtf8(String text) throws IOException {
    assertThat(TextFile.decode("a", text.getBytes(UTF_8))).isEqualTo(text);
  }

  @Test
  void onlyTheFirstMarkIsRemoved() throws IOException {
    assertThat(TextFile.decode("a", "\uFEFFa\n\uFEFFb\n".getBytes(UTF_8)))
        .isEqualTo("a\n\uFEFFb\n");
  }

  @Test
  void otherEncodingsAreRejectedWithTheirLine() {
    assertThatIOException()
        .isThrownBy(() -> TextFile.decode("pipes", TEXT.getBytes(ISO_8859_1)))
        .withMessage("pipes: line 2 is not valid UTF-8; save the file as UTF-8");
    assertThatIOException()
        .isThrownBy(() -> TextFile.decode("pipes", TEXT.getBytes(UTF_16LE)))
        .withMessageContainingAll("pipes: line 1", "UTF-16 without a byte order mark");
  }

  @Test
  void theLimitIsExact() throws IOException {
    Path file = Files.writeString(directory.resolve("a"), "x".repeat(1024));

    assertThat(TextFile.read(file, 1024)).hasSize(1024);
    assertThatIOException()
        .isThrownBy(() -> TextFile.read(file, 1023))
        .withMessage(file + " is larger than the limit of 1023");
    assertThatIOException()
        .isThrownBy(() -> TextFile.read("input", new ByteArrayInputStream(new byte[1025]), 1024))
        .withMessage("input is larger than the limit of 1KiB");
  }

  @Test
  void anUnreadableFileIsNamed() {
    assertThatIOException()
        .isThrownBy(() -> TextFile.read(directory.resolve("a")))
        .withMessage(directory.resolve("a") + " does not exist");
    assertThatIOException()
        .isThrownBy(() -> TextFile.read(directory))
        .withMessageStartingWith(directory + " cannot be read");
  }
}
