package io.herald.persistence.replicated;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.persistence.backup.BackupPart;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.journal.BackedUpStore;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Backups, listings and comparisons while groups split and replicas move. */
@Tag("long")
class ReadsWhileScalingTest extends ThreeMachines {
  private static final int CHUNKS_UNTIL_PINNED = 3;

  private final List<String> ids =
      IntStream.range(0, 6).mapToObj("cursor|orders|1|%d|c|0"::formatted).toList();
  private int restores;

  @Test
  void nothingIsOmittedAndABackupOutlastsTheReplicasThatItIsReadFrom() throws Exception {
    ids.forEach(id -> store(id, 1, "one"));
    for (Machine machine : machines) {
      Await.until("it has all logs", () -> machine.store().ids().containsAll(ids));
    }
    List<BackupPart> outdated = source(0).parts(List.of());
    try (InputStream early = beginBackup(0)) {
      addMachine();
      Await.until(
          () -> "the groups have split and moved",
          UNTIL_FIT,
          () -> {
            checkReads();
            return Await.isMetWithin(Duration.ofMillis(200), this::isSpread);
          });
      assertComplete(early);
    }
    assertThatThrownBy(() -> runFirstStep(outdated))
        .isInstanceOfAny(IOException.class, CompletionException.class);

    String elsewhere =
        ids.stream()
            .filter(id -> !machines[0].store().highestSequenceNrs().containsKey(id))
            .findFirst()
            .orElseThrow();
    int source = home(elsewhere);
    try (InputStream remote = beginBackup(0)) {
      remove(0, members.get(source));
      Await.until(
          () -> "its logs are deleted", LIMIT, () -> machines[source].store().ids().isEmpty());
      assertComplete(remote);
    }
  }

  private boolean isSpread() {
    return Stream.of(machines)
        .map(machine -> machine.store().highestSequenceNrs().size())
        .sorted()
        .toList()
        .equals(List.of(4, 4, 5, 5));
  }

  private void checkReads() throws IOException {
    List<Machine> founders = List.of(machines).subList(0, 3);
    for (Machine machine : founders) {
      assertThat(machine.replicas().compareReplicas(false).differences()).isEmpty();
      var unused = machine.replicas().compareReplicas(true);
      assertThat(machine.store().persistenceIds().join()).containsExactlyInAnyOrderElementsOf(ids);
    }
    try (InputStream backup = beginBackup(restores % founders.size())) {
      assertComplete(backup);
    }
  }

  private static void runFirstStep(List<BackupPart> parts) throws IOException {
    for (BackupPart part : parts) {
      try (part) {
        var unused = part.run(BackupPart.Step.SEALED);
      }
    }
  }

  private BackupSource source(int machine) {
    return Stream.of(machines)
        .map(each -> each.replicas().startBackups(each.store(), Optional.empty()))
        .toList()
        .get(machine);
  }

  /** Pins the logs. A stall of the test can make a group unavailable for a moment. */
  private InputStream beginBackup(int machine) throws IOException {
    return RemoteReplica.withRetries(
        () -> {
          InputStream stream = BackedUpStore.backups(source(machine), "site").open(List.of());
          var start = new ByteArrayOutputStream();
          var chunk = new byte[1024];
          for (int read = 0; read < CHUNKS_UNTIL_PINNED; read++) {
            start.write(chunk, 0, Math.max(0, stream.read(chunk)));
          }
          if (start.toString(UTF_8).contains("quorum")) {
            throw new IOException(start.toString(UTF_8));
          }
          return new SequenceInputStream(new ByteArrayInputStream(start.toByteArray()), stream);
        },
        LIMIT.toNanos(),
        failure -> failure.getMessage().contains("quorum"));
  }

  private void assertComplete(InputStream backup) throws IOException {
    Path restored = directory.resolve("restored" + restores++);
    Restore.run(backup, restored, Set.of(), (bytes, total) -> {});
    assertThat(
            LiveFiles.below(restored.resolve("journal"))
                .filter(file -> file.toString().endsWith(".log"))
                .map(file -> file.toFile().length())
                .toList())
        .hasSameSizeAs(ids)
        .allMatch(bytes -> bytes > 0);
  }
}
