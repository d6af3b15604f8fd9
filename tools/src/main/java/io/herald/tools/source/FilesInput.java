package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.file.LockedFile;
import io.herald.common.file.PrivateFiles;
import io.herald.common.format.FileFormat;
import io.herald.common.retry.LogLimit;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.TopicPattern;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Tails files and turns each line into a message. The file position is saved at most a second after
 * lines are stored. After a crash, the lines after that position are read again, with the same IDs.
 */
@Command(name = "files", description = "Read lines from files, and follow them as they grow.")
public final class FilesInput implements Input {
  private static final Logger LOG = LoggerFactory.getLogger(FilesInput.class);
  private static final int READ_BYTES = 64 << 10;
  private static final Duration SAVE_EVERY = Duration.ofSeconds(1);

  /** Limits idle scanning to 1/30 of the elapsed time, subject to the maximum scan interval. */
  private static final int SCAN_TO_INTERVAL = 30;

  private static final int SCAN_STRETCH_MAX = 5;

  /** Where to start reading files that already exist on the first run. */
  enum Start {
    BEGINNING,
    END
  }

  @Parameters(
      paramLabel = "PATTERN",
      arity = "1..*",
      description =
          "Files, such as '/var/log/*.log'; ** also matches subdirectories. Quote patterns.")
  private List<String> patterns;

  @Option(
      names = "--exclude",
      paramLabel = "PATTERN",
      description = "Files to exclude, by name ('debug*') or path ('/var/log/old/**'); repeatable.")
  private final List<String> excludes = new ArrayList<>();

  @Option(
      names = "--headers",
      description = "Add a path header with the source file to each message.")
  private boolean withHeaders;

  @Option(
      names = "--positions",
      paramLabel = "FILE",
      description = "File for the read positions (default: one per pipe in ~/.local/state/herald).")
  private Path named;

  @Option(
      names = "--start",
      paramLabel = "beginning|end",
      defaultValue = "BEGINNING",
      description = "Where to start in files that exist at the first start.")
  private Start start;

  @Option(
      names = "--topic",
      paramLabel = "PATTERN",
      defaultValue = "{name}",
      description =
          "Name of the topic; for app.log, {file} is app.log and {name} is app (default: {name}).")
  private TopicPattern topic;

  @Option(
      names = "--scan-every",
      paramLabel = "DURATION",
      defaultValue = "1s",
      description = {
        "How often to look for new, renamed and grown files (default: ${DEFAULT-VALUE}).",
        "With thousands of idle files, the interval is up to five times as long."
      })
  private Duration scanEvery;

  @Option(
      names = "--poll-every",
      paramLabel = "DURATION",
      defaultValue = "100ms",
      description = "How often to look for new lines (default: ${DEFAULT-VALUE}).")
  private Duration pollEvery;

  @Option(
      names = "--close-idle",
      paramLabel = "DURATION",
      defaultValue = "1m",
      description = {
        "Close files after this long without new lines (default: ${DEFAULT-VALUE}).",
        "A last line without a newline is delivered then."
      })
  private Duration idle;

  @Option(
      names = "--max-open",
      paramLabel = "N",
      defaultValue = "500",
      description = "Maximum open files; others wait (default: ${DEFAULT-VALUE}).")
  private int openMax;

  @Mixin private RecordOptions records;
  @Mixin private LineOptions options;

  private final CountDownLatch closed = new CountDownLatch(1);
  private final byte[] bytes = new byte[READ_BYTES];
  private final Path newRejects = Rejects.defaultFile("files");
  private final Path state;
  private Supplier<List<?>> route = List::of;
  private Path positionsFile;
  private Window window;
  private Rejects rejects;
  private Positions positions;
  private FollowedFiles files;
  private Thread thread;
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private boolean isBehind; // the positions file is out of date

  public FilesInput() {
    this(System.getenv());
  }

