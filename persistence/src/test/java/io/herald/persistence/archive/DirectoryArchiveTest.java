package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.ObjectStore.Content;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.persistence.journal.Compressor;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.testkit.Await;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class DirectoryArchiveTest extends ArchiveContract {
  private Path root;

  @Override
  ObjectStore openStore() throws IOException {
    root = Files.createDirectory(directory.resolve("mount"));
    return new DirectoryStore(root, directory.resolve("seen"));
  }

  /** Leaves an empty mount point. */
  @Override
  void startOutage() throws IOException {
    Files.move(root, directory.resolve("unmounted"));
    Files.createDirectory(root);
  }

  @Override
  void endOutage() throws IOException {
    Files.delete(root); // fails if anything was written to it
    Files.move(directory.resolve("unmounted"), root);
  }

  @Test
  @Tag("long")
  void throttledUploadsDelayNeitherOtherRequestsNorShutdown() throws Exception {
    long bytes = upload("before-throttled");
    var limited = new ObjectArchive(system, "archive", store, TIMEOUT, budget, 1, owner());
    var uploads =
        Stream.of(1, 2, 3, 4, 5)
            .map(n -> limited.upload(ID, segment(EVENTS), "throttled/" + n))
            .toList();
    var files = root.resolve("throttled").toFile();
    Await.until("all threads are uploading", () -> files.exists() && files.list().length == 4);

    assertThat(await(limited.probe()).problem()).isEmpty();
    assertEvents(await(all(limited.read("before-throttled", bytes, ID, 1, ALL))), 1, EVENTS);
    await(limited.verify("before-throttled", bytes, ID));
    await(limited.verifyLocal(ID, segment(EVENTS)));
    await(limited.delete("before-throttled"));
    limited.close();

    for (var upload : uploads) {
      assertThat(failure(upload, Kind.UNAVAILABLE)).hasMessageContaining("canceled");
    }
    assertThat(files).isEmptyDirectory();
  }

  @Test
  void aRestartedNodeDoesNotWriteToAnEmptyMountPoint() throws Exception {
    put("before", new byte[1]);
    var restarted = new DirectoryStore(root, directory.resolve("seen"));
    Content content = () -> new ByteArrayInputStream(new byte[1]);
    startOutage();
    try {
      assertThatThrownBy(() -> restarted.put("after", content, Digest.of(content)))
          .hasMessageContaining("mount the archive");
    } finally {
      endOutage();
    }
  }

  @Test
  void aDirectoryThatWasEmptiedInPlaceIsStillMounted() throws Exception {
    Path own = Files.createDirectory(directory.resolve("emptied"));
    Content content = () -> new ByteArrayInputStream(new byte[1]);
    new DirectoryStore(own, directory.resolve("emptied-seen"))
        .put("a", content, Digest.of(content));
    Files.delete(own.resolve(DirectoryStore.MARKER));

    new DirectoryStore(own, directory.resolve("emptied-seen"))
        .put("b", content, Digest.of(content));

    assertThat(own.resolve(DirectoryStore.MARKER)).exists();
  }

  @Test
  void theRootIsNeverCreated() {
    var absent = new DirectoryStore(directory.resolve("absent"), directory.resolve("never"));
    Content content = () -> new ByteArrayInputStream(new byte[1]);

    assertThatThrownBy(() -> absent.put("a/b", content, Digest.of(content)))
        .hasMessageContaining("mount or create it");
    assertThat(directory.resolve("absent")).doesNotExist();
  }

  @Test
  void aListingRemovesAbandonedUploads() throws Exception {
    put("crash/1", new byte[1]);
    Path running = Files.createFile(root.resolve("crash/.upload-running"));
    Path abandoned = Files.createFile(root.resolve("crash/.upload-abandoned"));
    Files.setLastModifiedTime(abandoned, FileTime.fromMillis(0));

    assertThat(store.list("crash/", Optional.empty(), 10).objects()).hasSize(1);

    assertThat(running).exists();
    assertThat(abandoned).doesNotExist();
  }

  @Test
  void aCompressedSegmentBecomesTheSameKindOfObject() throws Exception {
    write("compressed", 20);
    var before = await(archive.upload("compressed", segment(20), "compressed/1"));
    Compressor compressor = EmbeddedStore.of(system).compression();
    compressor.start(
        new Compressor.Policy() {
          @Override
          public boolean reads(String persistenceId) {
            return persistenceId.equals("compressed");
          }

          @Override
          public List<String> changed(String persistenceId) {
            return reads(persistenceId) ? List.of(persistenceId) : List.of();
          }

          @Override
          public boolean isEnabled(String persistenceId) {
            return reads(persistenceId);
          }
        },
        Duration.ZERO);
    Await.until("the log is compressed", () -> compressor.counters().files() > 0);

    var after = await(archive.upload("compressed", segment(20), "compressed/2"));

    assertThat(after).isEqualTo(before);
    assertEvents(
        await(all(archive.read("compressed/2", after.bytes(), "compressed", 1, ALL))), 1, 20);
  }

  @Test
  void aDamagedSegmentIsReportedAndNotUploaded() throws Exception {
    write("damaged", 5);
    EmbeddedStore local = EmbeddedStore.of(system);
    local.syncAll();
    Path log;
    try (Stream<Path> files = Files.list(directory.resolve("data/journal/damaged"))) {
      log = files.filter(file -> file.toString().endsWith(".log")).findFirst().orElseThrow();
    }
    try (var file = new RandomAccessFile(log.toFile(), "rw")) {
      file.seek(50_000);
      file.write('!');
    }

    assertThat(failure(archive.upload("damaged", segment(5), "damaged/1"), Kind.LOCAL))
        .hasMessageContaining("damaged near position");

    assertThat(root.resolve("damaged")).doesNotExist();
    assertThat(local.repairReports()).isNotEmpty();
  }
}
