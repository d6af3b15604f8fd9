package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.util.List;
import java.util.stream.Collectors;

/** A pipes file is rejected with a line number, or its words are the same after quoting them. */
class ShellWordsFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "# pipes\r\nfrom files /var/log/*.log \\\n  then filter --match=\" 5\\d\\d$\" to stdout # why\n",
        "from topic a\\ b 'it'\\''s' \"\\\"\\$é\" '' --user=@a~b\n\n\tto null");
  }

  @Override
  protected boolean check(byte[] input) {
    List<String> words;
    try {
      words = Words.of(new String(input, UTF_8));
    } catch (IllegalArgumentException invalid) {
      assertThat(invalid).hasMessageMatching("(?s)[1-9]\\d*: .+");
      return false;
    }
    String quoted =
        words.stream()
            .map(word -> "'" + word.replace("'", "'\\''") + "'")
            .collect(Collectors.joining(" "));
    assertThat(Words.of(quoted)).isEqualTo(words);
    return !words.isEmpty();
  }
}
