package io.herald.persistence.archive;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.PrivateFiles;
import io.herald.common.format.FileFormat;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.persistence.journal.FileErrors;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;

/**
 * Stores objects as files under a directory, which is often a network mount.
 *
 * <p>An unmounted file system looks like a missing or empty directory. The root is therefore never
 * created, and it gets a marker file on first use. A node records in its data directory that it has
 * seen the marker, and from then on treats a missing marker as an outage. The exception is a root
 * with the same device and inode as before, which is evidently mounted and has been emptied.
 */
final class DirectoryStore implements ObjectStore {
  static final String MARKER = ".herald-archive";

  private static final String TEMPORARY = ".upload-";
  private static final Duration ABANDONED_AFTER = Duration.ofDays(1);

  /** The size of each read and write, because the JDK allocates a native buffer of that size. */
  private static final int STEP_BYTES = 64 << 10;

  /** Bytes written between fsyncs, so that the final fsync of a large object does not time out. */
  private static final long SYNC_BYTES = 8 << 20;

  private final Path root;
  private final Path seen; // null without a data directory
  private final Object directories = new Object(); // lock for creating and removing directories
  private String recorded; // the content of the "seen" file; null until it has been read

  /** {@code seen} is a local file in which the store records that it has found the marker file. */
  DirectoryStore(Path root, Path seen) {
    this.root = root;
    this.seen = seen;
  }

  /** Opens an existing archive for reading. A missing marker file means that it is unmounted. */
  static DirectoryStore existing(Path root) {
    var store = new DirectoryStore(root, null);
    store.recorded = root.toString();
    return store;
  }

  /** See {@link OfflineArchive#initialize}. */
  static void initialize(Path root) throws IOException {
    if (!FileStatus.exists(root)) {
      var owner = PosixFilePermissions.fromString("rwx------");
      try {
        Files.createDirectory(root, PosixFilePermissions.asFileAttribute(owner));
      } catch (FileAlreadyExistsException byAnotherProcess) {
        // The restores of several nodes may share the directory.
      }
      FileSupport.syncDirectory(root.getParent());
    }
    boolean isEmpty = FileStatus.list(root).stream().allMatch(file -> file.endsWith("lost+found"));
    if (!FileStatus.exists(root.resolve(MARKER))) {
      if (!isEmpty) {
        throw new IOException(root + " is not empty, and has no " + MARKER + " file");
      }
      Files.write(root.resolve(MARKER), new byte[0]);
      FileSupport.syncDirectory(root);
    }
  }

  @Override
  public void put(String key, Content content, Digest digest) throws IOException {
    put(key, content, digest, true);
  }

  @Override
  public void putIfAbsent(String key, Content content, Digest digest) throws IOException {
    put(key, content, digest, false);
  }

  private void put(String key, Content content, Digest digest, boolean replaces)
      throws IOException {
    if (!isInitialized()) {
      Files.write(root.resolve(MARKER), new byte[0]);
      FileSupport.syncDirectory(root);
    }
    requireMarker();
    Path file = root.resolve(key);
    Path temporary = file.resolveSibling(TEMPORARY + UUID.randomUUID());
    try {
      write(content, temporary);
      if (!Digest.of(() -> Files.newInputStream(temporary)).equals(digest)) {
        throw new IOException("the written file does not match its checksum");
      }
      if (replaces) {
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
      } else {
        linkIfAbsent(temporary, file);
      }
    } finally {
      Files.deleteIfExists(temporary);
    }
    for (Path at = file; !at.equals(root); at = at.getParent()) {
      FileSupport.syncDirectory(at.getParent());
    }
    requireMarker();
  }

  /** Only a hard link gives a complete file a name without replacing another, also over NFS. */
  private static void linkIfAbsent(Path complete, Path name) throws IOException {
    try {
      Files.createLink(name, complete);
    } catch (FileSystemException existsOrHasNoLinks) {
      if (!FileStatus.exists(name)) {
        throw new IOException(
            "cannot create a hard link: " + FileErrors.describe(existsOrHasNoLinks),
            existsOrHasNoLinks);
      }
    }
  }

