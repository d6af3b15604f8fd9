package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import io.herald.persistence.journal.RepairReport.Kind;
import io.herald.testkit.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Compression in a store, with a power cut, a failure or a deletion at each of its steps. */
class LogCompressionTest {
  private static final String ID = "segment|t|1|0|1";
  private static final int EVENTS = 80; // two frames

  @TempDir Path root;

  private RawStore open(String name, Durability durability, Storage storage) {
    int large = 1 << 20;
    return new RawStore(settings(name, durability, large), storage);
  }

  private EmbeddedStoreSettings settings(String name, Durability durability, int fileBytes) {
    Path data = root.resolve(name);
    Duration never = Duration.ofHours(1);
    return new EmbeddedStoreSettings(
        data, durability, never, 1, 1 << 20, 1 << 20, 1 << 20, fileBytes, 4096, 16, 1024, 1 << 16);
  }

  private RawStore open(String name) {
    return open(name, Durability.POWER, FaultyStorage.withoutForce());
  }

  private static byte[] payload(long sequenceNr) {
    return "event %4d, ".formatted(sequenceNr).repeat(200).getBytes(US_ASCII);
  }

  private static void write(RawStore store, int from, int to) {
    for (int n = from; n <= to; n += 2) {
      store.write(ID, n, payload(n), payload(n + 1)).join();
    }
  }

  private static void assertEvents(RawStore store, int count) {
    Map<Long, byte[]> found = store.read(ID, 1);
    assertThat(found).hasSize(count);
    found.forEach((nr, payload) -> assertThat(payload).isEqualTo(payload(nr)));
    assertThat(store.read(ID, count - 2L)).hasSize(3);
    assertThat(store.highest(ID)).isEqualTo(count);
  }

  private static void compress(RawStore store, String id) throws IOException {
    new LogCompression(store.store(), store.log(id).context().storage(), () -> false).compress(id);
  }

  private Path file(String name) {
    return root.resolve(name).resolve("journal").resolve(ID).resolve(LogFile.name(1));
  }

  private boolean isCompressed(String name) throws IOException {
    try (Storage.File file = Storage.Disk.openToRead(file(name))) {
      return CompressedFile.open(file).isPresent();
    }
  }

  private List<RepairReport> verify(String name) throws IOException {
    List<RepairReport> damage = new ArrayList<>();
    StoreCheck.run(root.resolve(name), damage::add, StoreCheckTest.NOTHING);
    return damage;
  }

  private void writeCompressed(String name) throws IOException {
    try (RawStore store = open(name)) {
      write(store, 1, EVENTS);
      compress(store, ID);
    }
    assertThat(isCompressed(name)).isTrue();
  }

  /** The commit log still has the events, so its replay meets the compressed file. */
  @Test
  void aPowerCutLeavesAllOrNoneOfAFileFromAnotherReplica() throws IOException {
    var disk = new PowerCutStorage(root);
    var storage = new Steps(disk);
    var random = new Random(79);
    List<Long> lengths = new ArrayList<>();
    FileTask cut =
        () -> {
          String image = "cut" + lengths.size();
          disk.copyAfterCut(root.resolve("data"), root.resolve(image), random);
          try (RawStore store =
              RawStore.copy(
                  settings(image, Durability.PROCESS, 1 << 20), FaultyStorage.withoutForce())) {
            lengths.add(store.highest(ID));
            assertThat(store.read(ID, 1)).hasSize((int) store.highest(ID));
          }
        };
    try (RawStore source = open("source");
        RawStore store = open("data", Durability.POWER, storage)) {
      write(store, 1, 2);
      write(source, 1, 2);
      compress(source, ID);
      write(source, 3, EVENTS);
      compress(source, ID);
      var position = List.of(StoreCopy.position(store.store(), ID));
      var offer = StoreCopy.read(source.store(), position, true, 1).progress().file().orElseThrow();
      var file = StoreCopy.readFile(source.store(), offer.first(), offer.end(), 0, 1 << 20);
      storage.before = cut;
      assertThat(CopyTarget.of(store.store(), ID).add(offer, offset -> file)).isTrue();
      storage.before = () -> {};
      cut.run();
    }
    assertThat(lengths).containsOnly(2L, (long) EVENTS).endsWith((long) EVENTS);
    assertThat(root.resolve("data").resolve("format")).hasContent("4\n");
  }

