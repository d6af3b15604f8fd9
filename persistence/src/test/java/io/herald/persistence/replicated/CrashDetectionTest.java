package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The election timeout is longer than the test, so only a nomination can replace a leader. */
@Tag("long")
class CrashDetectionTest extends ThreeMachines {
  private static final Duration FAILURE_AFTER = Duration.ofHours(1);

  @Override
  void start(int i) throws IOException {
    machines[i] =
        new Machine(
            directory.resolve("node" + i),
            members.get(i),
            members,
            changeBytesMax,
            Machine.LOG_BYTES,
            FAILURE_AFTER);
  }

  @Test
  void theFollowersReplaceALeaderWhosePortRefusesConnections() throws Exception {
    store(1, "before");
    assertThat(differences()).isEmpty(); // both followers have heard from the leader
    stop(home(ID));
    store(2, "after");
    assertThat(machines[home(ID)].read(ID)).containsExactly("before", "after");
  }
}
