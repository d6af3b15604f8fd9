package io.herald.tools.source;

import static java.util.function.Predicate.not;

import io.herald.common.retry.LogLimit;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.TopicPattern;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.commons.io.function.IORunnable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the logs that match a set of patterns. Finds their files, limits the number of open
 * files, and reads each log's files in the order they were written. Not thread-safe.
 */
final class FollowedFiles implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FollowedFiles.class);

  /** How many problems per scan are logged individually. */
  private static final int WARNINGS_MAX = 10;

  /** How many times a directory scan is retried because files were renamed during it. */
  private static final int TRIES_MAX = 5;

  private final FilePatterns patterns;
  private final FollowedFile.Target target;
  private final TopicPattern topic;
  private final boolean startsAtEnd;
  private final Duration idle;
  private final int openMax;

  /**
   * Keyed by real path, without rotation suffixes. The keys are strings, because in some locales
   * Java can read paths that it cannot write.
   */
  private final Map<String, FollowedLog> logs = new LinkedHashMap<>();

  private final List<FollowedLog> active = new ArrayList<>(); // with open files
  private final UnreadFiles unread = new UnreadFiles();
  private Set<String> problems = new LinkedHashSet<>(); // found in this scan
  private Set<String> previousProblems = Set.of();
  private final LogLimit blockedWarnings = new LogLimit(Duration.ofSeconds(30));
  private Instant previousScan = Instant.MAX; // no scan yet
  private boolean isFirstScan = true;
  private boolean hasNews;
  private int room; // how many more files may be opened
  private boolean isCrowded; // files are waiting to be opened

  /**
   * Creates the reader; the first scan finds the files.
   *
   * @param topic the topic pattern, with the fields {@code file} and {@code name}
   * @param startsAtEnd whether content that exists at the first scan is skipped
   * @param idle files without new lines for this long are closed
   * @param openMax the maximum number of open files; other files wait until an open one has been
   *     fully read
   */
  FollowedFiles(
      FilePatterns patterns,
      FollowedFile.Target target,
      TopicPattern topic,
      boolean startsAtEnd,
      Duration idle,
      int openMax) {
    this.patterns = patterns;
    this.target = target;
    this.topic = topic;
    this.startsAtEnd = startsAtEnd;
    this.idle = idle;
    this.openMax = openMax;
  }

  /**
   * Resumes from the positions of an earlier process, whose last scan was no earlier than {@code
   * lastScan}.
   */
  void restore(List<FilePosition> positions, Instant lastScan) {
    previousScan = lastScan;
    for (FilePosition position : positions) {
      Path path = real(FilePosition.path(position.path()));
      FollowedFile file = FollowedFile.of(target, position, path);
      if (!patterns.isExcluded(file.log())) {
        String name = file.log().getFileName().toString();
        boolean isNumbered = RotatedName.unnumbered(path.getFileName().toString()).equals(name);
        FollowedLog log = log(isNumbered ? path.resolveSibling(file.log().getFileName()) : path);
        log.files().add(file);
        log.unsettle(lastScan);
      }
    }
  }

  /** Resolves symbolic links in the part of the path that exists. */
  private static Path real(Path path) {
    try {
      return path.toRealPath();
    } catch (IOException e) {
      Path parent = path.getParent();
      return parent == null ? path : real(parent).resolve(path.getFileName());
    }
  }

  private FollowedLog log(Path file) {
    FollowedLog log = byName(file);
    if (log == null) {
      String stem = RotatedName.stem(file.getFileName().toString());
      log = new FollowedLog(target, file.getParent(), stem);
      logs.put(key(file, stem), log);
    }
    return log;
  }

  private static String key(Path file, String stem) {
    return file.getParent() + "/" + stem;
  }

  /** The log to which a file of this name belongs; null if there is none yet. */
  private FollowedLog byName(Path file) {
    String name = file.getFileName().toString();
    FollowedLog rotating = logs.get(key(file, RotatedName.unnumbered(name)));
    return rotating != null && rotating.rotatesTo(name)
        ? rotating
        : logs.get(key(file, RotatedName.stem(name)));
  }

  /** A file stays with the log that has been reading it, whatever its name. */
  private FollowedLog owner(ExistingFile found, Map<String, FollowedLog> known, Instant now)
      throws IOException {
    FollowedLog reading = known.get(found.key());
    for (FollowedFile file : reading == null ? List.<FollowedFile>of() : reading.files()) {
      if (file.key().equals(found.key()) && file.isStill(found, now)) {
        return reading;
      }
    }
    return byName(found.path());
  }

  List<FilePosition> positions() {
    return files().stream().map(FollowedFile::position).toList();
  }

  private List<FollowedFile> files() {
    return logs.values().stream().flatMap(log -> log.files().stream()).toList();
  }

  /**
   * Whether new files have been found since the last call. Their positions must be saved before the
   * files are read, so that their lines have the same IDs after a crash.
   */
  boolean hasNews() {
    boolean had = hasNews;
    hasNews = false;
    return had;
  }

  /** The open files, except those that must wait for an earlier file of the same log. */
  List<FollowedFile> open() {
    List<FollowedFile> open = new ArrayList<>();
    for (FollowedLog log : active) {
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

  /** Scans for files. Returns true if no file has moved and none is waiting to be opened. */
  boolean scan(Instant now) throws IOException {
    Map<String, FollowedLog> known = new HashMap<>(); // by the keys of their files
    FollowedLog.Scan scan =
        new FollowedLog.Scan(
            patterns,
            patterns.find(problems::add),
            now,
            previousScan,
            isFirstScan && startsAtEnd,
            file -> owner(file, known, now));
    for (FollowedLog log : logs.values()) {
      attempt(log.directory(), () -> log.check(scan));
      for (FollowedFile file : log.files()) {
        known.merge(file.key(), log, (earlier, own) -> file.isGone() ? earlier : own);
      }
    }
    for (ExistingFile each : scan.matching().values()) {
      if (!known.containsKey(each.key())) {
        attempt(each.path(), () -> log(each.path().toRealPath()).unsettle(previousScan));
      }
    }
    Map<Path, FollowedLog.Siblings> directories = new HashMap<>(); // already scanned
    logs.values().stream()
        .filter(not(FollowedLog::isSettled))
        .sorted(Comparator.comparing(log -> log.stem().length())) // app.log may claim app-1.log
        .forEachOrdered(log -> attempt(log.directory(), () -> settle(log, scan, directories)));
    logs.values().removeIf(log -> log.files().isEmpty() && log.isSettled());
    problems.addAll(unread.find(scan, logs.values()));
    openAll();
    previousScan = now;
    isFirstScan = false;
    complain();
    return directories.isEmpty() && !isCrowded;
  }

  private void openAll() {
    room = openMax - (int) files().stream().filter(FollowedFile::isOpen).count();
    isCrowded = false;
    active.clear();
    for (FollowedLog log : logs.values()) {
      if (!log.isCopied()) {
        open(log);
      }
      if (log.files().stream().anyMatch(FollowedFile::isOpen)) {
        active.add(log);
      }
    }
  }

  /** Repeats the search if files are renamed while it runs. */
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

  /** Logs a failure once; the next scan retries. */
  private void attempt(Path path, IORunnable attempt) {
    try {
      attempt.run();
    } catch (NoSuchFileException e) {
      LOG.debug("{} was deleted or renamed while it was being examined", path);
    } catch (IOException e) {
      problems.add(FilePatterns.cannotRead(path, e));
    }
  }

  /** Logs each problem only once while it persists. */
  private void complain() {
    List<String> added = problems.stream().filter(not(previousProblems::contains)).toList();
    added.stream().limit(WARNINGS_MAX).forEach(problem -> LOG.warn("{}", problem));
    if (added.size() > WARNINGS_MAX) {
      LOG.warn("{} more files cannot be read", added.size() - WARNINGS_MAX);
    }
    previousProblems = problems;
    problems = new LinkedHashSet<>();
  }

  /** Opens the files in order, so that no file stays open while it waits for an earlier one. */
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
                  case "name" -> RotatedName.base(name);
                  default -> null;
                }));
    boolean isNew = !file.wasOpen();
    file.open();
    hasNews |= isNew;
    room--;
    if (isNew) { // log only once; files are reopened whenever they grow
      LOG.info("reading {} from byte {}", file.path(), file.position().offset());
    }
  }

  /** Reads some lines of an open file; returns whether anything was read. */
  boolean read(FollowedFile file, byte[] bytes, List<Item> items) {
    try {
      if (!file.isOpen()) {
        return false;
      }
      if (file.isBlocked()) {
        if (blockedWarnings.allows(System.nanoTime())) {
          LOG.warn(
              "{}: waiting until the line at byte {} is stored",
              file.path(),
              file.position().offset());
        }
        return false;
      }
      boolean hasRead = file.read(bytes, items);
      if (!hasRead && file.isOpen() && (isCrowded || file.isIdle(idle))) {
        rest(file, items);
      }
      return hasRead;
    } catch (IOException e) {
      attempt(file.path(), file::close);
      LOG.warn("cannot finish reading {}; retrying when it grows: {}", file.path(), e.toString());
    }
    return false;
  }

  private void rest(FollowedFile file, List<Item> items) throws IOException {
    if (file.delaysNextFile()) {
      return;
    } else if (file.isMissing()) {
      file.finish(items);
    } else if (!file.hasUnfinishedRecord() && (isCrowded || !file.hasUnfinishedLine())) {
      file.close(); // closing risks losing a partial line if the file is deleted
    }
  }

  /** Saves the last lines without a line ending that the next run could not read again. */
  void saveLastLines() {
    for (FollowedLog log : logs.values()) {
      for (FollowedFile file : log.files()) {
        if (!log.hasCopyOf(file)) {
          attempt(file.path(), file::saveLastLine);
        }
      }
    }
  }

  @Override
  public void close() {
    for (FollowedFile file : files()) {
      attempt(file.path(), file::close);
    }
  }
}