  FilesInput(Map<String, String> environment) {
    String home = environment.getOrDefault("HOME", System.getProperty("user.home"));
    String chosen = environment.getOrDefault("XDG_STATE_HOME", "");
    state = Path.of(chosen.isEmpty() ? home + "/.local/state" : chosen, "herald");
  }

  /** Tells this pipe from others that read the same files, which must not share its positions. */
  public void route(Supplier<List<?>> stepsAndDestination) {
    route = stepsAndDestination;
  }

  @Override
  public void check() {
    var unused = patterns();
  }

  private Path defaultPositions() {
    List<Path> read =
        patterns.stream().map(each -> Path.of(each).toAbsolutePath().normalize()).sorted().toList();
    byte[] pipe = List.of(read, topic, route.get()).toString().getBytes(UTF_8);
    return state.resolve(UUID.nameUUIDFromBytes(pipe) + ".positions");
  }

  private FilePatterns patterns() {
    positionsFile = named == null ? defaultPositions() : named;
    Path lock = Positions.sibling(positionsFile, Positions.LOCK);
    Path saved = options.rejectsFile() == null ? defaultRejects() : options.rejectsFile();
    List<Path> own = List.of(positionsFile, lock, DurableFile.temporary(positionsFile), saved);
    return new FilePatterns(patterns, excludes, own);
  }

  private Path defaultRejects() {
    return named == null ? newRejects : Positions.sibling(named, ".rejects");
  }

  @Override
  public void start(Feed feed) throws IOException {
    FilePatterns followed = patterns();
    if (named == null) {
      try {
        PrivateFiles.createDirectories(state);
      } catch (IOException e) {
        throw new IOException("cannot create " + state + "; name a file with --positions", e);
      }
      LOG.info("the read positions are in {}; delete it to read all files again", positionsFile);
    }
    window = options.window();
    rejects =
        new Rejects(
            options.rejectsFile(), defaultRejects(), (byte) '\n', feed.concealment(), feed::fail);
    positions = new Positions(positionsFile);
    Duration lastLineWait = Collections.max(List.of(idle, ExistingFile.TICK));
    FollowedFile.Target target =
        new FollowedFile.Target(window, rejects, feed, options, records, lastLineWait, withHeaders);
    boolean startsAtEnd = start == Start.END && positions.areNew();
    files = new FollowedFiles(followed, target, topic, startsAtEnd, idle, openMax);
    if (!positions.areNew()) {
      files.restore(
          positions.read(), positions.writtenAt().minus(scanEvery.multipliedBy(SCAN_STRETCH_MAX)));
    }
    thread = new DaemonThread("herald-files").newThread(() -> run(feed));
    thread.start();
  }

  private void run(Feed feed) {
    long scanAt = System.nanoTime();
    long saveAt = scanAt;
    try {
      while (!window.isClosed()) {
        long now = System.nanoTime();
        if (now - scanAt >= 0) {
          boolean isCalm = files.scan(Instant.now());
          scanAt = now + scanInterval(scanEvery.toNanos(), isCalm ? System.nanoTime() - now : 0);
        }
        if (files.hasNews() || now - saveAt >= 0) {
          save();
          saveAt = now + SAVE_EVERY.toNanos();
        }
        if (!window.awaitRoom(pollEvery)) {
          continue; // new files are opened even while the output is unreachable
        }
        if (!read(feed) && closed.await(pollEvery.toNanos(), TimeUnit.NANOSECONDS)) {
          return;
        }
      }
    } catch (IOException | RuntimeException | Error e) { // otherwise the pipe would wait forever
      LOG.error("stopped reading files", e);
      feed.fail(new IOException("stopped reading files: " + e, e));
      feed.complete();
    } catch (InterruptedException e) {
      LOG.debug("interrupted while reading files");
    }
  }

  /** Lengthens the interval if idle scans are slow; all values are in nanoseconds. */
  private static long scanInterval(long every, long idleScan) {
    return Math.max(every, Math.min(SCAN_STRETCH_MAX * every, SCAN_TO_INTERVAL * idleScan));
  }

