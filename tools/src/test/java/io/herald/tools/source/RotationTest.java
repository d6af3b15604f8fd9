package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Step.Concealment;
import io.herald.tools.pipe.TopicPattern;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Real files that are rotated at random moments, in every way that logrotate supports, while the
 * reader reads, is killed, or does not run: every line arrives in order and has one ID. All files
 * of a log may have the same header, and the writer may leave holes of NULs. {@code -Dseed=N}
 * repeats a round.
 */
class RotationTest {
  private static final int STEPS = 60;

  @TempDir private Path directory;

  private Random random;
  private Path round;
  private boolean isDated;
  private boolean isTruncated;
  private boolean isCompressed;
  private boolean isDelayed; // the newest rotated file is not compressed yet
  private String pattern;
  private String header; // of each file

  /**
   * Whether the header is written with the rotation, and not with the first line. A file of which
   * only the header is known looks like all others: its lines may come out of order, and duplicates
   * may have different IDs.
   */
  private boolean isHeaderEarly;

  private boolean leavesHoles; // the writer does not append, but keeps its offset

  private long offset; // of the writer
  private boolean hasHeader;
  private boolean hasLines;

  private final List<String> rotated = new ArrayList<>(); // newest first
  private int written;
  private int rotations;

  private final List<String> steps = new ArrayList<>(); // for failure messages

  private FollowedFiles files; // null while it does not run
  private List<FilePosition> saved;
  private Instant savedAt;
  private final List<Item> unstored = new ArrayList<>();
  private final List<String> received = new ArrayList<>(); // without duplicates
  private final Map<String, String> ids = new HashMap<>(); // by line
  private final Map<String, String> lines = new HashMap<>(); // by id

  private final CapturedLog log = CapturedLog.of(FollowedLog.class);

  @AfterEach
  void stopListening() {
    log.close();
  }

  @Test
  void everyLineArrivesOnceAndInItsOrder() throws IOException {
    int rounds = Seeds.isReplay() ? 1 : Volume.of(5, 30, 10_000);
    long first = Seeds.first();
    for (long seed = first; seed < first + rounds; seed++) {
      try {
        run(seed);
      } catch (IOException | RuntimeException | AssertionError e) {
        throw new AssertionError("-Dseed=" + seed + " " + this, e);
      }
    }
  }

  @Override
  public String toString() {
    return "%s, dated %s, truncated %s, compressed %s, delayed %s, header %d, early %s, holes %s:\n%s"
        .formatted(
            pattern,
            isDated,
            isTruncated,
            isCompressed,
            isDelayed,
            header.length(),
            isHeaderEarly,
            leavesHoles,
            String.join("\n", steps));
  }

  private void run(long seed) throws IOException {
    random = new Random(seed);
    round = Files.createDirectory(directory.resolve(Long.toString(seed)));
    isDated = random.nextBoolean();
    isTruncated = random.nextBoolean();
    isCompressed = random.nextBoolean();
    isDelayed = random.nextBoolean();
    pattern = List.of("app.log", "app.log*", "*").get(random.nextInt(3));
    int headerBytes = List.of(0, 1_100, 5_500).get(random.nextInt(3));
    header = headerBytes == 0 ? "" : "#".repeat(headerBytes) + "\n";
    isHeaderEarly = headerBytes > 0 && random.nextInt(3) == 0;
    leavesHoles = isTruncated && random.nextBoolean();
    offset = 0;
    hasHeader = false;
    lines.clear();
    rotated.clear();
    steps.clear();
    written = 0;
    rotations = 0;
    saved = null;
    received.clear();
    ids.clear();
    write();
    start();
    for (int i = 0; i < STEPS; i++) {
      step();
    }
    if (files == null) {
      start();
    }
    for (int idle = 0; idle < 5; ) { // at most so many files are opened with each look
      int before = received.size();
      look(Instant.now().plusSeconds(idle == 0 ? 0 : 20)); // no copy is still in progress
      read(Integer.MAX_VALUE);
      idle = received.size() > before ? 0 : idle + 1;
    }
    files.close();
    assertThat(log.events())
        .filteredOn(event -> event.getLevel() == Level.WARN)
        .filteredOn(event -> event.getFormattedMessage().contains(round.toString()))
        .isEmpty();
    List<String> expected = IntStream.range(0, written).mapToObj(i -> "line " + i).toList();
    if (isHeaderEarly) {
      assertThat(received).containsExactlyInAnyOrderElementsOf(expected);
    } else {
      assertThat(received).containsExactlyElementsOf(expected);
    }
    try (Stream<Path> all = Files.walk(round)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  private void step() throws IOException {
    switch (random.nextInt(8)) {
      case 0, 1 -> write();
      case 2, 3 -> rotate();
      case 4 -> {
        if (files == null) {
          start();
        } else {
          stop();
        }
      }
      case 5 -> look(Instant.now());
      case 6 -> read(1 + random.nextInt(3));
      default -> {
        look(Instant.now());
        read(Integer.MAX_VALUE);
        save();
      }
    }
  }

  private Path current() {
    return round.resolve("app.log");
  }

  private void write() throws IOException {
    StringBuilder text = new StringBuilder();
    for (int i = random.nextInt(4); i >= 0; i--) {
      text.append("line ").append(written++).append('\n');
    }
    steps.add("write up to " + (written - 1));
    write(text.toString());
    hasLines = true;
  }

  private void write(String text) throws IOException {
    byte[] bytes = ((hasHeader ? "" : header) + text).getBytes(UTF_8);
    try (FileChannel file = FileChannel.open(current(), CREATE, WRITE)) {
      offset += file.write(ByteBuffer.wrap(bytes), offset);
    }
    hasHeader = true;
  }

  /** As logrotate does it: first the old ones are renamed, then the current one. */
  private void rotate() throws IOException {
    if (!hasLines) {
      return;
    }
    rotations++;
    steps.add("rotate " + rotations);
    if (isDelayed && isCompressed && !rotated.isEmpty()) {
      compress(0);
    }
    if (!isDated) {
      for (int i = rotated.size() - 1; i >= 0; i--) {
        String name = "app.log." + (i + 2) + (rotated.get(i).endsWith(".gz") ? ".gz" : "");
        Files.move(round.resolve(rotated.get(i)), round.resolve(name));
        rotated.set(i, name);
      }
    }
    String name = isDated ? "app.log-%d".formatted(20261200 + rotations) : "app.log.1";
    if (isTruncated) {
      Files.copy(current(), round.resolve(name));
      meanwhile();
      Files.writeString(current(), "", TRUNCATE_EXISTING);
    } else {
      Files.move(current(), round.resolve(name));
      meanwhile();
      Files.writeString(current(), "", CREATE);
    }
    offset = leavesHoles ? offset : 0;
    hasHeader = false;
    hasLines = false;
    if (isHeaderEarly) {
      write("");
    }
    rotated.add(0, name);
    if (isCompressed && !isDelayed) {
      compress(0);
    }
  }

  private void compress(int index) throws IOException {
    Path file = round.resolve(rotated.get(index));
    if (rotated.get(index).endsWith(".gz")) {
      return;
    }
    steps.add("compress " + file.getFileName());
    Path packed = round.resolve(rotated.get(index) + ".gz");
    FileTime changed = Files.getLastModifiedTime(file);
    try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(packed))) {
      Files.copy(file, out);
      meanwhile(); // nothing of it may have reached the file
    }
    if (!isDated) { // kubelet does not do it, but its names tell the order
      Files.setLastModifiedTime(packed, changed);
    }
    meanwhile();
    Files.delete(file);
    rotated.set(index, packed.getFileName().toString());
  }