  @Test
  void aPowerCutAtAnyStepLosesNothing() throws IOException {
    var disk = new PowerCutStorage(root);
    var storage = new Steps(disk);
    var random = new Random(79);
    List<String> images = new ArrayList<>();
    FileTask cut =
        () -> {
          images.add("cut" + images.size());
          disk.copyAfterCut(
              root.resolve("data"), root.resolve("cut" + (images.size() - 1)), random);
        };
    try (RawStore store = open("data", Durability.POWER, storage)) {
      write(store, 1, EVENTS);
      storage.before = cut;
      compress(store, ID);
      storage.before = () -> {};
      cut.run();
    }
    assertThat(isCompressed(images.get(0))).isFalse();
    assertThat(isCompressed(images.get(images.size() - 1))).isTrue();
    for (String image : images) {
      if (isCompressed(image)) {
        assertThat(root.resolve(image).resolve("format")).hasContent("4\n");
      }
      try (RawStore store = open(image)) {
        assertThat(root.resolve(image).resolve("trash")).isEmptyDirectory();
        assertEvents(store, EVENTS);
        compress(store, ID);
        assertThat(store.useAll()).as(image).isEmpty();
      }
      assertThat(isCompressed(image)).isTrue();
      assertThat(verify(image)).as(image).isEmpty();
    }
  }

  @ParameterizedTest
  @EnumSource(Durability.class)
  void aFailureAtAnyStepLeavesTheLogUsable(Durability durability) throws IOException {
    var left = new AtomicInteger(-1);
    for (int step = 0; left.get() < 0; step++) {
      String name = "data" + step;
      var storage = new Steps(FaultyStorage.withoutForce());
      try (RawStore store = open(name, durability, storage)) {
        write(store, 1, EVENTS);
        left.set(step);
        storage.before = () -> failIf(left.getAndDecrement() == 0);
        try {
          compress(store, ID);
        } catch (IOException e) {
          assertThat(e).hasMessage("No space left on device");
        }
        storage.before = () -> {};
        assertThat(root.resolve(name).resolve("trash")).isEmptyDirectory();
        assertEvents(store, EVENTS);
        compress(store, ID);
        write(store, EVENTS + 1, EVENTS + 2);
        assertEvents(store, EVENTS + 2);
      }
      assertThat(isCompressed(name)).isTrue();
      assertThat(verify(name)).isEmpty();
    }
  }

  private static void failIf(boolean fails) throws IOException {
    if (fails) {
      throw new IOException("No space left on device");
    }
  }

  @Test
  void aLogThatIsPurgedAndReusedMeanwhileIsNotOverwritten() throws IOException {
    var storage = new Steps(FaultyStorage.withoutForce());
    try (RawStore store = open("data", Durability.POWER, storage)) {
      write(store, 1, EVENTS);
      storage.before =
          () -> {
            if (root.resolve("data/trash").toFile().list().length > 0) {
              storage.before = () -> {};
              store.store().purgeHere(ID).join();
              write(store, 1, 4);
            }
          };
      compress(store, ID);
      assertEvents(store, 4);
      assertThat(root.resolve("data/trash")).isEmptyDirectory();
    }
  }

  @Test
  void aFailedFsyncOrWriteAfterACompressedFileIsRecoveredFrom() throws IOException {
    writeCompressed("data");
    Files.delete(root.resolve("data/clean"));
    var storage = new FaultyStorage();
    try (RawStore store = open("data", Durability.POWER, storage)) {
      EventLog log = store.log(ID);
      storage.failForce(true);
      assertThatThrownBy(() -> log.force(log.view().files().get(0))).hasMessageContaining("error");
      assertThatThrownBy(() -> write(store, EVENTS + 1, EVENTS + 2)).hasMessageContaining("error");
      storage.failForce(false);
      write(store, EVENTS + 1, EVENTS + 2);
      assertEvents(store, EVENTS + 2);
    }
    assertThat(verify("data")).isEmpty();
  }

  private void flip(String name, int fromEnd) throws IOException {
    byte[] bytes = Files.readAllBytes(file(name));
    bytes[bytes.length - fromEnd] ^= 1;
    Files.write(file(name), bytes);
  }

