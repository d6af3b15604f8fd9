package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three machines whose settings have not been checked yet. */
@Tag("long")
class BootstrapTest extends ThreeMachines {
  @Override
  void start(int i) throws IOException {
    start(i, options -> options.mayJoin = false);
  }

  @Override
  void awaitAll() {
    assertThat(machines).allMatch(machine -> machine.replicas().clusterId().isEmpty());
  }

  @Test
  void theWaitForARunningClusterOverlapsTheCheckOfTheSettings() throws Exception {
    Await.until(
        "the wait is over",
        () ->
            Stream.of(machines)
                .anyMatch(
                    machine -> machine.replicas().obstacle().startsWith("Comparing the settings")));
    Await.pass(Duration.ofSeconds(1));
    awaitAll();

    for (Machine machine : machines) {
      machine.replicas().allowJoining();
    }
    super.awaitAll();
    store(1, "first");
  }
}
