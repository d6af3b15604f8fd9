package io.herald.tools.source;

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
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log: the current file and its rotated ones, oldest first. Files are recognized by their inodes
 * and first bytes instead of their names:
 *
 * <pre>
 *   renamed       goes on
 *   deleted       is read to its end if it is open; else the log says what is lost
 *   truncated     begins anew; what was not read goes on in its copy, if there is one
 *   compressed    goes on in the .gz whose text begins in the same way
 *   came and was  is found by its rotated name, between the files that are known
 *   rotated
 * </pre>
 *
 * For a single thread.
 */
final class FollowedLog {
  private static final Logger LOG = LoggerFactory.getLogger(FollowedLog.class);

  /** How long a deleted file is remembered, because a compressed copy may still appear. */
  private static final Duration MEMORY = Duration.ofDays(1);

  /** A file that has not changed for this long is not being copied. */
  private static final Duration COPYING = Duration.ofSeconds(10);

  /** How far file times may lag behind the clock. */
  private static final Duration TICK = Duration.ofSeconds(2);

  /**
   * The result of a scan.
   *
   * @param matching what the patterns match, by key
   * @param now when it began
   * @param previous when the last one began; after the first start of all, never
   * @param skipsOld whether existing content is skipped
   */
  record Scan(Map<String, Present> matching, Instant now, Instant previous, boolean skipsOld) {
    /** The name by which a pattern matches a file; null if none does. */
    Path name(Present file) {
      Present found = matching.get(file.key());
      return found == null ? null : found.path();
    }
  }

