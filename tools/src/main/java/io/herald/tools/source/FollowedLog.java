package io.herald.tools.source;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.apache.commons.io.function.IOFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log: the current file and its rotated files, oldest first. Files are identified by inode and
 * {@link Fingerprint}, not by name:
 *
 * <pre>
 *   renamed       reading continues
 *   deleted       read to the end if it is open; otherwise the loss is logged
 *   truncated     read from the start; unread lines come from its copy, if there is one
 *   compressed    reading continues in the .gz with the same content
 *   replaced      reading continues if the new file is a longer copy, as after rsync
 *   created and   found by its rotated name, between the known files
 *   rotated
 * </pre>
 *
 * Not thread-safe.
 */
final class FollowedLog {
  private static final Logger LOG = LoggerFactory.getLogger(FollowedLog.class);

  /** How long a deleted file is remembered, because a compressed copy may still appear. */
  private static final Duration MEMORY = Duration.ofDays(1);

  /** A file that has not changed for this long is assumed not to be a copy in progress. */
  private static final Duration COPYING = Duration.ofSeconds(10);

  /**
   * The result of a scan.
   *
   * @param patterns the file patterns
   * @param matching the matching files, by key
   * @param now when the scan started
   * @param previous when the previous scan started; "never" on the very first run
   * @param skipsOld whether existing content is skipped
   * @param owners decides to which log a numbered file such as app-1.log belongs; it returns null
   *     if no log has a claim to the file
   */
  record Scan(
      FilePatterns patterns,
      Map<String, ExistingFile> matching,
      Instant now,
      Instant previous,
      boolean skipsOld,
      IOFunction<ExistingFile, FollowedLog> owners) {
    /** The file's name as matched by a pattern; null if no pattern matches it. */
    Path name(ExistingFile file) {
      ExistingFile found = matching.get(file.key());
      return found == null ? null : found.path();
    }
  }

