package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.common.format.LaterFormatException;
import io.herald.config.Durability;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Gives each kind of file in a data directory a later version, which must leave it as it is. */
class LaterFormatTest {
  private static final String PLAIN = "plain";
  private static final String PACKED = "packed";
  private static final String LONG = "l".repeat(300);
  private static final String FIRST = LogFile.name(1);
  private static final String NEWEST = LogFile.name(4);
  private static final String SNAPSHOT = "snapshots/plain/0000000000000000002-7.snap";

  /** Nothing reads what an earlier process has left in these, and operators may write the token. */
  private static final Set<String> UNVERSIONED =
      Set.of("lock", "promoting", "raft.old", "raft.gone", "admin-token");

  private static final Change LINE = file -> write(file, "herald-format 2\nanything");
  private static final Change JSON = file -> write(file, "{\"a\":[],\"formatVersion\":2}");

  @TempDir Path data;

  private interface Change {
    void apply(Path file) throws IOException;
  }

  /** {@code log} is the persistence ID that becomes unavailable; null if the store cannot open. */
  private record Row(String file, Change change, String log) {
    Row(String file, Change change) {
      this(file, change, null);
    }

    @Override
    public String toString() {
      return file;
    }
  }

  static Stream<Row> rows() {
    Stream<Row> small =
        Stream.of(
                "archive",
                "archive-claim",
                "archive-owner",
                "clean",
                "clock",
                "cluster-address",
                "cluster-members",
                "copy-check",
                "copy-stamp",
                "history/id",
                "history/00000000000000ab/hour-10",
                "nsqd-import",
                "raft/group/current/vote",
                "raft/group/sm/applied",
                "raft/group/sm/progress",
                "raft/group/sm/split-child",
                "restored",
                "restoring",
                "session",
                "site-id",
                "trash/entry/purge")
            .map(name -> new Row(name, LINE));
    return Stream.concat(
        small,
        Stream.of(
            new Row("format", file -> write(file, "99\n")),
            new Row("audit.json", JSON),
            new Row("cluster-settings.json", JSON),
            new Row("format-in-use.json", JSON),
            new Row("site-state.json", JSON),
            new Row("raft/membership.json", JSON),
            new Row("commit/1.commit", commitFile(version(2))),
            new Row("commit/2.commit", commitFile(version(3).andThen(checksum(0, 24, 0)))),
            new Row("journal/plain/" + FIRST, edit(version(2)), PLAIN),
            new Row("journal/plain/" + NEWEST, edit(version(2)), PLAIN),
            new Row("journal/plain/" + NEWEST, edit(record(LogFile.HEADER_BYTES, 4)), PLAIN),
            new Row("journal/plain/" + NEWEST.replace(".log", ".idx"), LINE, PLAIN),
            new Row("journal/plain/deleted", LINE, PLAIN),
            new Row("journal/packed/" + FIRST, edit(version(2)), PACKED),
            new Row(
                "journal/packed/" + FIRST, edit(version(3).andThen(checksum(0, 48, 0))), PACKED),
            new Row("journal/" + EscapedName.of(LONG) + "/persistence-id", LINE, LONG),
            new Row(SNAPSHOT, edit(bytes -> bytes.put(4, (byte) 2)), PLAIN),
            new Row(SNAPSHOT, edit(record(0, 2)), PLAIN),
            new Row(
                "snapshots/plain/" + FIRST.replace("log", "1.commit"),
                commitFile(version(2)),
                PLAIN)));
  }

  private static void write(Path file, String text) throws IOException {
    Files.writeString(file, text);
  }

  private static Change edit(Consumer<ByteBuffer> edit) {
    return file -> {
      byte[] bytes = Files.readAllBytes(file);
      edit.accept(ByteBuffer.wrap(bytes));
      Files.write(file, bytes);
    };
  }

  private static Change commitFile(Consumer<ByteBuffer> edit) {
    return file -> edit(edit).apply(Files.write(file, CommitLog.fileHeader(1).array()));
  }

  private static Consumer<ByteBuffer> version(int number) {
    return bytes -> bytes.putInt(8, number);
  }

  private static Consumer<ByteBuffer> checksum(int from, int length, long salt) {
    return bytes ->
        bytes.putInt(
            from + length, LogRecord.crc32c(bytes.slice(from, length)) ^ Long.hashCode(salt));
  }

  /** Gives a record version 3, which only its checksum tells from a flipped bit. */
  private static Consumer<ByteBuffer> record(int at, long firstSequenceNr) {
    Consumer<ByteBuffer> version = bytes -> bytes.put(at + 4, (byte) 3);
    return version.andThen(checksum(at, 48, LogFile.salt(PLAIN, firstSequenceNr)));
  }

  private EmbeddedStoreSettings settings() {
    return RawStore.settings(data, Durability.PROCESS);
  }

