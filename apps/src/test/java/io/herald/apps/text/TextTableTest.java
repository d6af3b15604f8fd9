package io.herald.apps.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class TextTableTest {
  @Test
  void aSecondTableRepeatsTheColumnsThatIdentifyARow() {
    String wide = "W".repeat(20);
    List<String> lines =
        TextTable.lines(
            List.of(
                List.of("CHANNEL", "PARTITION", wide, wide, wide, "LAST"),
                List.of("jobs/w", "0", "1", "2", "3", "500"),
                List.of("jobs/w", "1", "4", "5", "6", "300")));

    assertThat(lines.stream().map(line -> line.replaceAll(" +", " ")).toList())
        .endsWith("", "CHANNEL PARTITION " + wide + " LAST", "jobs/w 0 3 500", "jobs/w 1 6 300");
  }
}
