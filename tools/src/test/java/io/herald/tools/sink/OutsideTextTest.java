package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** What publishers send does not control the terminal of a user who watches a topic. */
class OutsideTextTest {
  @Test
  void bodiesAreEscapedOnATerminalOnly() throws IOException {
    assertThat(printed(true)).isEqualTo("ä\\u001b[2J\n");
    assertThat(printed(false)).isEqualTo("ä\u001b[2J\n");
  }

  private static String printed(boolean isTerminal) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    StdoutOutput output = new StdoutOutput(bytes, isTerminal);
    output.print("t", "ä\u001b[2J".getBytes(UTF_8));
    output.flush();
    return bytes.toString(UTF_8);
  }
}
