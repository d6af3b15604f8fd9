package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.sink.TarArchive.Compression;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class TarOutputTest {
  private static final int CUTS = Volume.reduced(60);

  @TempDir private Path directory;

  @ParameterizedTest
  @EnumSource
  void durableEntriesSurviveACrashAtAnyByte(Compression compression) throws Exception {
    long seed = Seeds.first();
    Random random = new Random(seed);
    Path path = directory.resolve("a.tar");
    TreeMap<Long, Integer> safe = new TreeMap<>(); // entries by the size that has them
    int count = 0;
    try (TarArchive archive = TarArchive.create(path, compression)) {
      safe.put(0L, 0);
      for (int batch = 0; batch < 20; batch++) {
        int more = 1 + random.nextInt(30);
        archive.append(entries(count, count + more));
        count += more;
        safe.put(archive.size(), count);
        assertThat(bodies(path, compression)).hasSize(count); // it can be read while it is written
      }
    }
    byte[] all = Files.readAllBytes(path);
    for (int i = 0; i < CUTS; i++) {
      int cut = random.nextInt(all.length + 1);
      Files.write(path, all);
      try (FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE)) {
        file.truncate(cut);
      }
      assertThat(TarArchive.repair(path, compression)).isTrue();
      List<String> left = bodies(path, compression);
      assertThat(left)
          .as("seed %d, cut at %d", seed, cut)
          .hasSizeGreaterThanOrEqualTo(safe.floorEntry((long) cut).getValue())
          .isEqualTo(IntStream.range(0, left.size()).mapToObj(TarOutputTest::body).toList());
    }
    assertThat(directory.toFile().list()).as("seed %d", seed).containsExactly("a.tar");
  }

  @ParameterizedTest
  @EnumSource
  void anArchiveThatIsDamagedBeforeItsEndIsKept(Compression compression) throws Exception {
    Path path = directory.resolve("a.tar");
    int second;
    try (TarArchive archive = TarArchive.create(path, compression)) {
      archive.append(entries(0, 5));
      second = (int) archive.size();
      archive.append(entries(5, 50));
    }
    byte[] all = Files.readAllBytes(path);
    all[second + (compression == Compression.NONE ? 126 : 0)] ^=
        1; // an entry's size, or a magic number
    Files.write(path, all);
    assertThat(TarArchive.repair(path, compression)).isTrue();
    assertThat(bodies(path, compression)).hasSize(5);
    assertThat(directory.toFile().listFiles())
        .anySatisfy(file -> assertThat(file).hasBinaryContent(all));
  }

  @Test
  void anArchiveThatCannotBeReadKeepsItsMessages() throws Exception {
    Path path = directory.resolve("a.tar");
    try (TarArchive archive = TarArchive.create(path, Compression.NONE)) {
      archive.append(entries(0, 5));
    }
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("-w-------"));
    assumeFalse(Files.isReadable(path), "root reads everything");
    assertThatThrownBy(() -> TarArchive.repair(path, Compression.NONE))
        .isInstanceOf(AccessDeniedException.class);
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-------"));
    assertThat(bodies(path, Compression.NONE)).hasSize(5);
  }

  /** These are valid topic names, and a broker can send any 16 bytes as an ID. */
  @ParameterizedTest
  @CsvSource({"..,x", ".,x", "../../etc,x", "t,/../../../../etc"})
  void noEntryEscapesTheArchive(String topic, String id) {
    Item item = NumberedInput.item(0, "x", Receipt.NONE);
    Item odd = new Item(topic, id, item.timestampNanos(), 1, item.body(), Receipt.NONE);
    Path inArchive = Path.of(TarArchive.Entry.of(odd).name());
    assertThat(inArchive.normalize()).isEqualTo(inArchive).isRelative();
    assertThat(inArchive.getNameCount()).isEqualTo(2);
  }

  private static List<TarArchive.Entry> entries(int from, int to) {
    return IntStream.range(from, to)
        .mapToObj(i -> TarArchive.Entry.of(NumberedInput.item(i, body(i), Receipt.NONE)))
        .toList();
  }

  private static String body(int number) {
    return "message " + number + "\n".repeat(number % 700);
  }

  static List<String> bodies(Path path, Compression compression) throws IOException {
    List<String> bodies = new ArrayList<>();
    try (TarArchiveInputStream tar = TarArchive.read(Files.newInputStream(path), compression)) {
      while (tar.getNextEntry() != null) {
        bodies.add(new String(tar.readAllBytes(), UTF_8));
      }
    }
    return bodies;
  }

  @Test
  void archivesAreRotatedAndCompleteInTheEnd() throws Exception {
    TarOutput output =
        NumberedInput.with(
            new TarOutput(),
            "--output-dir=" + directory,
            "--compress=zstd",
            "--rotate-size=20000",
            "--filename-format=a<REV>.tar");
    assertThat(new NumberedInput(5_000, TarOutputTest::body).moveTo(output)).isEmpty();
    List<String> all = new ArrayList<>();
    List<Path> archives = files();
    for (Path each : archives) {
      all.addAll(bodies(each, Compression.ZSTD));
    }
    assertThat(archives).hasSizeGreaterThan(1).allMatch(each -> each.toString().endsWith(".zst"));
    assertThat(all).isEqualTo(IntStream.range(0, 5_000).mapToObj(TarOutputTest::body).toList());
  }

  @Test
  void entriesAreNamedAndDatedAsTheMessages() throws Exception {
    TarOutput output = NumberedInput.with(new TarOutput(), "--output-dir=" + directory);
    new NumberedInput(1, i -> "hello").moveTo(output);
    try (TarArchiveInputStream tar =
        TarArchive.read(Files.newInputStream(files().get(0)), Compression.NONE)) {
      TarArchiveEntry entry = tar.getNextEntry();
      assertThat(entry.getName()).isEqualTo("orders/1766181662000000000-0000000000000000");
      assertThat(entry.getLastModifiedTime().toInstant()).hasToString("2025-12-19T22:01:02Z");
    }
  }

  @Test
  void archivesLeftByACrashAreCompletedAtTheNextStart() throws Exception {
    Path part = directory.resolve("old.tar.gz.part");
    try (TarArchive archive = TarArchive.create(part, Compression.GZIP)) {
      archive.append(entries(0, 10));
    }
    byte[] torn = Arrays.copyOf(Files.readAllBytes(part), 3); // the start of a gzip member
    Files.write(part, torn, StandardOpenOption.APPEND);
    new NumberedInput(0, i -> "")
        .moveTo(NumberedInput.with(new TarOutput(), "--output-dir=" + directory));
    assertThat(files()).containsExactly(directory.resolve("old.tar.gz"));
    assertThat(bodies(files().get(0), Compression.GZIP)).hasSize(10);
  }

  @ParameterizedTest
  @ValueSource(strings = {"deleted", "replaced", "truncated"})
  void laterMessagesGoToAnotherArchiveIfTheOpenOneIs(String change) throws Exception {
    TarOutput output = NumberedInput.with(new TarOutput(), "--output-dir=" + directory);
    output.open();
    write(output, "early");
    Path part = files().get(0);
    switch (change) {
      case "deleted" -> Files.delete(part);
      case "truncated" -> Files.write(part, new byte[0]);
      default ->
          Files.move(
              Files.copy(part, directory.resolve("copy")), part, StandardCopyOption.ATOMIC_MOVE);
    }
    write(output, "late");
    output.close();

    List<String> all = new ArrayList<>();
    for (Path each : files()) {
      assertThat(each.toString()).endsWith(".tar");
      all.addAll(bodies(each, Compression.NONE));
    }
    assertThat(all)
        .isEqualTo(change.equals("replaced") ? List.of("early", "late") : List.of("late"));
  }

  @Test
  void aPipeThatStartsInTheSameProcessLeavesAnOpenArchiveLocked() throws Exception {
    TarOutput first = NumberedInput.with(new TarOutput(), "--output-dir=" + directory);
    first.open();
    write(first, "early");
    Path part = files().get(0);

    TarOutput second = NumberedInput.with(new TarOutput(), "--output-dir=" + directory);
    second.open();
    second.close();

    assertThat(files()).containsExactly(part);
    assertThat(LockProbe.isLocked(part)).isTrue();
    first.close();
    assertThat(LockProbe.isLocked(files().get(0))).isFalse();
  }

  private static void write(TarOutput output, String body) {
    assertThat(output.write(List.of(NumberedInput.item(0, body, Receipt.NONE))))
        .succeedsWithin(Duration.ofSeconds(30))
        .isEqualTo(List.of());
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.sorted().toList();
    }
  }
}
