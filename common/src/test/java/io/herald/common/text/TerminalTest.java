package io.herald.common.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.CharBuffer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TerminalTest {
  private final ByteArrayOutputStream printed = new ByteArrayOutputStream();
  private final PrintStream out = Terminal.escaping(new PrintStream(printed, true, UTF_8));

  @Test
  void everyWayToPrintTextEscapesIt() {
    String text = "a\u001b[2J\r\u009b\u0007";
    out.print(text);
    out.println(text);
    out.println(CharBuffer.wrap(text));
    out.println(text.toCharArray());
    out.printf("%s\t%s%c%n", text, CharBuffer.wrap(text), 27);
    out.append(text).append('\u001b');
    new IllegalStateException(text).printStackTrace(out);

    assertThat(printed.toString(UTF_8))
        .startsWith("a\\u001b[2J\\u000d\\u009b\\u0007a")
        .contains("\t", "\n")
        .doesNotContainPattern("[\\p{Cc}&&[^\\t\\n]]");
  }

  @Test
  void jsonKeepsItsMeaning() throws Exception {
    int[] all =
        IntStream.concat(IntStream.range(0, 0x3000), IntStream.of(0x1F600, 0xE0041)).toArray();
    String text = new String(all, 0, all.length);
    out.print(new ObjectMapper().writeValueAsString(text));

    assertThat(printed.toString(UTF_8)).doesNotContainPattern("[\\p{Cc}\\p{Cf}]");
    assertThat(new ObjectMapper().readValue(printed.toByteArray(), String.class)).isEqualTo(text);
  }

  @Test
  void bytesPassUnchanged() {
    byte[] bytes = {0, 27, -1, '\r'};
    out.writeBytes(bytes);
    assertThat(printed.toByteArray()).isEqualTo(bytes);
  }
}
