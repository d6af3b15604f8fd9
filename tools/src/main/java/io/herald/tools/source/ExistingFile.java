package io.herald.tools.source;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A file that currently exists.
 *
 * @param key the device and inode; the path if the file system has none
 * @param path where it was found, possibly through a link
 * @param attributes its size and timestamps
 */
record ExistingFile(String key, Path path, BasicFileAttributes attributes) {
  /**
   * The devices that record file creation times. On other devices, Java reports the modification
   * time instead, so a device is added once any of its files has two different timestamps.
   */
  private static final Set<String> DATED = ConcurrentHashMap.newKeySet();

  /** How far file timestamps may lag behind the clock. */
  static final Duration TICK = Duration.ofSeconds(2);

  /**
   * Whether the file was modified so recently that another write might not change its timestamp.
   */
  static boolean isFresh(FileTime changed, Instant now) {
    return Duration.between(changed.toInstant(), now).abs().compareTo(TICK) < 0;
  }

  static ExistingFile of(Path path, BasicFileAttributes attributes) {
    Object key = attributes.fileKey();
    ExistingFile found =
        new ExistingFile(key == null ? path.toString() : key.toString(), path, attributes);
    if (!attributes.creationTime().equals(attributes.lastModifiedTime())) {
      DATED.add(found.device());
    }
    return found;
  }

  /** The file at this path; null if there is none. */
  static ExistingFile at(Path path, LinkOption... links) throws IOException {
    try {
      BasicFileAttributes found = Files.readAttributes(path, BasicFileAttributes.class, links);
      return found.isRegularFile() ? of(path, found) : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  /** When it was created, in milliseconds since the epoch; 0 = unknown. */
  long born() {
    return DATED.contains(device()) ? attributes.creationTime().toMillis() : 0;
  }

  private String device() {
    return key.substring(0, Math.max(0, key.indexOf(',')));
  }

  /** Whether the path still refers to the same file. */
  boolean isSameFile() throws IOException {
    ExistingFile now = at(path);
    return now != null && now.key.equals(key);
  }

  long size() {
    return attributes.size();
  }

  String name() {
    return path.getFileName().toString();
  }
}
