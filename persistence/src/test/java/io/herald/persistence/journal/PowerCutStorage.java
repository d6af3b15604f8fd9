package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.Stream;

/**
 * Tracks fsyncs to simulate a power failure. Files retain their content as of the last fsync, plus
 * possibly fragments of later writes. A directory entry exists only if the directory was fsynced
 * after it was created. As on Linux, the fsync after a failed one succeeds without writing the lost
 * data.
 */
final class PowerCutStorage implements Storage {
  private final Storage.Disk disk = new Storage.Disk();
  private final Map<Object, Content> contents = new ConcurrentHashMap<>();
  private final Map<Path, Optional<Content>> durableNames = new ConcurrentSkipListMap<>();

  /**
   * A power failure happens between operations: the thread that captures the image holds the write
   * lock.
   */
  private final ReadWriteLock cut = new ReentrantReadWriteLock();

  private final AtomicInteger forcesToFail = new AtomicInteger();
  private volatile boolean isCacheLost;
  private volatile Runnable whileFailing = () -> {};
  private volatile String failing = ""; // see failForceOf

  /** A file's content on disk, plus later writes in the page cache. */
  private static final class Content {
    private static final int SECTOR_BYTES = 512;

    /** A write or, if the bytes are null, a truncation. */
    private record Change(long position, byte[] bytes) {}

    private final List<Change> cached = new ArrayList<>();
    private final Bytes durable;

    Content(byte[] durable) {
      this.durable = new Bytes(durable);
    }

    synchronized void change(long position, byte[] bytes) {
      cached.add(new Change(position, bytes));
    }

    synchronized void force() {
      cached.forEach(durable::apply);
      cached.clear();
    }

    synchronized void lose() {
      cached.clear();
    }

    /** Replaces the page cache with the content on disk. */
    synchronized void evict(Storage.File file) throws IOException {
      for (Change change : cached) {
        if (change.bytes() != null) {
          int end = (int) change.position() + change.bytes().length;
          byte[] old = Arrays.copyOf(durable.copy(), Math.max(end, durable.length));
          file.writeFully(
              ByteBuffer.wrap(old, (int) change.position(), change.bytes().length),
              change.position());
        }
      }
    }

    /** Some unsynced sectors have also reached the disk. */
    synchronized byte[] afterCut(Random random) {
      var left = new Bytes(durable.copy());
      for (Change change : cached) {
        if (change.bytes() == null) {
          if (random.nextBoolean()) {
            left.apply(change);
          }
          continue;
        }
        for (int from = 0; from < change.bytes().length; from += SECTOR_BYTES) {
          if (random.nextBoolean()) {
            int to = Math.min(from + SECTOR_BYTES, change.bytes().length);
            byte[] sector = Arrays.copyOfRange(change.bytes(), from, to);
            left.apply(new Change(change.position() + from, sector));
          }
        }
      }
      return left.copy();
    }

    /** A growable array. */
    private static final class Bytes {
      private byte[] array;
      private int length;

      Bytes(byte[] start) {
        array = start;
        length = start.length;
      }

      void apply(Change change) {
        int position = (int) change.position();
        if (change.bytes() == null) {
          length = Math.min(length, position);
          return;
        }
        int end = position + change.bytes().length;
        if (end > array.length) {
          array = Arrays.copyOf(array, Math.max(end, 2 * array.length));
        }
        if (position > length) {
          Arrays.fill(array, length, position, (byte) 0);
        }
        System.arraycopy(change.bytes(), 0, array, position, change.bytes().length);
        length = Math.max(length, end);
      }

      byte[] copy() {
        return Arrays.copyOf(array, length);
      }
    }
  }

