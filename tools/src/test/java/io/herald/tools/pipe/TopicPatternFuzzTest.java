package io.herald.tools.pipe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.name.TopicName;
import io.herald.testkit.fuzz.FuzzTarget;
import java.util.List;

/**
 * A pattern is rejected, or gives a well-formed name for every value, and no value can make the
 * topic ephemeral. An input is a pattern in one line, followed by the value of all its fields.
 */
class TopicPatternFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "syslog.{app}\nsshd#ephemeral",
        "{a.b}-{1}_{/c}#ephemeral\nKöln/😀 " + "x".repeat(30),
        "orders\n");
  }

  @Override
  protected boolean check(byte[] input) {
    String[] parts = new String(input, UTF_8).split("\n", 2);
    TopicPattern pattern;
    try {
      pattern = new TopicPattern(parts[0]);
    } catch (IllegalArgumentException invalid) {
      return false;
    }
    String name = pattern.name(field -> parts.length == 1 ? null : parts[1]);
    // Not isValid: a value may make the name look like a token, which an output must reject.
    assertThat(new TopicName(name).isEphemeral()).isEqualTo(parts[0].endsWith("#ephemeral"));
    return true;
  }
}