  @BeforeEach
  void store() throws IOException {
    try (RawStore store = RawStore.withoutForce(settings())) {
      for (long nr = 1; nr <= 4; nr++) {
        store.write(PLAIN, nr, new byte[1200]).join(); // three fit in a file
      }
      store.write(LONG, 1, new byte[1]).join();
      store.write(PACKED, 1, new byte[20_000]).join();
      store.store().snapshots().save(PLAIN, RawStore.record(2, 0, new byte[9]), 7);
      Storage storage = store.log(PACKED).context().storage();
      new LogCompression(store.store(), storage, () -> false).compress(PACKED);
    }
    assertThat(data.resolve("journal/packed/" + FIRST)).content(ISO_8859_1).startsWith("HERALDZS");
  }

  /** A hash of each file, except those that any use of the store rewrites. */
  private Map<Path, Integer> content(boolean isStoreOpened) throws IOException {
    Map<Path, Integer> content = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(data)) {
      for (Path path : paths.filter(Files::isRegularFile).toList()) {
        content.put(path, Arrays.hashCode(Files.readAllBytes(path)));
      }
    }
    content.remove(data.resolve("lock"));
    if (isStoreOpened) {
      content.remove(data.resolve("clean"));
    }
    return content;
  }

  private static void use(RawStore store, String id) throws IOException {
    var unusedEvents = store.read(id, 1);
    SnapshotFiles snapshots = store.store().snapshots();
    for (SnapshotFiles.SnapshotName name : snapshots.find(id, any -> true)) {
      var unused = snapshots.read(id, name, (header, body) -> header);
    }
  }

  private void assertLater(Throwable failure, String file) throws IOException {
    assertThat(failure).isNotNull();
    assertThat(LaterFormatException.in(failure)).as("the cause of %s", failure).isPresent();
    assertThat(failure.getMessage())
        .contains(
            data.toRealPath().resolve(file.equals("format") ? "" : file) + " has format",
            "a later release of Herald")
        .hasLineCount(1);
  }

  @ParameterizedTest
  @MethodSource("rows")
  void aLaterFileIsNamedAndNothingIsChanged(Row row) throws IOException {
    Path file = data.resolve(row.file());
    Files.createDirectories(file.getParent());
    row.change().apply(file);
    Map<Path, Integer> before = content(row.log() != null);

    Throwable verified =
        catchThrowable(
            () ->
                StoreCheck.run(
                    data,
                    damage -> {
                      throw new AssertionError(damage);
                    },
                    StoreCheckTest.NOTHING));
    assertThat(verified).isInstanceOf(DataDirectoryException.class);
    assertLater(verified, row.file());
    if (row.log() == null) {
      assertLater(catchThrowable(() -> RawStore.withoutForce(settings())), row.file());
    } else {
      try (RawStore store = RawStore.withoutForce(settings())) {
        assertLater(catchThrowable(() -> use(store, row.log())), row.file());
        assertThat(store.read(row.log().equals(PLAIN) ? PACKED : PLAIN, 1)).isNotEmpty();
        assertThat(store.store().repairReports()).isEmpty();
      }
    }
    assertThat(content(row.log() != null)).isEqualTo(before);
  }

  @Test
  void everyNameInADataDirectoryHasARow() {
    List<String> covered = rows().map(row -> row.file().split("/", -1)[0]).toList();
    assertThat(DataDirectory.NAMES)
        .filteredOn(name -> !UNVERSIONED.contains(name) && !name.matches(".*\\.(tmp|new)"))
        .isSubsetOf(covered);
  }

  @Test
  void aFlippedBitInAVersionIsDamage() throws IOException {
    for (String file : List.of("journal/plain/" + NEWEST, "journal/packed/" + FIRST)) {
      for (int bit = 0; bit < Integer.SIZE; bit++) {
        edit(version(1 ^ (1 << bit))).apply(data.resolve(file));
        try (RawStore store = RawStore.withoutForce(settings())) {
          assertThat(store.read(PLAIN, 1)).hasSize(4);
          assertThat(store.read(PACKED, 1)).hasSize(1);
          assertThat(store.store().repairReports())
              .extracting(RepairReport::kind)
              .containsExactly(RepairReport.Kind.CORRUPT_FILE_HEADER);
        }
      }
    }
  }

  @Test
  void aReplicaDoesNotReplaceALaterLog() throws IOException {
    String file = "journal/plain/" + NEWEST;
    edit(version(2)).apply(data.resolve(file));
    Map<Path, Integer> before = content(true);
    try (RawStore replica = RawStore.copy(settings(), FaultyStorage.withoutForce())) {
      assertLater(catchThrowable(() -> replica.apply(PLAIN, 5).join()), file);
      assertThat(replica.store().damaged()).as("it has missed a write").containsOnlyKeys(PLAIN);
      assertThatThrownBy(() -> replica.store().replaceLog(PLAIN, target -> {}).join())
          .hasRootCauseInstanceOf(LaterFormatException.class);
    }
    assertThat(content(true)).isEqualTo(before);
  }
}