  /**
   * The files of a directory.
   *
   * @param logs by what is common to their names
   * @param files by key
   */
  record Siblings(Map<String, List<Present>> logs, Map<String, Present> files) {
    static Siblings in(Path directory) throws IOException {
      Siblings siblings = new Siblings(new HashMap<>(), new HashMap<>());
      if (!Files.isDirectory(directory)) {
        return siblings;
      }
      Present.of(directory, Files.readAttributes(directory, BasicFileAttributes.class));
      try (DirectoryStream<Path> paths = Files.newDirectoryStream(directory)) {
        for (Path path : paths) {
          Present found = Present.at(path, LinkOption.NOFOLLOW_LINKS);
          if (found != null) {
            String stem = RotatedName.stem(found.name());
            siblings.logs().computeIfAbsent(stem, any -> new ArrayList<>()).add(found);
            siblings.files().put(found.key(), found);
          }
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
      return siblings;
    }
  }

  /** A file that is not read, with the size and time that it had then. */
  private record Stranger(String key, long size, FileTime written) {
    static Stranger of(Present file) {
      return new Stranger(file.key(), file.size(), file.attributes().lastModifiedTime());
    }
  }

  private final FollowedFile.Target target;
  private final Path directory;
  private final String stem;
  private final List<FollowedFile> files = new ArrayList<>();
  private Set<Stranger> history = Set.of(); // rotated before the log was first read
  private Path name; // by which a pattern knows it; null if it matches only rotated files
  private boolean isSettled = true;
  private boolean isCalm; // whether nothing has changed since the last scan
  private boolean isCopied;
  private Instant since; // what was written later is not known yet, unless it is settled

  /**
   * Has no files yet.
   *
   * @param directory without links
   * @param stem what the names of its files have in common
   */
  FollowedLog(FollowedFile.Target target, Path directory, String stem) {
    this.target = target;
    this.directory = directory;
    this.stem = stem;
  }

  Path directory() {
    return directory;
  }

  List<FollowedFile> files() {
    return files;
  }

  /** Whether all files are where they were. */
  boolean isSettled() {
    return isSettled;
  }

  /**
   * Whether a file seems to be being copied. Until that is done, it is unclear which file continues
   * which.
   */
  boolean isCopied() {
    return isCopied;
  }

  /** Marks the log for a search of its files, because one has moved or is new. */
  void unsettle(Instant previous) {
    if (isSettled) {
      isSettled = false;
      since = previous;
    }
  }

  /** Checks that each file is still at its place and has the same text. */
  void check(Scan scan) throws IOException {
    Instant memory = scan.now().minus(MEMORY);
    files.removeIf(file -> file.isGone() && (file.isForgettable() || file.seen().isBefore(memory)));
    for (int i = 0; i < files.size(); i++) {
      FollowedFile file = files.get(i);
      Present found = scan.matching().get(file.key());
      if (found == null && !file.isFormer() && !file.isGone()) {
        Present there = Present.at(file.path());
        found = there != null && there.key().equals(file.key()) ? there : null;
      }
      if (found != null && !file.isStill(found)) {
        if (file.isAt(found.path())) { // else another file got its inode
          LOG.info("{} was truncated or replaced; reading it from its beginning", file.path());
        }
        files.set(i, file.former());
        found = null;
      }
      boolean isInPlace =
          found == null
              ? file.isGone()
              : !file.isGone() && file.isAt(found.path()) && !file.isSuspect();
      if (!isInPlace) {
        unsettle(scan.previous());
      }
    }
  }

  /**
   * Finds moved and new files.
   *
   * @throws NoSuchFileException if files are renamed meanwhile; then it is worth trying again
   */
  void settle(Scan scan, Siblings siblings) throws IOException {
    Map<String, Present> there = there(scan, siblings);
    findName(scan, there);
    isCalm = true;
    isCopied = false;
    Map<String, byte[]> strangers = new HashMap<>();
    Set<String> known = findKnown(scan, there, strangers);
    findNew(scan, there, known, strangers);
    sort(there);
    files.stream().filter(file -> !there.containsKey(file.key())).forEach(this::miss);
    since = since.isAfter(scan.now()) ? scan.now() : since;
    isSettled = isCalm;
  }

  /** The existing files by key, in the order of writing; files in other directories come first. */
  private Map<String, Present> there(Scan scan, Siblings siblings) throws IOException {
    Map<String, Present> family = new LinkedHashMap<>();
    RotatedName.oldestFirst(siblings.logs().getOrDefault(stem, List.of()))
        .forEach(each -> family.put(each.key(), each));
    Map<String, Present> there = new LinkedHashMap<>();
    for (FollowedFile file : List.copyOf(files)) {
      Present elsewhere = scan.matching().get(file.key());
      Present found = siblings.files().getOrDefault(file.key(), elsewhere);
      if (found == null || family.containsKey(file.key())) {
        continue;
      } else if (file.isStill(found)) {
        there.put(file.key(), found);
      } else { // a file of another log has got its inode
        replace(file, file.former());
      }
    }
    there.putAll(family);
    return there;
  }

  private void findName(Scan scan, Map<String, Present> there) {
    for (String key : there.keySet()) {
      Present matching = scan.matching().get(key);
      if (matching != null && !RotatedName.isRotated(matching.name())) {
        name = matching.path();
      }
    }
    for (FollowedFile file : files) {
      if (name == null && !RotatedName.isRotated(file.log().getFileName().toString())) {
        name = file.log();
      }
    }
  }

  /**
   * Finds the files that we know, and copies of them.
   *
   * @param strangers receives what the others begin with, by their keys
   * @return their keys
   */
  private Set<String> findKnown(
      Scan scan, Map<String, Present> there, Map<String, byte[]> strangers) throws IOException {
    Set<String> known = new HashSet<>();
    for (FollowedFile file : List.copyOf(files)) {
      Present found = there.get(file.key());
      if (found != null && file.isStill(found)) {
        known.add(file.key());
        see(file, found, scan);
      } else if (found != null) {
        replace(file, file.former());
      }
    }
    byte[] current = current(there);
    Map<String, Present> names = new HashMap<>();
    there.values().forEach(each -> names.put(each.name(), each));
    for (Present each : there.values()) {
      if (known.contains(each.key())) {
        continue;
      }
      byte[] first = FileHead.first(each);
      if (isBeingCompressed(scan, each, first, names)) {
        continue;
      }
      FollowedFile original = original(each, first, there);
      if (original != null) {
        known.add(each.key());
        continueInCopy(original, each, scan);
      } else if (isBeingCopied(each, first, current, scan)) {
        isCalm = false;
        isCopied = true;
      } else {
        strangers.put(each.key(), first);
      }
    }
    return known;
  }

  private void see(FollowedFile file, Present found, Scan scan) {
    isCalm &= !file.seenAt(found, scan.name(found), scan.now());
  }

  /** Continues in the copy once all lines that were read from the original are stored. */
  private void continueInCopy(FollowedFile original, Present copy, Scan scan) {
    if (original.isOpen() || !original.isStored()) {
      isCalm = false;
    } else {
      see(replace(original, original.continuedIn(copy)), copy, scan);
    }
  }

  /** The first bytes of the file that programs write to; empty if there is none. */
  private static byte[] current(Map<String, Present> there) throws IOException {
    Present last = null;
    for (Present each : there.values()) {
      last = each;
    }
    return last == null || isRotated(last) ? new byte[0] : FileHead.first(last);
  }

  private void findNew(
      Scan scan, Map<String, Present> there, Set<String> known, Map<String, byte[]> strangers) {
    Set<Stranger> unwanted = new HashSet<>();
    boolean isLater = known.stream().noneMatch(there::containsKey); // than a known one
    for (Present each : there.values()) {
      boolean isLost = isLater && isRotatedSince(each);
      isLater |= known.contains(each.key());
      if (!strangers.containsKey(each.key())) {
        continue;
      }
      if (scan.name(each) == null && !isLost) {
        if (isRotated(each)) { // else a pattern may match it in a moment
          unwanted.add(Stranger.of(each));
        }
      } else if (RotatedName.isUnreadable(each.name())) {
        unwanted.add(Stranger.of(each));
        LOG.warn("skipping {}: of compressed files, only .gz is supported", each.path());
      } else {
        FollowedFile file = FollowedFile.create(target, each, name, strangers.get(each.key()));
        see(file, each, scan);
        if (scan.skipsOld()) {
          file.skip(each.size());
        }
        files.add(file);
        isCalm = false; // names may have changed during the scan
      }
    }
    history = unwanted;
  }

  /** Sorts the existing files by age; missing ones keep their places. */
  private void sort(Map<String, Present> there) {
    Map<String, FollowedFile> known = new HashMap<>();
    files.forEach(file -> known.put(file.key(), file));
    Iterator<FollowedFile> sorted =
        there.keySet().stream().map(known::get).filter(Objects::nonNull).iterator();
    files.replaceAll(file -> there.containsKey(file.key()) ? sorted.next() : file);
  }

  /** Whether the file is a compressed copy of an original that still exists and is read instead. */
  private static boolean isBeingCompressed(
      Scan scan, Present found, byte[] first, Map<String, Present> names) throws IOException {
    Present original =
        FileHead.isCompressed(found.path()) ? names.get(RotatedName.unpacked(found.name())) : null;
    return original != null
        && (scan.name(original) != null || scan.name(found) == null)
        && (first.length == 0 || isAlike(first, FileHead.first(original)));
  }

  private static boolean isAlike(byte[] first, byte[] other) {
    int common = Math.min(first.length, other.length);
    return common > 0 && Arrays.equals(first, 0, common, other, 0, common);
  }

  /**
   * Whether the file seems to be an unfinished copy, after which the original is truncated or
   * deleted.
   *
   * @param current what the file begins with that programs write to
   */
  private boolean isBeingCopied(Present found, byte[] first, byte[] current, Scan scan) {
    Instant written = found.attributes().lastModifiedTime().toInstant();
    boolean isOld = scan.skipsOld() || written.plus(COPYING).isBefore(scan.now());
    if (!isRotated(found) || isOld || (scan.name(found) == null && isHistory(found))) {
      return false;
    }
    if (!FileHead.isCompressed(found.path())) {
      return isAlike(first, current);
    }
    return first.length == 0
        || files.stream().anyMatch(file -> !file.isMissing() && file.isTextOf(first));
  }

  /** The known file that this one continues: its copy or its new name; null if there is none. */
  private FollowedFile original(Present found, byte[] first, Map<String, Present> there) {
    boolean isCompressed = FileHead.isCompressed(found.path());
    for (FollowedFile file : files) {
      boolean mayBe =
          isRotated(found)
              ? isCompressed || !file.isGone()
              : file.hasInodeOf(found); // whose device has another number since the last start
      if (mayBe
          && !there.containsKey(file.key())
          && (isCompressed || found.size() >= file.position().offset())
          && file.isTextOf(first)) {
        return file;
      }
    }
    return null;
  }

  private static boolean isRotated(Present file) {
    return RotatedName.isRotated(file.name());
  }

  private FollowedFile replace(FollowedFile file, FollowedFile other) {
    files.set(files.indexOf(file), other);
    return other;
  }

  /**
   * Whether the file was rotated since the last scan, so that a pattern would have matched it
   * before.
   */
  private boolean isRotatedSince(Present found) {
    Instant written = found.attributes().lastModifiedTime().toInstant();
    return name != null
        && isRotated(found)
        && !isHistory(found)
        && !written.isBefore(since.minus(TICK));
  }

  /** Whether the file was rotated before this input was first started. */
  private boolean isHistory(Present found) {
    return since.equals(Instant.MAX) || history.contains(Stranger.of(found));
  }

  private void miss(FollowedFile file) {
    if (file.isGone()) {
      return;
    }
    isCalm = false;
    file.miss();
    if (file.isMissing() && !file.isOpen() && file.isStored()) {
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
