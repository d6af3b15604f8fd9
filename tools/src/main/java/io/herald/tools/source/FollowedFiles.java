package io.herald.tools.source;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.LogThrottle;
import io.herald.tools.pipe.TopicPattern;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The logs that match patterns. Finds their files, opens no more than allowed, and reads those of a
 * log in the order in which they were written. For a single thread.
 */
final class FollowedFiles implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FollowedFiles.class);

  /** Endings of this program's own files, which the patterns may match, too. */
  private static final List<String> OWN = List.of(".new", ".lock");

  /** How often a scan of a directory is repeated because files were renamed meanwhile. */
  private static final int TRIES_MAX = 5;

  private final List<FileGlob> globs;
  private final FollowedFile.Target target;
  private final TopicPattern topic;
  private final boolean startsAtEnd;
  private final Duration idle;
  private final int openMax;

  /**
   * By their paths without links, and without what rotation adds to names. These are texts, because
   * in some locales Java can read paths that it could not write.
   */
  private final Map<String, FollowedLog> logs = new LinkedHashMap<>();

  private final Map<Path, String> complaints = new HashMap<>();
  private final List<Path> newComplaints = new ArrayList<>();
  private final LogThrottle longLineWarnings = new LogThrottle();
  private final LogThrottle heldUpWarnings = new LogThrottle();
  private long longLines;
  private Instant previousScan = Instant.MAX; // never
  private boolean isFirstScan = true;
  private boolean hasNews;
  private int room; // for so many more open files
  private boolean isCrowded; // files wait for room

  /**
   * Creates the reader; the first scan finds the files.
   *
   * @param patterns as for {@link FileGlob}
   * @param topic has the fields {@code file} and {@code name}
   * @param startsAtEnd whether what the files have at the first scan is left out
   * @param idle files without new lines for this long are closed
   * @param openMax how many may be open; others wait until one has been read to its end
   */
  FollowedFiles(
      List<String> patterns,
      FollowedFile.Target target,
      TopicPattern topic,
      boolean startsAtEnd,
      Duration idle,
      int openMax) {
    this.globs = patterns.stream().map(FileGlob::new).toList();
    this.target = target;
    this.topic = topic;
    this.startsAtEnd = startsAtEnd;
    this.idle = idle;
    this.openMax = openMax;
  }

  /** Continues from the positions of an earlier process; {@code lastScan}: or earlier. */
  void restore(List<FilePosition> positions, Instant lastScan) {
    previousScan = lastScan;
    for (FilePosition position : positions) {
      Path path = real(FilePosition.path(position.path()));
      FollowedLog log = log(path);
      log.files().add(FollowedFile.of(target, position, path));
      log.unsettle(lastScan);
    }
  }

  /** Resolves links, as far as the path exists. */
  private static Path real(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException e) {
      Path parent = path.getParent();
      return parent == null ? path : real(parent).resolve(path.getFileName());
    }
  }

  private FollowedLog log(Path file) {
    String stem = RotatedName.stem(file.getFileName().toString());
    return logs.computeIfAbsent(
        file.getParent() + "/" + stem, any -> new FollowedLog(target, file.getParent(), stem));
  }

  List<FilePosition> positions() {
    return files().stream().map(FollowedFile::position).toList();
  }

  private List<FollowedFile> files() {
    return logs.values().stream().flatMap(log -> log.files().stream()).toList();
  }

  /**
   * Whether there are new files since the last call. Their positions have to be written before they
   * are read, so that their lines have the same ids after a crash.
   */
  boolean hasNews() {
    boolean had = hasNews;
    hasNews = false;
    return had;
  }

  /** The open files, except those that must wait for an earlier file of the same log. */
  List<FollowedFile> open() {
    List<FollowedFile> open = new ArrayList<>();
    for (FollowedLog log : logs.values()) {
      for (FollowedFile file : log.files()) {
        if (file.isOpen()) {
          open.add(file);
        }
        if (file.isBehind()) {
          break;
        }
      }
    }
    return open;
  }

  void scan(Instant now) throws IOException {
    FollowedLog.Scan scan =
        new FollowedLog.Scan(matching(), now, previousScan, isFirstScan && startsAtEnd);
    for (FollowedLog log : logs.values()) {
      attempt(log.directory(), () -> log.check(scan));
    }
    Set<String> known = new HashSet<>();
    files().forEach(file -> known.add(file.key()));
    for (Present each : scan.matching().values()) {
      if (!known.contains(each.key())) {
        attempt(each.path(), () -> log(each.path().toRealPath()).unsettle(previousScan));
      }
    }
    Map<Path, FollowedLog.Siblings> directories = new HashMap<>();
    for (FollowedLog log : logs.values()) {
      if (!log.isSettled()) {
        attempt(log.directory(), () -> settle(log, scan, directories));
      }
    }
    logs.values().removeIf(log -> log.files().isEmpty() && log.isSettled());
    room = openMax - (int) files().stream().filter(FollowedFile::isOpen).count();
    isCrowded = false;
    logs.values().stream().filter(log -> !log.isCopied()).forEach(this::open);
    previousScan = now;
    isFirstScan = false;
    complain();
  }

  /** Repeats the search if files are renamed meanwhile. */
  private static void settle(
      FollowedLog log, FollowedLog.Scan scan, Map<Path, FollowedLog.Siblings> directories)
      throws IOException {
    for (int tries = 1; tries <= TRIES_MAX; tries++) {
      FollowedLog.Siblings siblings = directories.get(log.directory());
      if (siblings == null) {
        siblings = FollowedLog.Siblings.in(log.directory());
        directories.put(log.directory(), siblings);
      }
      try {
        log.settle(scan, siblings);
        return;
      } catch (NoSuchFileException e) {
        LOG.debug("{} was renamed while it was being examined", e.getFile());
        directories.remove(log.directory());
      }
    }
  }

  private interface Attempt {
    void run() throws IOException;
  }

  /** Logs a failure once; the next scan tries again. */
  private void attempt(Path path, Attempt attempt) {
    try {
      attempt.run();
    } catch (NoSuchFileException e) {
      LOG.debug("{} was deleted or renamed while it was being examined", path);
    } catch (IOException e) {
      if (!e.toString().equals(complaints.put(path, e.toString()))) {
        newComplaints.add(path);
      }
    }
  }

  private void complain() {
    if (!newComplaints.isEmpty()) {
      Path first = newComplaints.get(0);
      LOG.warn(
          "cannot read {}{}; retrying: {}",
          first,
          newComplaints.size() == 1 ? "" : " and " + (newComplaints.size() - 1) + " other files",
          complaints.get(first));
      newComplaints.clear();
    }
  }

  /** The files that match the patterns, by key. */
  private Map<String, Present> matching() throws IOException {
    Map<String, Present> matching = new LinkedHashMap<>();
    for (FileGlob glob : globs) {
      glob.find(
          (path, attributes) -> {
            Present found = Present.of(path, attributes);
            if (OWN.stream().noneMatch(found.name()::endsWith)
                && !RotatedName.isUnreadable(found.name())) {
              matching.putIfAbsent(found.key(), found);
            }
          });
    }
    return matching;
  }

  /** Opens the files in order, so that none is open only to wait for an earlier one. */
  private void open(FollowedLog log) {
    for (FollowedFile file : log.files()) {
      if (file.isToBeOpened()) {
        if (room <= 0) {
          isCrowded = true;
          return;
        }
        attempt(file.path(), () -> open(file));
      }
      if (file.isBehind() && !file.isOpen()) {
        return;
      }
    }
  }

  private void open(FollowedFile file) throws IOException {
    String name = file.log().getFileName().toString();
    file.topic(
        topic.name(
            field ->
                switch (field) {
                  case "file" -> name;
                  case "name" -> name.replaceFirst("(?<=.)\\..*", "");
                  default -> null;
                }));
    boolean isNew = !file.wasOpen();
    file.open();
    hasNews |= isNew;
    complaints.remove(file.path());
    room--;
    if (isNew) { // others are opened whenever they grow after a while
      LOG.info("reading {} from byte {}", file.path(), file.position().offset());
    }
  }

  /** Reads some lines of an open file; returns whether there was anything. */
  boolean read(FollowedFile file, byte[] bytes, List<Item> items) {
    try {
      if (!file.isOpen()) {
        return false;
      }
      if (file.hasChanged() && file.isReplaced()) {
        file.stop();
        return false; // the next scan finds what it is now, and perhaps a copy
      }
      if (file.isHeldUp()) {
        if (heldUpWarnings.isDue()) {
          LOG.warn(
              "{}: waiting until the line at byte {} is stored",
              file.path(),
              file.position().offset());
        }
        return false;
      }
      if (file.read(bytes, items)) {
        countLongLines(file);
        return true;
      }
      if (file.isOpen() && (isCrowded || file.isIdle(idle))) {
        rest(file, items);
      }
    } catch (IOException e) {
      attempt(file.path(), file::close);
      LOG.warn("cannot read {} to its end; retrying when it grows: {}", file.path(), e.toString());
    }
    return false;
  }

  private void countLongLines(FollowedFile file) {
    long found = file.takeTooLong();
    longLines += found;
    if (found > 0 && longLineWarnings.isDue()) {
      LOG.warn(
          "{}: a line longer than --max-line was {} ({} so far)",
          file.path(),
          target.options().fateOfLongLines(),
          longLines);
    }
  }

  private void rest(FollowedFile file, List<Item> items) throws IOException {
    if (file.isMissing()) {
      file.finish(items);
    } else if (!file.hasUnfinishedRecord() && (isCrowded || !file.hasUnfinishedLine())) {
      file.close(); // but an unfinished line is lost if a closed file is deleted
    }
  }

  @Override
  public void close() {
    for (FollowedFile file : files()) {
      attempt(file.path(), file::close);
    }
  }

  /**
   * Finds files by a shell pattern: {@code *} and {@code ?} within a name, {@code **} across
   * directories, {@code [abc]}, {@code {a,b}}.
   */
  static final class FileGlob {
    private static final Pattern MAGIC = Pattern.compile("[*?\\[{]");

    private final Path start;
    private final int depth;
    private final PathMatcher matcher;

    FileGlob(String pattern) {
      Path whole = Path.of(pattern).toAbsolutePath().normalize();
      Path fixed = whole.getRoot();
      for (Path name : whole) {
        if (MAGIC.matcher(name.toString()).find()) {
          break;
        }
        fixed = fixed.resolve(name);
      }
      start = fixed;
      depth =
          whole.toString().contains("**")
              ? Integer.MAX_VALUE
              : whole.getNameCount() - fixed.getNameCount();
      matcher = FileSystems.getDefault().getPathMatcher("glob:" + whole);
    }

    /** Names each regular file that matches now. Directories that cannot be read have none. */
    void find(BiConsumer<Path, BasicFileAttributes> found) throws IOException {
      if (!Files.exists(start)) {
        return;
      }
      Files.walkFileTree(
          start,
          EnumSet.of(FileVisitOption.FOLLOW_LINKS),
          depth,
          new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
              if (attributes.isRegularFile() && (depth == 0 || matcher.matches(file))) {
                found.accept(file, attributes);
              }
              return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
              return FileVisitResult.CONTINUE; // deleted in the meantime, or not readable
            }

            @Override
            public FileVisitResult postVisitDirectory(Path directory, IOException e) {
              return FileVisitResult.CONTINUE;
            }
          });
    }
  }
}
