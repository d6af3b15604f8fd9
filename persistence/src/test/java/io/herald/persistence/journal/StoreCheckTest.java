package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Durability;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What the check reads and how it behaves. {@link DamagedFileTest} verifies that it finds all
 * damage.
 */
class StoreCheckTest {
  private static final String PID = "segment|t|1|0|1";

  static final StoreCheck.Contents NOTHING =
      new StoreCheck.Contents() {
        @Override
        public boolean wants(String persistenceId) {
          return false;
        }

        @Override
        public void read(String persistenceId, long sequenceNr, String manifest, byte[] payload) {
          throw new AssertionError(persistenceId);
        }

        @Override
        public List<String> missing(Predicate<String> exists) {
          return List.of();
        }
      };

  @TempDir Path root;
  private Path directory;
  private final List<RepairReport> found = new ArrayList<>();

  @BeforeEach
  void write() throws IOException {
    directory = root.resolve("data");
    try (var store = RawStore.withoutForce(RawStore.settings(directory, Durability.PROCESS))) {
      for (long nr = 1; nr <= 100; nr++) {
        assertThat(store.write(PID, nr, new byte[200])).isCompleted();
      }
      assertThat(store.write("topic|t", 1, new byte[9], new byte[9])).isCompleted();
      store.store().snapshots().save(PID, RawStore.record(50, 0, new byte[300]), 1234);
    }
  }

  private StoreCheck.Summary check() throws IOException {
    return StoreCheck.run(directory, found::add, NOTHING);
  }

  private Map<Path, String> content() throws IOException {
    Map<Path, String> content = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : (Iterable<Path>) paths.filter(Files::isRegularFile)::iterator) {
        String bytes = HexFormat.of().formatHex(Files.readAllBytes(path));
        content.put(path, Files.getLastModifiedTime(path) + " " + bytes);
      }
    }
    return content;
  }

  private Path onlyFile(String below, String suffix) throws IOException {
    try (Stream<Path> paths = Files.walk(directory.resolve(below))) {
      return paths.filter(path -> path.toString().endsWith(suffix)).sorted().findFirst().get();
    }
  }

  private static void flip(Path file, int at) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    bytes[at] ^= 1;
    Files.write(file, bytes);
  }

  @Test
  void everythingIsReadAndNothingIsWritten() throws IOException {
    Map<Path, String> before = content();
    StoreCheck.Summary summary = check();
    assertThat(found).isEmpty();
    assertThat(summary.logs()).isEqualTo(2);
    assertThat(summary.files()).isGreaterThan(2); // the files are small
    assertThat(summary.records()).isEqualTo(102);
    assertThat(summary.bytes()).isGreaterThan(100 * 200);
    assertThat(summary.snapshots()).isEqualTo(1);
    assertThat(summary.damagedPlaces()).isZero();
    assertThat(content()).isEqualTo(before);
  }

  @Test
  void damageIsReportedButNotRepaired() throws IOException {
    flip(onlyFile("journal", LogFile.SUFFIX), LogFile.HEADER_BYTES + LogRecord.Header.BYTES + 30);
    flip(onlyFile("snapshots", ".snap"), 100);
    Map<Path, String> before = content();
    assertThat(check().damagedPlaces()).isEqualTo(2);
    assertThat(found)
        .extracting(RepairReport::kind)
        .containsExactly(RepairReport.Kind.CORRUPT_SNAPSHOT, RepairReport.Kind.CORRUPT_RECORD);
    assertThat(found.get(1).fromSequenceNr()).isEqualTo(1);
    assertThat(found.get(1).toSequenceNr()).isEqualTo(1);
    assertThat(content()).isEqualTo(before);
  }

  @Test
  void aMissingFileIsReported() throws IOException {
    Files.delete(onlyFile("journal", LogFile.SUFFIX));
    check();
    assertThat(found)
        .extracting(RepairReport::kind)
        .containsExactly(RepairReport.Kind.MISSING_FILE);
    assertThat(found.get(0).fromSequenceNr()).isEqualTo(1);
  }

  private static void delete(Path path) throws IOException {
    try (Stream<Path> paths = Files.walk(path)) {
      for (Path each : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(each);
      }
    }
  }

  /**
   * Whether its only file or its directory is missing, the loss is reported by a check and by the
   * next startup, and never again.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aMissingLogIsReportedAfterACleanShutdown(boolean withDirectory) throws Exception {
    Path log = directory.resolve("journal").resolve(EscapedName.of("topic|t"));
    delete(withDirectory ? log : log.resolve(LogFile.name(1)));
    check();
    assertThat(found)
        .containsExactly(
            new RepairReport(
                RepairReport.Kind.MISSING_FILE,
                "topic|t",
                log.resolve(LogFile.name(1)),
                0,
                0,
                1,
                2));
    assertThat(found.get(0))
        .hasToString(
            "MISSING_FILE "
                + log.resolve(LogFile.name(1))
                + ": the events of topic|t from 1 to 2 are missing");
    for (List<RepairReport> expected : List.of(List.copyOf(found), List.<RepairReport>of())) {
      try (var store = RawStore.withoutForce(RawStore.settings(directory, Durability.PROCESS))) {
        assertThat(store.useAll()).isEqualTo(expected);
      }
    }
  }

  @Test
  void aPurgedLogIsNotReportedAsMissing() throws Exception {
    for (int run = 0; run < 2; run++) {
      try (var store = RawStore.withoutForce(RawStore.settings(directory, Durability.PROCESS))) {
        store.store().purge("topic|t").toCompletableFuture().get();
        assertThat(store.useAll()).isEmpty();
      }
    }
    assertThat(check().damagedPlaces()).isZero();
  }

  @Test
  void aDirectoryInUseIsRejectedAndNoNodeCanStartDuringACheck() throws IOException {
    try (DataDirectory used = DataDirectory.open(directory)) {
      assertThatThrownBy(this::check)
          .isInstanceOf(DataDirectoryException.class)
          .hasMessageContaining(used.path().toString());
    }
    try (DataDirectory read = DataDirectory.openToRead(directory)) {
      assertThatThrownBy(() -> DataDirectory.open(read.path()))
          .isInstanceOf(DataDirectoryException.class);
    }
    assertThat(check().damagedPlaces()).isZero();
  }

  @Test
  void aPathThatIsNotADataDirectoryIsRejected() throws IOException {
    assertThatThrownBy(() -> StoreCheck.run(root, found::add, NOTHING))
        .isInstanceOf(NoSuchFileException.class)
        .hasMessageContaining("not a data directory");
    assertThatThrownBy(() -> StoreCheck.run(root.resolve("none"), found::add, NOTHING))
        .isInstanceOf(NoSuchFileException.class);
    assertThat(root.resolve("none")).doesNotExist();
  }
}