  /**
   * The files of a directory.
   *
   * @param logs by the stem of each log to which they may belong
   * @param files by key
   * @param changed when the directory was last changed; null if it does not exist
   */
  record Siblings(
      Map<String, List<ExistingFile>> logs, Map<String, ExistingFile> files, FileTime changed) {
    static Siblings in(Path directory) throws IOException {
      if (!FileStatus.isDirectory(directory)) {
        return new Siblings(Map.of(), Map.of(), null);
      }
      ExistingFile self =
          ExistingFile.of(directory, Files.readAttributes(directory, BasicFileAttributes.class));
      Siblings siblings =
          new Siblings(new HashMap<>(), new HashMap<>(), self.attributes().lastModifiedTime());
      try (DirectoryStream<Path> paths = Files.newDirectoryStream(directory)) {
        for (Path path : paths) {
          ExistingFile found = ExistingFile.at(path, LinkOption.NOFOLLOW_LINKS);
          if (found != null) {
            for (String stem : RotatedName.stems(found.name())) {
              siblings.logs().computeIfAbsent(stem, any -> new ArrayList<>()).add(found);
            }
            siblings.files().put(found.key(), found);
          }
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
      return siblings;
    }
  }

  /** A skipped file, with its size and modification time when it was skipped. */
  private record FileVersion(String key, long size, FileTime written) {
    static FileVersion of(ExistingFile file) {
      return new FileVersion(file.key(), file.size(), file.attributes().lastModifiedTime());
    }
  }

  private final FollowedFile.Target target;
  private final Path directory;
  private final String stem;
  private final List<FollowedFile> files = new ArrayList<>();
  private final Set<String> schemes = new HashSet<>(); // see RotatedName.scheme
  private final Set<FollowedFile> awaited = new HashSet<>(); // they continue in copies once at rest
  private Set<FileVersion> history = Set.of(); // rotated before the log was first read
  private final Set<FileVersion> duplicates =
      new HashSet<>(); // compressed copies whose originals still exist
  private FileTime listed; // the directory's modification time when scanned; null = uncertain
  private Path name; // the name that a pattern matches; null if it matches only rotated files
  private boolean isSettled = true;
  private boolean isCalm; // whether nothing has changed since the last scan
  private boolean isCopied;
  private Instant since; // the last scan before the log became unsettled

  /**
   * Creates a log without files.
   *
   * @param directory the real path of its directory
   * @param stem the common part of its file names
   */
  FollowedLog(FollowedFile.Target target, Path directory, String stem) {
    this.target = target;
    this.directory = directory;
    this.stem = stem;
  }

  Path directory() {
    return directory;
  }

  String stem() {
    return stem;
  }

  List<FollowedFile> files() {
    return files;
  }

  /** Whether the log is known to rotate to numbered names like this one. */
  boolean rotatesTo(String numbered) {
    return !schemes.isEmpty() && schemes.contains(RotatedName.scheme(numbered));
  }

  /** Whether reading will continue in a copy of this file. */
  boolean hasCopyOf(FollowedFile file) {
    return awaited.contains(file);
  }

  /** Whether no file has moved or been added. */
  boolean isSettled() {
    return isSettled;
  }

  /**
   * Whether a copy appears to be in progress. The order of the files cannot be determined until it
   * completes.
   */
  boolean isCopied() {
    return isCopied;
  }

  /** Marks the log for a rescan because a file has moved or is new. */
  void unsettle(Instant previous) {
    if (isSettled) {
      isSettled = false;
      since = previous;
    }
  }

  /** Checks that each file is still in place and has the same content. */
  void check(Scan scan) throws IOException {
    Instant memory = scan.now().minus(MEMORY);
    files.removeIf(file -> file.isGone() && (file.isForgettable() || file.seen().isBefore(memory)));
    for (int i = 0; i < files.size(); i++) {
      FollowedFile file = files.get(i);
      ExistingFile found = scan.matching().get(file.key());
      if (found == null && !file.isFormer() && !file.isGone()) {
        ExistingFile there = ExistingFile.at(file.path());
        found = there != null && there.key().equals(file.key()) ? there : null;
      }
      if (found != null && !file.isStill(found, scan.now())) {
        if (file.isAt(found.path())) { // otherwise another file has reused its inode
          LOG.info("{} was truncated or replaced; reading it from its beginning", file.path());
        }
        files.set(i, file.former());
        found = null;
      }
      boolean isInPlace =
          found == null
              ? file.isGone()
              : !file.isGone() && file.isAt(found.path()) && !(file.hasChanged() && hasNewNames());
      if (!isInPlace) {
        unsettle(scan.previous());
      }
    }
  }

  /** Whether files may have been created or renamed since the directory was searched. */
  private boolean hasNewNames() throws IOException {
    return !FileStatus.isDirectory(directory)
        || !Files.getLastModifiedTime(directory).equals(listed);
  }

  /**
   * Finds moved and new files.
   *
   * @throws NoSuchFileException if files are renamed during the search, which can then be retried
   */
  void settle(Scan scan, Siblings siblings) throws IOException {
    Map<String, ExistingFile> there = there(scan, siblings);
    findName(scan, there);
    isCalm = true;
    isCopied = false;
    awaited.clear();
    Set<String> known = findKnown(scan, there);
    Set<String> unknown = findCopies(scan, there, known);
    findNew(scan, there, known, unknown);
    sort(there);
    files.stream().filter(file -> !there.containsKey(file.key())).forEach(file -> miss(file, scan));
    for (int i = files.size() - 1; i >= 0; i--) {
      files.get(i).precedes(i + 1 < files.size() ? files.get(i + 1) : null);
    }
    FileTime changed = siblings.changed();
    listed = changed == null || ExistingFile.isFresh(changed, scan.now()) ? null : changed;
    since = since.isAfter(scan.now()) ? scan.now() : since;
    isSettled = isCalm;
  }

  /**
   * The existing files by key, in the order they were written; files in other directories come
   * first.
   */
  private Map<String, ExistingFile> there(Scan scan, Siblings siblings) throws IOException {
    Map<String, ExistingFile> family = new LinkedHashMap<>();
    RotatedName.oldestFirst(members(scan, siblings), stem)
        .forEach(each -> family.put(each.key(), each));
    Map<String, ExistingFile> there = new LinkedHashMap<>();
    for (FollowedFile file : List.copyOf(files)) {
      ExistingFile elsewhere = scan.matching().get(file.key());
      ExistingFile found = siblings.files().getOrDefault(file.key(), elsewhere);
      if (found == null || family.containsKey(file.key())) {
        continue;
      } else if (file.isStill(found, scan.now())) {
        there.put(file.key(), found);
      } else { // a file of another log has reused its inode
        replace(file, file.former());
      }
    }
    there.putAll(family);
    return there;
  }

  /** The files whose names belong to this log. */
  private List<ExistingFile> members(Scan scan, Siblings siblings) throws IOException {
    List<ExistingFile> named = siblings.logs().getOrDefault(stem, List.of());
    if (named.stream().anyMatch(each -> !hasStem(each) && !rotatesTo(each.name()))) {
      for (FollowedFile file : files) {
        ExistingFile text = file.isGone() ? null : findText(file, named, scan, siblings);
        if (text != null && !hasStem(text) && named.contains(text)) {
          schemes.add(RotatedName.scheme(text.name()));
        }
      }
    }
    List<ExistingFile> members = new ArrayList<>();
    for (ExistingFile each : named) {
      if (!RotatedName.isNumbered(each.name()) || equals(scan.owners().apply(each))) {
        members.add(each);
      }
    }
    return members;
  }

  private boolean hasStem(ExistingFile file) {
    return RotatedName.stem(file.name()).equals(stem);
  }

  /** Where a file's text is now, preferably under an unambiguous name; null if it is gone. */
  private ExistingFile findText(
      FollowedFile file, List<ExistingFile> named, Scan scan, Siblings siblings)
      throws IOException {
    ExistingFile same = siblings.files().get(file.key());
    if (same != null && file.isStill(same, scan.now())) {
      return same;
    }
    List<ExistingFile> copies = new ArrayList<>();
    for (ExistingFile each : named) {
      if (isCopy(each, file)) {
        if (hasStem(each)) {
          return each;
        }
        copies.add(each);
      }
    }
    return copies.isEmpty() || areSeparateLogs(copies, named, scan) ? null : copies.get(0);
  }

  /**
   * Whether numbered files merely begin with this log's text, such as a start banner. A rotation
   * makes only one uncompressed copy, which is new, and leaves a file under the log's name.
   */
  private boolean areSeparateLogs(List<ExistingFile> copies, List<ExistingFile> named, Scan scan)
      throws IOException {
    List<ExistingFile> plain =
        copies.stream().filter(each -> !FileText.isCompressed(each.path())).toList();
    if (plain.size() != 1) {
      return plain.size() > 1;
    }
    ExistingFile copy = plain.get(0);
    FollowedLog owner = scan.owners().apply(copy);
    return named.stream().noneMatch(this::hasStem)
        || (owner != null
            && !equals(owner)
            && owner.files.stream().anyMatch(file -> file.key().equals(copy.key())));
  }

  private void findName(Scan scan, Map<String, ExistingFile> there) {
    for (String key : there.keySet()) {
      ExistingFile matching = scan.matching().get(key);
      if (matching != null && !isRotated(matching)) {
        name = matching.path();
      }
    }
    for (FollowedFile file : files) {
      if (name == null && !RotatedName.isRotated(file.log().getFileName().toString())) {
        name = file.log();
      }
    }
  }

  /** Finds the known files, and returns their keys. */
  private Set<String> findKnown(Scan scan, Map<String, ExistingFile> there) throws IOException {
    Set<String> known = new HashSet<>();
    for (FollowedFile file : List.copyOf(files)) {
      ExistingFile found = there.get(file.key());
      if (found != null && file.isStill(found, scan.now())) {
        known.add(file.key());
        see(file, found, scan);
      } else if (found != null) {
        replace(file, file.former());
      }
    }
    return known;
  }

  /**
   * Finds the copies of known files, and adds their keys to {@code known}.
   *
   * @return the keys of the files that are neither known nor copies
   */
  private Set<String> findCopies(Scan scan, Map<String, ExistingFile> there, Set<String> known)
      throws IOException {
    Map<String, ExistingFile> names = new HashMap<>();
    there.values().forEach(each -> names.put(each.name(), each));
    duplicates.removeIf(each -> !there.containsKey(each.key()));
    List<ExistingFile> others = new ArrayList<>();
    for (ExistingFile each : there.values()) {
      if (known.contains(each.key()) || isBeingCompressed(scan, each, names)) {
        continue;
      }
      boolean mayBeUpdate = others.stream().noneMatch(this::isRotatedSince);
      FollowedFile original = original(each, there, mayBeUpdate);
      if (original == null) {
        others.add(each);
        continue;
      }
      known.add(each.key());
      if (original.isAt(each.path()) && !original.isBehind()) {
        original.stop(); // otherwise the new lines would wait for --close-idle
      }
      if (isAtRest(original)) {
        see(replace(original, original.continuedIn(each)), each, scan);
      }
    }
    Set<String> unknown = new HashSet<>();
    for (ExistingFile each : others) {
      if (isShorterCopy(each, scan)) {
        known.add(each.key());
      } else if (isBeingCopied(each, there, scan)) {
        isCalm = false;
        isCopied = true;
      } else {
        unknown.add(each.key());
      }
    }
    return unknown;
  }

  /**
   * If the file is a copy of a truncated file and lacks its last lines, continues reading in the
   * copy.
   */
  private boolean isShorterCopy(ExistingFile found, Scan scan) throws IOException {
    for (FollowedFile file : files) {
      if (file.isFormer() && isRotated(found) && !isHistory(found) && mayBeCopy(found, file)) {
        long length = file.lengthOfShorterCopy(FileText.of(found));
        if (length > 0) {
          if (isAtRest(file)) {
            see(replace(file, file.continuedIn(found, length)), found, scan);
          }
          return true;
        }
      }
    }
    return false;
  }

  private void see(FollowedFile file, ExistingFile found, Scan scan) {
    isCalm &= !file.seenAt(found, scan.name(found), scan.now());
  }

  /** Reading switches to a copy only after all lines read from the original have been stored. */
  private boolean isAtRest(FollowedFile original) {
    boolean isAtRest = !original.isOpen() && original.isStored();
    if (!isAtRest) {
      isCalm = false;
      awaited.add(original);
    }
    return isAtRest;
  }

  private void findNew(
      Scan scan, Map<String, ExistingFile> there, Set<String> known, Set<String> unknown)
      throws IOException {
    Set<FileVersion> unwanted = new HashSet<>();
    boolean isLater = known.stream().noneMatch(there::containsKey); // newer than a known file
    for (ExistingFile each : there.values()) {
      boolean isLost = isLater && isRotatedSince(each);
      isLater |= known.contains(each.key());
      if (!unknown.contains(each.key())) {
        continue;
      }
      if (scan.name(each) == null && (!isLost || isExcluded(scan, each))) {
        if (isRotated(each)) { // otherwise a pattern may match it shortly
          unwanted.add(FileVersion.of(each));
        }
      } else if (RotatedName.isUnreadable(each.name())) {
        unwanted.add(FileVersion.of(each));
        LOG.warn("skipping {}: .gz is the only supported compression format", each.path());
      } else {
        FollowedFile file = FollowedFile.create(target, each, rotatedFrom(each));
        see(file, each, scan);
        if (scan.skipsOld()) {
          file.skip(each);
        }
        files.add(file);
        isCalm = false; // names may have changed during the scan
      }
    }
    history = unwanted;
  }

  /** Also checks the path by which a pattern reaches the directory, which may contain links. */
  private boolean isExcluded(Scan scan, ExistingFile file) {
    return scan.patterns().isExcluded(file.path())
        || scan.patterns().isExcluded(rotatedFrom(file).resolveSibling(file.path().getFileName()));
  }

  /** Sorts the existing files by age; missing files keep their positions in the list. */
  private void sort(Map<String, ExistingFile> there) {
    Map<String, FollowedFile> known = new HashMap<>();
    files.forEach(file -> known.put(file.key(), file));
    Iterator<FollowedFile> sorted =
        there.keySet().stream().map(known::get).filter(Objects::nonNull).iterator();
    files.replaceAll(file -> there.containsKey(file.key()) ? sorted.next() : file);
  }

  /** Whether the file is a compressed copy of an original that still exists and is read instead. */
  private boolean isBeingCompressed(Scan scan, ExistingFile found, Map<String, ExistingFile> names)
      throws IOException {
    ExistingFile original =
        FileText.isCompressed(found.path()) ? names.get(RotatedName.unpacked(found.name())) : null;
    if (original == null || (scan.name(original) == null && scan.name(found) != null)) {
      return false;
    }
    FileVersion copy = FileVersion.of(found);
    if (!duplicates.contains(copy)) {
      FileText text = FileText.of(original);
      if (!Fingerprint.of(found).isIn(text)) {
        return false;
      } else if (isOld(found, scan)) { // decompressed only once, and not while it grows
        if (!Fingerprint.ofWhole(found).isIn(text)) {
          return false;
        }
        duplicates.add(copy);
      }
    }
    return true;
  }

  private static boolean isOld(ExistingFile file, Scan scan) {
    Instant written = file.attributes().lastModifiedTime().toInstant();
    return scan.skipsOld() || written.plus(COPYING).isBefore(scan.now());
  }

  /**
   * Whether the file appears to be a copy in progress, whose original will then be truncated or
   * deleted.
   */
  private boolean isBeingCopied(ExistingFile found, Map<String, ExistingFile> there, Scan scan)
      throws IOException {
    if (!isRotated(found) || isOld(found, scan) || (scan.name(found) == null && isHistory(found))) {
      return false;
    }
    Fingerprint copy = Fingerprint.of(found);
    if (FileText.isCompressed(found.path())) {
      return copy.isEmpty() || isCopyOfKnown(found);
    }
    ExistingFile current = there.values().stream().reduce((one, later) -> later).orElseThrow();
    return !isRotated(current) && current.size() > 0 && copy.isIn(FileText.of(current));
  }

  private boolean isCopyOfKnown(ExistingFile found) throws IOException {
    for (FollowedFile file : files) {
      if (!file.isMissing() && isCopy(found, file)) {
        return true;
      }
    }
    return false;
  }

  /**
   * The known file that was copied or renamed to this file; null if there is none.
   *
   * @param mayBeUpdate false after a rotation, whose new file may begin like the previous one
   */
  private FollowedFile original(
      ExistingFile found, Map<String, ExistingFile> there, boolean mayBeUpdate) throws IOException {
    FollowedFile best = null;
    for (FollowedFile file : files) {
      boolean mayBe =
          isRotated(found)
              ? !file.isGone()
                  || (FileText.isCompressed(found.path())
                      && !history.contains(FileVersion.of(found)))
              : file.hasInodeOf(found) // its device number has changed since the last run
                  || (mayBeUpdate && !file.isGone() && file.isAt(found.path()));
      if (mayBe
          && (isRotated(found) || !awaited.contains(file))
          && !there.containsKey(file.key())
          && (best == null || file.fingerprint().length() > best.fingerprint().length())
          && isCopy(found, file)) {
        best = file;
      }
    }
    return best;
  }

  private static boolean isCopy(ExistingFile found, FollowedFile file) throws IOException {
    return mayBeCopy(found, file)
        && !file.fingerprint().isEmpty()
        && (FileText.isCompressed(found.path()) || found.size() >= file.position().offset())
        && file.fingerprint().isIn(FileText.of(found));
  }

  private static boolean mayBeCopy(ExistingFile found, FollowedFile file) {
    return RotatedName.mayBeCopy(found.name(), file.path().getFileName().toString());
  }

  private boolean isRotated(ExistingFile file) {
    return RotatedName.isRotated(file.name()) || (!hasStem(file) && rotatesTo(file.name()));
  }

  /**
   * The matching name from which a file was rotated; null if there is none. If all names have
   * dates, that is app-2026-12-19.log for app-2026-12-19.log.1.
   */
  private Path rotatedFrom(ExistingFile found) {
    return name != null
        ? name
        : files.stream()
            .map(FollowedFile::log)
            .filter(log -> found.name().startsWith(log.getFileName() + "."))
            .findFirst()
            .orElse(null);
  }

  private FollowedFile replace(FollowedFile file, FollowedFile other) {
    files.set(files.indexOf(file), other);
    return other;
  }

  /**
   * Whether the file was rotated since the last scan, in which case its former name matched a
   * pattern.
   */
  private boolean isRotatedSince(ExistingFile found) {
    Instant written = found.attributes().lastModifiedTime().toInstant();
    return rotatedFrom(found) != null
        && isRotated(found)
        && !isHistory(found)
        && !written.isBefore(since.minus(ExistingFile.TICK));
  }

  /** Whether the file was rotated before this input was first started. */
  private boolean isHistory(ExistingFile found) {
    return since.equals(Instant.MAX) || history.contains(FileVersion.of(found));
  }

  private void miss(FollowedFile file, Scan scan) {
    if (file.isGone()) {
      return;
    }
    isCalm = false;
    file.miss(scan.now());
    if (file.isMissing() && !awaited.contains(file) && !file.isOpen() && file.isStored()) {
      if (file.mayBeLost()) {
        long unread = file.unreadBytes();
        LOG.warn(
            "{} was deleted, truncated or replaced, and no copy of it was found; it was read up to"
                + " byte {}, and {} lost",
            file.path(),
            file.position().offset(),
            unread > 0 ? unread + " bytes after it are" : "any data after it is");
      }
      file.gone();
    }
  }
}
