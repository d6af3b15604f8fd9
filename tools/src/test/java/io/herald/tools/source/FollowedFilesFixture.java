package io.herald.tools.source;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.testkit.CapturedLog;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Step.Concealment;
import io.herald.tools.pipe.TopicPattern;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Follows real files in a temporary directory, a scan and a read at a time. */
abstract class FollowedFilesFixture {
  static final int OPEN_MAX = 10;
  static final Duration LAST_LINE_WAIT = Duration.ofHours(1);

  @TempDir Path directory;
  @TempDir Path elsewhere;

  final List<IOException> losses = new ArrayList<>();
  Duration idle = Duration.ZERO;
  Duration skipped = Duration.ZERO; // added to the clock

  final List<Item> items = new ArrayList<>();
  Instant lastScan = Instant.now();

  /** The file-related options of {@code from files}. */
  @Command
  private static final class Options {
    @Mixin private LineOptions lines;
    @Mixin private RecordOptions records;

    @Option(names = "--headers")
    private boolean withHeaders;

    @Option(names = "--exclude")
    private final List<String> excludes = new ArrayList<>();
  }

  FollowedFiles follow(String pattern, boolean startsAtEnd, String... more) throws IOException {
    Options options = new Options();
    PartOptions.commandLine(options).parseArgs(more);
    FollowedFile.Target target =
        new FollowedFile.Target(
            options.lines.window(),
            new Rejects(
                options.lines.rejectsFile(), rejects(), (byte) '\n', Concealment.NONE, losses::add),
            new Feed(() -> {}, Concealment.NONE),
            options.lines,
            options.records,
            LAST_LINE_WAIT,
            options.withHeaders);
    return new FollowedFiles(
        new FilePatterns(
            List.of(directory.resolve(pattern).toString()), options.excludes, List.of()),
        target,
        new TopicPattern("{name}"),
        startsAtEnd,
        idle,
        OPEN_MAX);
  }

  Path rejects() {
    return elsewhere.resolve("rejects");
  }

  /** Simulates a new process that resumes from the saved positions. */
  FollowedFiles restart(FollowedFiles before, String pattern, String... more) throws IOException {
    before.close();
    FollowedFiles after = follow(pattern, false, more);
    after.restore(before.positions(), lastScan);
    return after;
  }

  /** Everything that can be read now, until nothing changes; all of it is stored. */
  List<String> lines(FollowedFiles files) throws IOException {
    items.clear();
    for (int round = 0; round < 4; round++) {
      lastScan = Instant.now().plus(skipped);
      files.scan(lastScan);
      for (FollowedFile file : files.open()) {
        while (files.read(file, new byte[64], items)) {}
      }
      items.forEach(item -> item.receipt().stored());
    }
    return items.stream().map(Item::text).toList();
  }

  Path write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text, CREATE, APPEND);
  }

  void rename(String from, String to) throws IOException {
    Files.move(directory.resolve(from), directory.resolve(to));
  }

  void compress(String from, String to) throws IOException {
    try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(directory.resolve(to)))) {
      Files.copy(directory.resolve(from), out);
    }
    Files.delete(directory.resolve(from));
  }

  void rotate(String to) throws IOException {
    if (to.endsWith(".gz")) {
      compress("app.log", to);
    } else {
      rename("app.log", to);
    }
  }

  /** As they were written, with a change. */
  static List<FilePosition> positions(FollowedFiles files, Consumer<ObjectNode> change)
      throws IOException {
    ObjectMapper json = new ObjectMapper();
    List<FilePosition> positions = new ArrayList<>();
    for (FilePosition position : files.positions()) {
      ObjectNode object = json.valueToTree(position);
      change.accept(object);
      positions.add(json.treeToValue(object, FilePosition.class));
    }
    return positions;
  }

  /** Leaves out what other tests log at the same time. */
  List<String> ownLines(CapturedLog log) {
    return log.lines().stream().filter(line -> line.contains(directory.toString())).toList();
  }
}