  @Test
  void damageToTheLastFrameIsReportedAndNotTruncated() throws IOException {
    writeCompressed("data");
    flip("data", 200);
    List<RepairReport> offline = verify("data");
    assertThat(offline).extracting(RepairReport::kind).containsExactly(Kind.CORRUPT_RECORD);
    assertThat(offline.get(0).toSequenceNr()).isEqualTo(EVENTS);
    try (RawStore store = open("data")) {
      assertThat(store.highest(ID)).isEqualTo(EVENTS);
      assertThat(store.read(ID, 1)).isNotEmpty().hasSize((int) offline.get(0).fromSequenceNr() - 1);
      assertThat(store.store().repairReports()).isEqualTo(offline);
    }
  }

  @Test
  void damageToTheIndexIsReportedAndMakesAReplicaAskForACopy() throws IOException {
    writeCompressed("data");
    flip("data", 60);
    assertThat(verify("data"))
        .extracting(RepairReport::kind)
        .containsExactly(Kind.CORRUPT_FILE_HEADER);
    try (RawStore store = open("data")) {
      assertEvents(store, EVENTS);
      assertThat(store.store().repairReports()).hasSize(1);
    }
    var settings = settings("data", Durability.PROCESS, 1 << 20);
    try (RawStore replica = RawStore.copy(settings, FaultyStorage.withoutForce())) {
      assertThatThrownBy(() -> replica.read(ID, 1)).isInstanceOf(UncheckedIOException.class);
      assertThat(replica.store().damaged()).containsKey(ID);
    }
  }

  @Test
  void aReplicaRejectsReplayedWritesAndAppendsToTheNextFile() throws IOException {
    writeCompressed("data");
    var settings = settings("data", Durability.PROCESS, 1 << 20);
    try (RawStore replica = RawStore.copy(settings, FaultyStorage.withoutForce())) {
      assertThatThrownBy(() -> replica.apply(ID, EVENTS).join())
          .hasCauseInstanceOf(EventLog.AlreadyWrittenException.class);
      replica.apply(ID, EVENTS + 1).join();
      assertThat(replica.read(ID, 1)).hasSize(EVENTS + 1);
      assertThat(replica.store().damaged()).isEmpty();
    }
  }

  private static Compressor started(RawStore store) {
    Compressor compressor = store.store().compression();
    compressor.start(new Everything(), Duration.ZERO);
    return compressor;
  }

  @Test
  void aBulkWriterWaitsForTheBacklogButNotBeyondItsTimeout() throws Exception {
    try (RawStore store = open("data")) {
      write(store, 1, EVENTS);
      Compressor compressor = store.store().compression();
      compressor.start(new Everything(), Duration.ofHours(1));
      Await.until("the log is queued", () -> compressor.counters().pendingBytes() > 0);
      compressor.awaitBacklog(Long.MAX_VALUE, Duration.ofHours(1));
      compressor.awaitBacklog(0, Duration.ofMillis(1));
      assertThat(isCompressed("data")).isFalse();
      compressor.hurry();
      compressor.awaitBacklog(0, Duration.ofHours(1));
      assertThat(isCompressed("data")).isTrue();
    }
  }

  @Test
  void aReplicaDetectsABurstAndCompressesAfterIt() throws IOException {
    var settings = settings("data", Durability.PROCESS, 1 << 30);
    try (RawStore replica = RawStore.copy(settings, FaultyStorage.withoutForce())) {
      Compressor compressor = replica.store().compression();
      var written = new AtomicLong();
      Await.until(
          "the writes are a burst",
          () -> {
            var payload = new byte[(int) WriteBurst.BYTES_PER_SECOND];
            replica
                .store()
                .apply(StoreChanges.write(ID, written.incrementAndGet(), payload))
                .join();
            return compressor.burstNanos() > 0;
          });
      started(replica);
      Await.until("it is done", () -> compressor.counters().files() > 0);
      assertThat(compressor.burstNanos()).isZero();
    }
  }

