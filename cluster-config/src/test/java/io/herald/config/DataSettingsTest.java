package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DataSettingsTest {
  private final List<DataSettings> nodes = new ArrayList<>();

  private void start(int node, String... flags) {
    if (node == nodes.size()) {
      nodes.add(DataSettings.NONE);
    }
    nodes.set(node, nodes.get(node).restarted(SettingsLoader.load(List.of(flags), Map.of())));
  }

  private void startThree(String... flags) {
    for (int node = 0; node < 3; node++) {
      start(node, flags);
    }
  }

  /** Exchanges heartbeats, and returns the settings on which all nodes then agree. */
  private Settings agree(boolean isEveryone) {
    List<DataSettings> sent = List.copyOf(nodes);
    nodes.replaceAll(own -> own.among(sent, isEveryone));
    assertThat(nodes.stream().map(DataSettings::inEffect).distinct()).hasSize(1);
    return DataSettings.apply(nodes.get(0).inEffect(), Settings.defaults());
  }

  @Test
  void aNewNodeInheritsWhatItDoesNotSetEvenAfterTheOthersHaveLeft() {
    startThree("--retention-age=720h", "--retention-bytes=1GiB", "--dedup-window=1s");
    Settings before = agree(true);
    assertThat(before.store().retentionBytes()).isEqualTo(1 << 30);
    assertThat(before.broker().dedupWindow()).hasSeconds(1);
    start(3);
    assertThat(agree(true)).isEqualTo(before);
    assertThat(nodes.get(3).differences(Map.of("d", nodes.get(3))))
        .hasSize(3)
        .anyMatch(text -> text.contains("--retention-age=720h, although d has 72h"));
    nodes.subList(0, 3).clear();
    assertThat(agree(true)).isEqualTo(before);
    start(1, "--retention-age=72h");
    assertThat(agree(true)).as("a default is not a vote").isEqualTo(before);
    assertThat(nodes.get(0).flags()).hasSize(3).contains("--retention-age=720h");
  }

  @Test
  void aRollingRestartKeepsMoreAtOnceAndLessOnlyAtItsEnd() {
    startThree();
    agree(true);
    start(0, "--retention-age=1h", "--dedup-window=1h");
    assertThat(agree(true).broker().dedupWindow()).hasHours(1);
    start(1, "--retention-age=1h");
    assertThat(agree(true).store().retentionAge()).hasDays(3);
    assertThat(nodes.get(2).among(List.of(), false).inEffect())
        .as("the others are silent")
        .containsEntry("dedup-window", "1h");
    start(2, "--retention-age=1h");
    assertThat(agree(false).store().retentionAge()).as("a member is down").hasDays(3);
    assertThat(agree(true).store().retentionAge()).hasHours(1);

    startThree();
    assertThat(agree(true).store().retentionAge()).as("the flags are gone").hasDays(3);
  }

  @Test
  void nothingExpiresOnANodeThatHasNotHeardFromItsCluster() {
    start(0, "--retention-age=1s");
    assertThat(agree(false).store().retentionAge()).isGreaterThan(Duration.ofDays(3650));
  }
}
