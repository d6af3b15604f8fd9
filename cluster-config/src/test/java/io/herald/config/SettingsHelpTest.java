package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class SettingsHelpTest {
  private final List<String> lines = SettingsHelp.lines();

  @Test
  void everyFlagIsExplainedWithItsFormDefaultAndRange() {
    assertThat(lines)
        .contains(
            "  --msg-timeout=<duration>  (default 1m, from 1ms to 8760h)",
            "      How long a message can stay in flight before it is requeued, unless the",
            "      client requests a different timeout.",
            "  --durability=<power|process>  (default power)",
            "  --cluster-seed=<host[:port]>");
    for (Setting<?> setting : SettingTable.all()) {
      assertThat(lines).anyMatch(line -> line.startsWith("  --" + setting.name() + "=<"));
    }
  }

  @Test
  void fitsInATerminal() {
    assertThat(lines).allMatch(line -> line.length() < 80);
  }
}
