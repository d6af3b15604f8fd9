package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Settings;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.BackupStream;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.backup.RestoredArchive;
import io.herald.persistence.journal.BackedUpStore.Partition;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups of format 4. OldDataTest restores one that the release itself has written. */
class FileCopyTest {
  private static final int PART_BYTES = 70_001;

  @TempDir Path directory;

  private Path data() {
    return directory.resolve("data");
  }

  /** The files that such a backup has, by name. */
  private static Map<String, byte[]> files(Path data) throws IOException {
    Map<String, byte[]> files = new TreeMap<>();
    try (Stream<Path> all = Files.walk(data)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        String name = data.relativize(file).toString();
        if (name.matches("(journal|snapshots)/.*") && !name.matches(".*\\.(idx|skip|exists)")) {
          files.put(name, Files.readAllBytes(file));
        }
      }
    }
    return files;
  }

  /** Alternates between the files, as a cluster does between its Raft groups. */
  private static byte[] backup(int version, Map<String, byte[]> files) throws IOException {
    var bytes = new ByteArrayOutputStream();
    var checked = new CheckedOutputStream(bytes, new CRC32C());
    var out = new DataOutputStream(checked);
    out.writeBytes("HERALDBK");
    out.writeInt(version);
    out.writeLong(files.values().stream().mapToLong(file -> file.length).sum());
    int longest = files.values().stream().mapToInt(file -> file.length).max().orElse(0);
    for (int from = 0; from <= longest; from += PART_BYTES) {
      for (var file : files.entrySet()) {
        int size = Math.min(PART_BYTES, file.getValue().length - from);
        if (size > 0 || from == 0) {
          out.writeUTF(file.getKey());
          out.writeInt(size);
          out.write(file.getValue(), from, size);
        }
      }
    }
    out.writeShort(0);
    out.writeLong(checked.getChecksum().getValue());
    return bytes.toByteArray();
  }

  private Path saved(Path data) throws IOException {
    return Files.write(directory.resolve("backup"), backup(4, files(data)));
  }

  private PointCheck.Result restore(byte[] backup, String name) throws IOException {
    return Restore.run(
        new ByteArrayInputStream(backup), directory.resolve(name), Set.of(), Progress.NONE);
  }

  private PointCheck.Result restore(Path backup, String name, RestoredArchive to, String... topics)
      throws IOException {
    return Restore.run(backup, directory.resolve(name), Set.of(topics), to, Progress.NONE);
  }

  @Test
  void aFileAndAStreamRestoreEveryLogAndNameTheSamePoint() throws Exception {
    Map<String, String> expected;
    try (var store = new BackedUpStore(data())) {
      Partition partition = store.partition("t");
      var noise = new byte[600_000];
      for (int event = 1; event <= 40; event++) {
        new Random(event).nextBytes(noise);
        partition.publish(event > 30 ? noise : new byte[500]); // the open one needs two pieces
        store.append(partition.cursor(), new byte[] {(byte) event});
        if (event % 15 == 0) {
          partition.roll();
          store.snapshot(partition.cursor(), new byte[event]);
        }
      }
      new LogCompression(store.raw.store(), new Storage.Disk(), () -> false)
          .compress(partition.segment(1));
      expected = store.contents();
      store.append("tombstone|gone|1|0", new byte[1]);
    }
    Path file = saved(data());

    PointCheck.Result fromFile = restore(file, "file", null);
    PointCheck.Result fromStream = restore(Files.readAllBytes(file), "stream");

    assertThat(fromFile).isEqualTo(fromStream);
    assertThat(fromFile.damage()).isEmpty();
    assertThat(BackupStream.describe(file)).isEqualTo(fromFile.point());
    assertThat(fromFile.point().endedMillis()).as("the time of the last event").isEqualTo(86);
    assertThat(directory.resolve("file/format")).hasContent("4");
    assertThat(BackedUpStore.contents(directory.resolve("file"))).isEqualTo(expected);
    assertThat(BackedUpStore.contents(directory.resolve("stream"))).isEqualTo(expected);
  }

  @Test
  void evictedSegmentsStayInTheArchiveFromWhichATopicIsExtracted() throws Exception {
    Path objects = directory.resolve("objects");
    Path whole = directory.resolve("whole");
    String segment;
    String expected;
    try (var store = new BackedUpStore(data())) {
      store.createTopic("t");
      Partition partition = store.partition("t");
      partition.publish(new byte[500]);
      partition.roll();
      partition.markEvicted(1);
      segment = partition.segment(1);
      expected = store.contents().get(segment);
      try (InputStream in = BackedUpStore.backups(store.source(), "site").open(List.of())) {
        Files.copy(in, whole);
      }
    }
    try (var archive = open(objects)) {
      var unused = restore(whole, "evicted", archive);
    }
    Path file = saved(directory.resolve("evicted"));

    try (var archive = open(objects);
        var other = open(directory.resolve("other"))) {
      assertThat(List.of(restore(file, "plain", null), restore(file, "checked", archive)))
          .allMatch(result -> result.omitted() == 1 && result.damage().isEmpty());
      assertThat(restore(file, "wrong", other).damage())
          .singleElement()
          .asString()
          .contains(segment);
      assertThat(restore(file, "topic", archive, "t").omitted()).isZero();
    }

    assertThat(BackedUpStore.contents(directory.resolve("checked")))
        .isEqualTo(BackedUpStore.contents(directory.resolve("evicted")))
        .doesNotContainKey(segment);
    assertThat(BackedUpStore.contents(directory.resolve("topic"))).containsEntry(segment, expected);
  }

  private static RestoredArchive open(Path objects) throws IOException {
    return RestoredArchive.open(Settings.ofFlags("--archive=" + objects.toString()).archive());
  }

  @Test
  void whatTheNodeHadLostIsReportedAndTheRestIsKept() throws Exception {
    String flipped;
    String shortened;
    try (var store = new BackedUpStore(data())) {
      Partition partition = store.partition("t");
      for (int event = 0; event < 5; event++) {
        partition.publish(new byte[200]);
      }
      partition.roll();
      partition.publish(new byte[200]);
      flipped = partition.segment(1);
      shortened = partition.segment(2);
      store.damage(flipped);
    }
    Map<String, byte[]> files = files(data());
    files.put("snapshots/" + shortened + "/0000000000000000002.exists", new byte[0]);

    assertThat(restore(backup(4, files), "restored").damage())
        .containsExactly(
            "damage in " + flipped + ": records from sequence number 3 on are damaged",
            "damage in " + shortened + ": " + PinnedLog.MISSING_END);
    try (var copy = new BackedUpStore(directory.resolve("restored"))) {
      assertThat(copy.raw.read(flipped, 1)).hasSize(4);
    }
  }

  private byte[] small(int version) throws IOException {
    try (var store = new BackedUpStore(data())) {
      store.partition("t").publish(new byte[10]);
    }
    return backup(version, files(data()));
  }

  @Test
  void aDamagedOrTruncatedOneIsRejectedAndLeavesNothing() throws Exception {
    byte[] saved = small(4);
    for (int at = 12; at < saved.length; at++) {
      byte[] truncated = Arrays.copyOf(saved, at);
      assertThatThrownBy(() -> check(truncated))
          .hasMessage("the backup is incomplete: it is truncated");
      byte[] damaged = saved.clone();
      damaged[at] ^= 1;
      assertThatThrownBy(() -> check(damaged)).isInstanceOf(BackupException.class);
    }

    assertThatThrownBy(() -> restore(Arrays.copyOf(saved, saved.length + 1), "target"))
        .hasMessageEndingWith("data after its end");
    assertThat(directory.resolve("target")).isEmptyDirectory();
  }

  private static void check(byte[] backup) throws IOException {
    var stream = new BackupStream(new ByteArrayInputStream(backup));
    var unused = PointCheck.of(stream, true, Progress.NONE);
  }

  @Test
  void anAbortedOneGivesTheReason() throws Exception {
    byte[] saved = small(4);
    for (int at : new int[] {12, saved.length - 10}) {
      var aborted = ByteBuffer.allocate(at + 12).put(saved, 0, at);
      aborted.putLong(-1).put("full".getBytes(US_ASCII));
      assertThatThrownBy(() -> check(aborted.array()))
          .hasMessage("the node aborted the backup: full");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void earlierFormatsAreRejected(int version) throws Exception {
    byte[] saved = small(version);

    assertThatThrownBy(() -> restore(saved, "target"))
        .hasMessageStartingWith("the backup has format " + version + " of an unreleased build");
    assertThat(directory.resolve("target")).doesNotExist();
  }
}
