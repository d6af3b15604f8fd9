package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.archive.SegmentArchive.Access;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.RestoreMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A block-level snapshot is simulated by putting an older claim back into the same directory. */
class ArchiveOwnerTest {
  private final Workers workers = new Workers("probe", 4, ArchiveContract.TIMEOUT);
  private final AtomicLong nanos = new AtomicLong();
  private final AtomicInteger copies = new AtomicInteger();
  @TempDir private Path root;
  private Path data;
  private Path claim;
  private ObjectStore store;
  private ArchiveOwner original;
  private String id;

  @BeforeEach
  void startOriginal() throws IOException {
    data = root.resolve("data");
    claim = data.resolve("archive-claim");
    DataDirectory.open(data).close();
    store = new DirectoryStore(Files.createDirectory(root.resolve("bucket")), root.resolve("seen"));
    original = start(data, "first");
    id = original.id();
    probe(original);
  }

  @AfterEach
  void close() {
    workers.close();
  }

  private ArchiveOwner start(Path directory, String boot) throws IOException {
    return new ArchiveOwner(directory, copies::incrementAndGet, boot, nanos::get);
  }

  private Access probe(ArchiveOwner owner) {
    return new ArchiveProbe(store, workers, "bucket", owner).run().join();
  }

  private boolean mayDeleteTheOriginals(ArchiveOwner owner) {
    assertThat(probe(owner).problem()).isEmpty();
    return owner.id().equals(id) && owner.whenConfirmed().toCompletableFuture().isDone();
  }

  private Path copyTo(String name) throws IOException {
    Path copy = Files.createDirectory(root.resolve(name));
    for (String file : data.toFile().list()) {
      Files.copy(data.resolve(file), copy.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
    }
    return copy;
  }

  @Test
  void aRestartedNodeDeletesOnceItHasReadTheCounter() throws IOException {
    ArchiveOwner restarted = start(data, "first");
    assertThat(restarted.whenConfirmed().toCompletableFuture()).isNotDone();
    assertThat(mayDeleteTheOriginals(restarted)).isTrue();
    assertThat(copies).hasValue(0);
  }

  @Test
  void aVolumeOnAnotherMachineDeletesOnceTheCounterHasStoodStill() throws IOException {
    ArchiveOwner moved = start(data, "second");
    assertThat(mayDeleteTheOriginals(moved)).isFalse();
    nanos.addAndGet(ArchiveOwner.WATCH.toNanos());
    assertThat(mayDeleteTheOriginals(moved)).isTrue();
    assertThat(copies).hasValue(0);
  }

  @Test
  void aCopyThatStartsFirstChangesItsIdOnce() throws IOException {
    Path copy = copyTo("copy");
    ArchiveOwner first = start(copy, "first");
    assertThat(mayDeleteTheOriginals(first)).isFalse();
    assertThat(start(copy, "first").id()).isEqualTo(first.id());
    assertThat(copies).hasValue(1);
    assertThat(mayDeleteTheOriginals(start(data, "first"))).isTrue();
  }

  @Test
  void aCopyAtTheOriginalsPathChangesItsId() throws IOException {
    Path copy = copyTo("copy");
    Files.move(data, root.resolve("aside"));
    assertThat(mayDeleteTheOriginals(start(Files.move(copy, data), "first"))).isFalse();
  }

  @Test
  void theSameInodesAtAnotherPathChangeTheId() throws IOException {
    Path elsewhere = Files.move(data, root.resolve("elsewhere"));
    assertThat(mayDeleteTheOriginals(start(elsewhere, "first"))).isFalse();
  }

  @Test
  void aRestoreMarkChangesTheId() throws IOException {
    RestoreMark.write(data);
    assertThat(mayDeleteTheOriginals(start(data, "first"))).isFalse();
  }

  @Test
  void theOperatorConfirmsAMoveByDeletingTheClaim() throws IOException {
    Path moved = copyTo("moved");
    Files.delete(moved.resolve("archive-claim"));
    assertThat(mayDeleteTheOriginals(start(moved, "second"))).isTrue();
    assertThat(copies).hasValue(0);
  }

  @Test
  void aSnapshotChangesItsIdIfTheOriginalHasRunSince() throws IOException {
    byte[] snapshot = Files.readAllBytes(claim);
    String proof = probe(original).proof();
    Files.write(claim, snapshot);

    assertThat(mayDeleteTheOriginals(start(data, "first"))).isFalse();
    assertThat(copies).hasValue(1);
    new ArchiveProbe(store, workers, "bucket", original).verify(proof);
    assertThat(mayDeleteTheOriginals(original)).isTrue();
  }

  @Test
  void aFreshSnapshotYieldsToTheRunningOriginal() throws IOException {
    ArchiveOwner snapshot = start(data, "second");
    assertThat(mayDeleteTheOriginals(snapshot)).isFalse();
    assertThat(mayDeleteTheOriginals(original)).isTrue();
    nanos.addAndGet(ArchiveOwner.WATCH.toNanos());
    assertThat(mayDeleteTheOriginals(snapshot)).isFalse();
    assertThat(mayDeleteTheOriginals(original)).isTrue();
  }

  @Test
  void aNodeThatCannotWriteItsClaimContinuesUnlessItIsACopy() throws IOException {
    Path obstacle = Files.createDirectory(data.resolve("archive-claim.tmp"));
    assertThat(mayDeleteTheOriginals(start(data, "first"))).isTrue();
    Files.delete(obstacle);
    probe(start(data, "first"));
    Files.createDirectory(obstacle);

    assertThat(probe(original).canUpload()).isFalse();
    assertThat(original.whenConfirmed().toCompletableFuture()).isNotDone();
  }
}