  /** Reads a chunk of each file, so that a large one does not block the others. */
  private boolean read(Feed feed) {
    boolean hasRead = false;
    for (FollowedFile file : files.open()) {
      if (!window.hasRoom()) {
        return true;
      }
      List<Item> items = new ArrayList<>();
      hasRead |= files.read(file, bytes, items);
      if (!items.isEmpty()) {
        window.add(items.size(), items.stream().mapToLong(item -> item.body().length).sum());
        feed.offer(options.rank(), items);
      }
    }
    return hasRead;
  }

  private void save() {
    try {
      List<FilePosition> stored = files.positions();
      rejects.sync();
      positions.write(stored);
      if (isBehind) {
        LOG.info("{} is writable again", positionsFile);
        isBehind = false;
      }
    } catch (IOException e) {
      isBehind = true;
      if (warnings.allows(System.nanoTime())) {
        LOG.error("cannot write {}; retrying: {}", positionsFile, e.toString());
      }
    }
  }

  private void end(Duration timeout) throws InterruptedException {
    window.close();
    closed.countDown();
    thread.join();
    int left = window.awaitEmpty(timeout);
    if (left > 0) {
      LOG.warn("{} lines were not stored; the next start will read them again", left);
    }
    files.saveLastLines();
    save();
    files.close();
  }

  @Override
  public void close(Duration timeout) {
    try {
      if (thread != null) {
        end(timeout);
      }
      if (rejects != null) {
        rejects.end();
      }
      if (positions != null) {
        positions.close();
      }
    } catch (IOException e) {
      LOG.error("cannot close files: {}", e.toString());
    } catch (InterruptedException e) {
      LOG.debug("interrupted while closing");
    }
  }

  /**
   * The positions file: one JSON object per line for each file, always rewritten in full. This is
   * version 1, which has no {@linkplain FileFormat version line}.
   */
  static final class Positions implements AutoCloseable {
    private static final ObjectMapper JSON =
        new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
    private static final String LOCK = ".lock";

    private final Path file;
    private final LockedFile lock;
    private List<FilePosition> written; // null before the first write

    /** Locks the file for this process. */
    Positions(Path file) throws IOException {
      this.file = file.toAbsolutePath();
      this.lock =
          LockedFile.tryOpen(
                  sibling(this.file, LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE)
              .orElseThrow(() -> new IOException(this.file + " is used by another pipe"));
    }

    static Path sibling(Path file, String suffix) {
      return file.resolveSibling(file.getFileName() + suffix);
    }

    /**
     * Whether the positions file does not exist yet. It is created even if there are no positions.
     */
    boolean areNew() throws IOException {
      return !FileStatus.exists(file);
    }

    Instant writtenAt() throws IOException {
      return Files.getLastModifiedTime(file).toInstant();
    }

    List<FilePosition> read() throws IOException {
      List<FilePosition> positions = new ArrayList<>();
      for (String line : new String(FileFormat.readJson(file), UTF_8).lines().toList()) {
        try {
          positions.add(JSON.readValue(line, FilePosition.class));
        } catch (JsonProcessingException e) {
          throw new IOException(
              "line %d of %s is damaged; delete the file to read all files from the start"
                  .formatted(positions.size() + 1, file),
              e);
        }
      }
      return positions;
    }

    /**
     * Replaces the file atomically, so that a power failure leaves either the old or the new
     * positions. Does nothing if the positions have not changed.
     */
    void write(List<FilePosition> positions) throws IOException {
      if (positions.equals(written)) {
        return;
      }
      StringBuilder text = new StringBuilder();
      for (FilePosition position : positions) {
        text.append(JSON.writeValueAsString(position)).append('\n');
      }
      DurableFile.replaceWithoutDirectorySync(file, text.toString().getBytes(UTF_8));
      written = positions;
    }

    @Override
    public void close() throws IOException {
      lock.close();
    }
  }
}
