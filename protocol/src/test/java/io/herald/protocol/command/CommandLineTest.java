package io.herald.protocol.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.error.ProtocolException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class CommandLineTest {
  private static CommandLine split(String text) {
    CommandLine line = new CommandLine();
    line.split(text.getBytes(StandardCharsets.US_ASCII), 0, text.length());
    return line;
  }

  @Test
  void everySpaceEndsAToken() throws ProtocolException {
    CommandLine line = split("PUB  a b c d e f g h");
    assertThat(line.word()).isEqualTo(CommandLine.Word.PUB);
    assertThat(line.count()).isEqualTo(10);
    assertThat(line.text(1)).isEmpty();
    assertThat(line.text(9)).isEqualTo("h");
  }

  @Test
  void numbersAreUnsignedAndSaturate() {
    CommandLine line = split("12 -2 99999999999999999999 ");
    assertThat(List.of(0, 1, 2, 3)).map(line::number).containsExactly(12L, -1L, Long.MAX_VALUE, 0L);
  }
}