  @Test
  void smallAndIncompressibleFilesAreLeftAloneAndTriedOnce() throws IOException {
    var noise = new byte[100_000];
    new Random(1).nextBytes(noise);
    for (int expected : new int[] {1, 0}) {
      try (RawStore store = open("data")) {
        if (expected == 1) {
          store.write(ID, 1, noise).join();
          store.write("small", 1, new byte[3000]).join();
        }
        Compressor compressor = started(store);
        Await.until("it is idle", () -> !compressor.isPending());
        assertThat(compressor.counters())
            .isEqualTo(new Compression.Counters(0, 0, 0, expected, 0, 0));
        assertThat(compressor.diskBytes(ID)).hasValue(Files.size(file("data")));
      }
    }
    assertThat(root.resolve("data/format")).hasContent("3\n");
  }

  @Test
  void aFullDiskIsNotPendingAndIsRetried() throws IOException {
    var storage = FaultyStorage.withoutForce();
    try (RawStore store = open("data", Durability.POWER, storage)) {
      write(store, 1, EVENTS);
      store.log(ID).writeBack();
      storage.fullAfter(100);
      Compressor compressor = started(store);
      Await.until("it has failed", () -> compressor.counters().failures() > 0);
      assertThat(compressor.isPending()).isFalse();
      storage.fullAfter(Long.MAX_VALUE);
      Await.until("it is done", () -> compressor.counters().pendingBytes() == 0);
      assertThat(isCompressed("data")).isTrue();
      assertThat(compressor.diskBytes(ID)).hasValue(Files.size(file("data")));
      store.store().purgeHere(ID).join();
      Await.until("it is forgotten", () -> compressor.diskBytes(ID).isEmpty());
    }
  }

  @Test
  void aLogThatThePolicyCannotReadCountsAsAFailure() {
    try (RawStore store = open("data")) {
      write(store, 1, 2);
      Compressor compressor = store.store().compression();
      compressor.start(
          new Everything() {
            @Override
            public List<String> changed(String persistenceId) {
              throw new IllegalStateException("the manifest is damaged");
            }
          },
          Duration.ZERO);
      Await.until("it has failed", () -> compressor.counters().failures() > 0);
    }
  }

  @Test
  void aLargeReplicaDelaysItsScanUnlessItIsHurried() throws IOException {
    try (RawStore store = open("data")) {
      write(store, 1, EVENTS);
      for (int n = 0; n < 30_000; n++) {
        store.store().expect("cursor" + n, 1);
      }
      Compressor compressor = started(store);
      store.write("small", 1, new byte[1]).join();
      Await.until("the changed log is settled", () -> !compressor.isPending("small"));
      assertThat(compressor.diskBytes(ID)).isEmpty();
      assertThat(compressor.isPending(ID)).isTrue();

      compressor.hurry();
      Await.until("it is done", () -> !compressor.isPending());
      assertThat(isCompressed("data")).isTrue();
    }
  }

  /** Treats every log as sealed. */
  private static class Everything implements Compressor.Policy {
    @Override
    public boolean reads(String persistenceId) {
      return true;
    }

    @Override
    public List<String> changed(String persistenceId) {
      return List.of(persistenceId);
    }

    @Override
    public boolean isEnabled(String persistenceId) {
      return true;
    }
  }

  /** Runs a task before each change that the test's thread makes to the disk. */
  private static final class Steps implements Storage {
    private final Storage disk;
    private final Thread test = Thread.currentThread();
    private volatile FileTask before = () -> {};

    Steps(Storage disk) {
      this.disk = disk;
    }

    private void step() throws IOException {
      if (Thread.currentThread().equals(test)) {
        before.run();
      }
    }

    @Override
    public File open(Path path) throws IOException {
      return new StepFile(disk.open(path));
    }

    @Override
    public File create(Path path) throws IOException {
      step();
      return new StepFile(disk.create(path));
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
      step();
      disk.syncDirectory(directory);
    }

    private final class StepFile implements File {
      private final File file;

      StepFile(File file) {
        this.file = file;
      }

      @Override
      public int read(ByteBuffer target, long position) throws IOException {
        return file.read(target, position);
      }

      @Override
      public int write(ByteBuffer source, long position) throws IOException {
        step();
        return file.write(source, position);
      }

      @Override
      public void force() throws IOException {
        step();
        file.force();
      }

      @Override
      public void truncate(long bytes) throws IOException {
        file.truncate(bytes);
      }

      @Override
      public long bytes() throws IOException {
        return file.bytes();
      }

      @Override
      public void close() throws IOException {
        file.close();
      }
    }
  }
}
