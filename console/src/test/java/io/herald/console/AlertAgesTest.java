package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.console.HealthAlerts.Alert;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class AlertAgesTest {
  private static final Instant NOON = Instant.parse("2026-12-21T12:00:00Z");
  private static final Alert OTHER = new Alert(true, "Node b is gone.", "nodes/b");

  private final AlertAges ages = new AlertAges();

  private List<String> look(long second, Alert... concerns) {
    return ages.addTo(List.of(concerns), NOON.plusSeconds(second)).stream()
        .map(Alert::text)
        .toList();
  }

  private static Alert disk(int mebibytes) {
    return new Alert(true, "Node a has only %d MiB left.".formatted(mebibytes), "nodes/a");
  }

  @Test
  void aProblemThatStartsUnderObservationHasAnAge() {
    assertThat(look(0, disk(900))).containsExactly("Node a has only 900 MiB left.");
    for (int second = 30; second < 7300; second += 30) {
      look(second, disk(800), OTHER);
    }
    assertThat(look(7300, disk(700), OTHER))
        .containsExactly(
            "Node a has only 700 MiB left. This has lasted at least 2 hours.",
            "Node b is gone. This has lasted 2 hours.");
    look(7310);
    assertThat(look(7400, OTHER)).containsExactly(OTHER.text());
    assertThat(look(9000, OTHER)).as("no page was open").containsExactly(OTHER.text());
  }

  @Test
  void aChannelsWarningStatesItsOwnAge() {
    Alert waiting = new Alert(true, "t/c has 7 messages and no consumer.", "t/c", true);
    look(0, waiting);
    assertThat(look(90, waiting)).containsExactly(waiting.text());
  }
}
