package io.herald.common.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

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

  private static Optional<Excerpt> find(String wanted, byte[] body) {
    return new ByteSearch(wanted).find(body, 0, body.length);
  }

  @Test
  void ignoresCaseInAllScripts() {
    Map.of(
            "TimeOUT",
            "tIMEout",
            "müller",
            "MÜLLER",
            "ОШИБКА",
            "ошибка",
            "ΟΔΟΣ",
            "οδος",
            "istanbul",
            "İSTANBUL",
            "𐐀",
            "𐐨")
        .forEach(
            (wanted, written) ->
                assertThat(find(wanted, ("é " + written + "!").getBytes(UTF_8)))
                    .contains(new Excerpt("é ", written, "!")));
    assertThat(find("muller", "müller".getBytes(UTF_8))).isEmpty();
  }

  @Test
  void findsTextBetweenAnyBytes() {
    for (int n = 0; n < 1 << 16; n++) {
      byte high = (byte) (n >> 8);
      byte[] body = {high, (byte) n, (byte) 0xc3, (byte) 0x9c, 'x', high, (byte) n};
      assertThat(find("üX", body).orElseThrow().text()).isEqualTo("Üx");
    }
  }

  @Test
  void cutsTheContextBetweenCharacters() {
    assertThat(find("x", ("語".repeat(999) + "X" + "語".repeat(999)).getBytes(UTF_8)))
        .contains(new Excerpt("…" + "語".repeat(13), "X", "語".repeat(67) + "…"));
  }
}