  /** Rotation takes a while. */
  private void meanwhile() throws IOException {
    if (files != null && random.nextInt(4) == 0) {
      look(Instant.now());
      read(Integer.MAX_VALUE);
    }
  }

  private void start() throws IOException {
    LineOptions options = new LineOptions();
    PartOptions.commandLine(options).parseArgs();
    RecordOptions records = new RecordOptions();
    PartOptions.commandLine(records).parseArgs();
    FollowedFile.Target target =
        new FollowedFile.Target(
            options.window(),
            new Rejects(
                null, directory.resolve("rejects"), (byte) '\n', Concealment.NONE, loss -> {}),
            new Feed(() -> {}, Concealment.NONE),
            options,
            records,
            Duration.ofHours(1),
            false);
    files =
        new FollowedFiles(
            new FilePatterns(List.of(round.resolve(pattern).toString()), List.of(), List.of()),
            target,
            new TopicPattern("{name}"),
            false,
            random.nextBoolean() ? Duration.ZERO : Duration.ofMinutes(1),
            2 + random.nextInt(10));
    if (saved != null) {
      files.restore(saved, savedAt);
    }
    steps.add("start");
    look(Instant.now());
  }

  /** Stops gracefully or simulates kill -9. */
  private void stop() throws IOException {
    if (random.nextBoolean()) {
      store(Integer.MAX_VALUE);
      save();
    }
    steps.add("stop");
    files.close();
    files = null;
    unstored.clear();
  }

  private void save() {
    if (files != null) {
      steps.add("save");
      savedAt = Instant.now();
      saved = files.positions();
    }
  }

  private void look(Instant now) throws IOException {
    if (files != null) {
      steps.add("look");
      files.scan(now);
      if (files.hasNews()) {
        save();
      }
    }
  }

  private void read(int pieces) {
    if (files == null) {
      return;
    }
    int left = pieces;
    boolean hasRead = true;
    while (hasRead && left > 0) {
      hasRead = false;
      left--;
      for (FollowedFile file : files.open()) {
        List<Item> items = new ArrayList<>();
        hasRead |= files.read(file, new byte[header.isEmpty() ? 32 : 1_000], items);
        items.forEach(this::receive);
      }
    }
    store(pieces);
  }

  private void receive(Item item) {
    unstored.add(item);
    assertThat(lines.computeIfAbsent(item.id(), any -> item.text())).isEqualTo(item.text());
    if (header.equals(item.text() + "\n")) {
      return;
    }
    String known = ids.putIfAbsent(item.text(), item.id());
    if (known == null) {
      received.add(item.text());
      steps.add("receive " + item.text());
    } else if (!isHeaderEarly) {
      assertThat(item.id()).as(item.text()).isEqualTo(known);
    }
  }

  private void store(int count) {
    for (int i = 0; i < count && !unstored.isEmpty(); i++) {
      unstored.remove(random.nextInt(unstored.size())).receipt().stored();
    }
  }
}