  /** Existing files have survived earlier power failures, so they count as durable. */
  PowerCutStorage(Path directory) throws IOException {
    if (!Files.exists(directory)) {
      return;
    }
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : (Iterable<Path>) paths::iterator) {
        if (Files.isRegularFile(path)) {
          contents.put(keyOf(path), new Content(Files.readAllBytes(path)));
        }
        durableNames.put(path.toRealPath(), contentOf(path));
      }
    }
  }

  @Override
  public Storage.File open(Path path) throws IOException {
    return new TrackedFile(path, disk.open(path), contents.get(keyOf(path)));
  }

  @Override
  public Storage.File create(Path path) throws IOException {
    Storage.File file = disk.create(path);
    var content = new Content(new byte[0]);
    contents.put(keyOf(path), content);
    return new TrackedFile(path, file, content);
  }

  @Override
  public Storage.File createMapped(Path path, long mappedBytes) throws IOException {
    return create(path);
  }

  @Override
  public void syncDirectory(Path directory) throws IOException {
    failIfWanted(directory);
    durableNames.keySet().removeIf(name -> name.startsWith(directory) && Files.notExists(name));
    try (Stream<Path> children = Files.list(directory)) {
      for (Path child : (Iterable<Path>) children::iterator) {
        durableNames.put(child, contentOf(child));
      }
    }
  }

  private Optional<Content> contentOf(Path path) throws IOException {
    try {
      return Optional.ofNullable(contents.get(keyOf(path)));
    } catch (
        FileSystemException
            gone) { // the store also fsyncs /tmp, where other processes create and delete files
      return Optional.empty();
    }
  }

  /**
   * Fails the next fsync of a file or directory with this name, although all its data reaches the
   * disk.
   */
  void failForceOf(String name) {
    failing = name;
  }

  private void failIfWanted(Path path) throws IOException {
    if (path.endsWith(failing)) {
      failing = "";
      throw new IOException("Input/output error");
    }
  }

  private static Object keyOf(Path path) throws IOException {
    return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
  }

  /**
   * Fails the next {@code count} file fsyncs.
   *
   * @param losesCache whether the files then revert to their on-disk content, as on btrfs
   */
  void failForces(int count, boolean losesCache) {
    isCacheLost = losesCache;
    forcesToFail.set(count);
  }

  /** Sets an action to run during an fsync that is about to fail. */
  void whileFailing(Runnable action) {
    whileFailing = action;
  }

  /** Copies the state that a power failure would leave right now to another directory. */
  void copyDurable(Path from, Path to) throws IOException {
    copyAfterCut(
        from,
        to,
        new Random(0) {
          @Override
          public boolean nextBoolean() {
            return false;
          }
        });
  }

  /** Like {@link #copyDurable}, but includes some unsynced data. */
  void copyAfterCut(Path from, Path to, Random random) throws IOException {
    cut.writeLock().lock();
    try {
      copy(from, to, random);
    } finally {
      cut.writeLock().unlock();
    }
  }

  private void copy(Path from, Path to, Random random) throws IOException {
    Files.walkFileTree(
        from,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
              throws IOException {
            if (!directory.equals(from) && !durableNames.containsKey(directory)) {
              return FileVisitResult.SKIP_SUBTREE;
            }
            Files.createDirectories(to.resolve(from.relativize(directory)));
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Content content = contents.get(attributes.fileKey());
            if (durableNames.containsKey(file) && content != null) {
              Files.write(to.resolve(from.relativize(file)), content.afterCut(random));
            }
            return FileVisitResult.CONTINUE;
          }

          /** A deleted file reappears if its directory has not been fsynced since. */
          @Override
          public FileVisitResult postVisitDirectory(Path directory, IOException error)
              throws IOException {
            for (Map.Entry<Path, Optional<Content>> name : durableNames.entrySet()) {
              Path file = name.getKey();
              boolean isDeleted = directory.equals(file.getParent()) && Files.notExists(file);
              if (isDeleted && name.getValue().isPresent() && !random.nextBoolean()) {
                byte[] left = name.getValue().get().afterCut(random);
                Files.write(to.resolve(from.relativize(file)), left);
              }
            }
            return FileVisitResult.CONTINUE;
          }
        });
  }

  private final class TrackedFile implements Storage.File {
    private final Path path;
    private final Storage.File file;
    private final Content content;

    TrackedFile(Path path, Storage.File file, Content content) {
      this.path = path;
      this.file = file;
      this.content = content;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      return file.read(target, position);
    }

    @Override
    public int write(ByteBuffer source, long position) throws IOException {
      cut.readLock().lock();
      try {
        ByteBuffer before = source.duplicate();
        int count = file.write(source, position);
        var bytes = new byte[count];
        before.get(bytes);
        content.change(position, bytes);
        return count;
      } finally {
        cut.readLock().unlock();
      }
    }

    @Override
    public void force() throws IOException {
      cut.readLock().lock();
      try {
        if (forcesToFail.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
          whileFailing.run();
          if (isCacheLost) {
            content.evict(file);
          }
          content.lose();
          throw new IOException("Input/output error");
        }
        content.force();
        failIfWanted(path);
      } finally {
        cut.readLock().unlock();
      }
    }

    @Override
    public void truncate(long bytes) throws IOException {
      if (bytes < file.bytes()) {
        file.truncate(bytes);
        content.change(bytes, null);
      }
    }

    @Override
    public long bytes() throws IOException {
      return file.bytes();
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
