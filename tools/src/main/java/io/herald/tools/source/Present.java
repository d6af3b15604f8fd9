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
 * A file that exists now.
 *
 * @param key the device and inode; the path where there are none
 * @param path where it was found, perhaps through a link
 * @param attributes its size and times
 */
record Present(String key, Path path, BasicFileAttributes attributes) {
  /**
   * Devices that know when a file was created. Where they do not, Java gives the time of the last
   * change; so one file whose two times differ identifies such a device.
   */
  private static final Set<String> DATED = ConcurrentHashMap.newKeySet();

  /** How far file times may lag behind the clock. */
  static final Duration TICK = Duration.ofSeconds(2);

  /** Whether a further change may get the same time as the last one. */
  static boolean isFresh(FileTime changed, Instant now) {
    return Duration.between(changed.toInstant(), now).abs().compareTo(TICK) < 0;
  }

  static Present of(Path path, BasicFileAttributes attributes) {
    Object key = attributes.fileKey();
    Present found = new Present(key == null ? path.toString() : key.toString(), path, attributes);
    if (!attributes.creationTime().equals(attributes.lastModifiedTime())) {
      DATED.add(found.device());
    }
    return found;
  }

  /** The file of this name; null if there is none. */
  static Present at(Path path, LinkOption... links) throws IOException {
    try {
      BasicFileAttributes found = Files.readAttributes(path, BasicFileAttributes.class, links);
      return found.isRegularFile() ? of(path, found) : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  /** When it was created, in milliseconds since 1970; 0 = unknown. */
  long born() {
    return DATED.contains(device()) ? attributes.creationTime().toMillis() : 0;
  }

  private String device() {
    return key.substring(0, Math.max(0, key.indexOf(',')));
  }

  /** Whether the file of this name is the same as before. */
  boolean isSameFile() throws IOException {
    Present now = at(path);
    return now != null && now.key.equals(key);
  }

  long size() {
    return attributes.size();
  }

  String name() {
    return path.getFileName().toString();
  }
}
