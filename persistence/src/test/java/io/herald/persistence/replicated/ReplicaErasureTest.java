package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The messages of a deleted segment leave the Raft logs. */
@Tag("long")
class ReplicaErasureTest extends ThreeMachines {
  private static final String DELETED = "segment|orders|1|0|0"; // in the same group as ID
  private static final String SECRET = "personal data";

  @Test
  void noReplicaKeepsADeletedSegment() throws Exception {
    storeSecret();
    purge(DELETED);
    awaitErased(directory);

    store(1, "one");
    int absent = (home(ID) + 1) % machines.length;
    awaitEvents(machines[absent], "one");
    int group = machines[absent].shardOf(ID);
    assertThat(AppliedState.read(groups(absent).get(group)).catchUpIndex())
        .as("a follower that keeps up needs no catch-up")
        .isEqualTo(-1);

    storeSecret();
    stop(absent);
    purge(DELETED);
    awaitErased(directory.resolve("node" + home(ID)));
    store(2, "two");
    start(absent);
    awaitErased(directory);
    awaitEvents(machines[absent], "one", "two");

    storeSecret();
    purge(DELETED);
    stopAll(); // the deletion is durable, and so is not replayed
    startAll();
    awaitErased(directory);
    store(3, "three");
    for (Machine machine : machines) {
      awaitEvents(machine, "one", "two", "three");
    }
  }

  private void storeSecret() {
    store(DELETED, 1, SECRET);
    for (Machine machine : machines) {
      var unused =
          Await.until("it is stored", () -> machine.read(DELETED), List.of(SECRET)::equals);
    }
  }

  private void awaitErased(Path below) {
    var unused =
        Await.until(
            "no file has the message",
            LIMIT,
            () -> LiveFiles.containing(below, SECRET),
            List::isEmpty);
  }
}
