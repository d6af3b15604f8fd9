package io.herald.protocol.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("fast")
class ByteSearchTest {
  @Test
  void agreesWithStringContainsOnAllShortBinaryStrings() {
    for (int wanted = 1; wanted < 1 << 7; wanted++) {
      String needle = Integer.toBinaryString(wanted).substring(1);
      var search = new ByteSearch(needle);
      for (int all = 1; all < 1 << 10; all++) {
        String text = Integer.toBinaryString(all).substring(1);
        byte[] padded = ("1" + text + "0").getBytes(UTF_8);
        assertThat(search.isIn(padded, 1, padded.length - 1)).isEqualTo(text.contains(needle));
      }
    }
  }
}
