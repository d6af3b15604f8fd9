package io.herald.persistence.journal;

import static io.herald.persistence.journal.JournalProbe.atomic;
import static io.herald.persistence.journal.JournalProbe.event;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.ActorRef;
import akka.persistence.JournalProtocol;
import akka.testkit.javadsl.TestKit;
import io.herald.common.file.IoCallable;
import io.herald.config.Durability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The journal on a store whose replication the test controls. */
class ReplicatedJournalTest implements Replication {
  private final CompletableFuture<EmbeddedStore> committed = new CompletableFuture<>();

  @Override
  public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
    return committed
        .thenCompose(store -> store.apply(change))
        .thenApply(applied -> Done.getInstance());
  }

  @Override
  public List<String> allIds(IoCallable<List<String>> here) throws IOException {
    return here.run();
  }

  @Test
  void aRecoveryIncludesThePredecessorsWriteThatIsStillBeingReplicated(@TempDir Path directory) {
    try (DataDirectory data = DataDirectory.open(directory);
        var system =
            new StoreSystem(
                FaultyStorage.withoutForce().setup(data, this), directory, Durability.PROCESS)) {
      ActorRef journal = system.journal();
      var predecessor = new JournalProbe(system, journal);
      predecessor.send(List.of(atomic(event("manifest", 1, "sealed"))));
      TestKit successor = system.probe();
      journal.tell(
          new JournalProtocol.ReplayMessages(1, Long.MAX_VALUE, 0, "manifest", successor.getRef()),
          successor.getRef());
      // The journal has handled both requests once it replies to a later one.
      assertThat(new JournalProbe(system, journal).replayAll("other").events()).isEmpty();

      committed.complete(system.store());
      assertThat(
              successor.expectMsgClass(JournalProtocol.RecoverySuccess.class).highestSequenceNr())
          .isEqualTo(1);
    }
  }
}