  private void write(Content content, Path file) throws IOException {
    try (FileChannel out = create(file);
        InputStream in = content.open()) {
      var buffer = new byte[STEP_BYTES];
      long unsynced = 0;
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        ByteBuffer rest = ByteBuffer.wrap(buffer, 0, count);
        while (rest.hasRemaining()) {
          unsynced += out.write(rest);
        }
        if (unsynced >= SYNC_BYTES) {
          out.force(false);
          unsynced = 0;
        }
        Workers.throttle(count);
      }
      out.force(true);
    }
  }

  private FileChannel create(Path file) throws IOException {
    synchronized (directories) {
      PrivateFiles.createDirectories(file.getParent());
      return PrivateFiles.open(file, CREATE_NEW, WRITE);
    }
  }

  @Override
  public byte[] get(String key, long objectBytes, long position, int bytes) throws IOException {
    try (FileChannel in = FileChannel.open(root.resolve(key))) {
      ObjectStore.checkSize(in.size(), objectBytes);
      var range = ByteBuffer.allocate(bytes);
      while (range.position() < bytes) {
        range.limit(Math.min(bytes, range.position() + STEP_BYTES));
        if (in.read(range, position + range.position()) < 0) {
          throw new EOFException("the file ends before the requested range");
        }
        Workers.progress();
      }
      return range.array();
    } catch (NoSuchFileException e) {
      isInitialized(); // throws if the archive seems to be unmounted
      throw ObjectStore.missing();
    }
  }

  @Override
  public void delete(String key) throws IOException {
    Path file = root.resolve(key);
    if (!Files.deleteIfExists(file)) {
      isInitialized(); // throws if the archive seems to be unmounted
      return;
    }
    synchronized (directories) {
      Path parent = file.getParent();
      while (!parent.equals(root) && deleteIfEmpty(parent)) {
        parent = parent.getParent();
      }
    }
  }

  private static boolean deleteIfEmpty(Path directory) throws IOException {
    try {
      return FileStatus.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)
          && Files.deleteIfExists(directory);
    } catch (DirectoryNotEmptyException e) {
      return false;
    }
  }

  /** The token is the last key of the previous page. Also removes abandoned uploads. */
  @Override
  public Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
    List<Listed> objects = new ArrayList<>();
    if (isInitialized()) {
      collect(root.resolve(prefix), token.map(root::resolve).orElse(null), objects, objectsMax);
      requireMarker();
    }
    boolean isFull = objects.size() == objectsMax;
    return new Page(
        objects, isFull ? Optional.of(objects.get(objectsMax - 1).key()) : Optional.empty());
  }

  /** Lists files depth first, in name order. Skips those up to {@code after}, if it is not null. */
  private void collect(Path directory, Path after, List<Listed> objects, int objectsMax)
      throws IOException {
    Path first = after == null ? null : directory.resolve(after.getName(directory.getNameCount()));
    for (Path child : FileStatus.listIfExists(directory)) {
      if (objects.size() == objectsMax) {
        return;
      }
      if (first == null || child.compareTo(first) > 0) {
        visit(child, objects, objectsMax);
      } else if (child.equals(first) && !child.equals(after)) {
        collect(child, after, objects, objectsMax);
      }
    }
  }

  private void visit(Path path, List<Listed> objects, int objectsMax) throws IOException {
    Workers.progress();
    BasicFileAttributes attributes;
    try {
      attributes = Files.readAttributes(path, BasicFileAttributes.class);
    } catch (NoSuchFileException justDeleted) {
      return;
    }
    String name = path.getFileName().toString();
    long modified = attributes.lastModifiedTime().toMillis();
    if (name.startsWith(TEMPORARY)) {
      // A wrong clock is harmless here: at worst, an active upload fails and is retried.
      if (System.currentTimeMillis() - modified > ABANDONED_AFTER.toMillis()) {
        Files.deleteIfExists(path);
      }
    } else if (ObjectArchive.isKey(name) && attributes.isDirectory()) {
      // Do not follow a symlink out of the archive, because Herald may delete the listed files.
      if (FileStatus.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
        collect(path, null, objects, objectsMax);
      }
    } else if (ObjectArchive.isKey(name)) {
      objects.add(new Listed(root.relativize(path).toString(), attributes.size()));
    }
  }

  private void requireMarker() throws IOException {
    if (!isInitialized()) {
      throw notMounted();
    }
  }

  /** Returns false if the archive has never been used, and throws if it seems to be unmounted. */
  private boolean isInitialized() throws IOException {
    if (!FileStatus.isDirectory(root)) {
      throw new IOException("the directory does not exist; mount or create it");
    }
    Object identity = identity();
    boolean hasMarker = FileStatus.exists(root.resolve(MARKER));
    if (!Objects.equals(identity, identity())) {
      throw new IOException("the directory is being mounted or unmounted");
    }
    String current = root + "\n" + identity;
    boolean isSame = current.equals(recorded());
    if (hasMarker && !isSame) {
      record(current);
    } else if (!hasMarker
        && (!isSame || identity == null)
        && (recorded() + "\n").startsWith(root + "\n")) {
      throw notMounted();
    }
    return hasMarker;
  }

  private Object identity() throws IOException {
    return Files.readAttributes(root, BasicFileAttributes.class).fileKey();
  }

  private synchronized void record(String current) throws IOException {
    if (seen != null) {
      DurableFile.replace(seen, current.getBytes(StandardCharsets.UTF_8));
    }
    recorded = current;
  }

  private synchronized String recorded() throws IOException {
    if (recorded == null) {
      recorded = FileStatus.exists(seen) ? FileFormat.readString(seen) : "";
    }
    return recorded;
  }

  private IOException notMounted() {
    return new IOException(
        root.resolve(MARKER)
            + " does not exist; mount the archive, or create that file to start a new one");
  }
}
