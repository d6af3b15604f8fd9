package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.herald.persistence.replicated.ratis.transport.RaftTransport;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The election timeout is long, so that a nomination comes first even on a busy machine. */
@Tag("long")
class CrashDetectionTest extends ThreeMachines {
  private static final Duration FAILURE_AFTER = Duration.ofSeconds(20);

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
    int leader = home(ID);
    try (var log = CapturedLog.of(RaftTransport.class).atLevel(Level.INFO)) {
      stop(leader);
      store(2, "after");
      String nominated = members.get(leader) + " refuses connections from both followers";
      Await.until("a follower was nominated", () -> log.lines().toString().contains(nominated));
    }
    assertThat(machines[home(ID)].read(ID)).containsExactly("before", "after");
  }
}
