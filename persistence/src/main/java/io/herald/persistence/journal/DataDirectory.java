package io.herald.persistence.journal;

import io.herald.protocol.file.FileStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The exclusively locked data directory of one node. Open it before the actor system starts, so
 * that a second node on the same directory exits with a clear one-line error. Close it after the
 * actor system has terminated.
 *
 * <pre>
 *   DIR/lock                            held by FileChannel.tryLock; contains the owner's PID as text
 *   DIR/format                          the data format version, at most {@value #FORMAT}, as text
 *   DIR/restoring                       exists during a {@link Restore} and blocks startup
 *   DIR/restored                        its mtime is the time of the last restore; see {@link RestoreMark}
 *   DIR/archive-owner                   a random ID for this node's objects in the archive
 *   DIR/clean                           exists after a clean shutdown; see {@link CleanMark}
 *   DIR/journal/NAME/FIRST.log .idx     events, see {@link LogFile}; NAME: see {@link EscapedName}
 *   DIR/journal/NAME/FIRST.skip         marks FIRST.log as incompressible; see {@link LogCompression}
 *   DIR/journal/NAME/deleted            the highest deleted sequence number
 *   DIR/commit/NR.commit                the write-ahead log shared by all IDs, see {@link CommitLog}
 *   DIR/snapshots/NAME/SEQNR-TIME.snap  snapshots
 *   DIR/trash/                          purged persistence IDs awaiting deletion
 * </pre>
 */
public final class DataDirectory implements AutoCloseable {
  /**
   * The data format. It changes when a release can no longer read the data of the previous one. New
   * events and new components do not change it; see {@link io.herald.persistence.RecordSerializer}.
   */
  static final int FORMAT = 4;

  /**
   * The format of a directory until its first log file is compressed. A process that cannot load
   * zstd opens only this format.
   */
  static final int UNCOMPRESSED_FORMAT = 3;

  private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);

  static final String LOCK = "lock";
  static final String RESTORING = "restoring";

  // File locks are held per JVM, so a second store in the same JVM needs a separate guard.
  private static final Map<Path, DataDirectory> HELD = new HashMap<>();

  private final Path path;
  private final FileChannel channel;
  private final FileLock lock;
  private boolean attached;

  private DataDirectory(Path path, FileChannel channel, FileLock lock) {
    this.path = path;
    this.channel = channel;
    this.lock = lock;
  }

  /**
   * Creates the directory if needed and locks it.
   *
   * @throws DataDirectoryException if another process holds it, it has a different format, or a
   *     restore into it was interrupted
   * @throws UncheckedIOException if it cannot be created or written
   */
  public static DataDirectory open(Path directory) {
    return open(directory, true);
  }

  /** Like {@link #open}, but does not check the contents. */
  static DataDirectory openToRestore(Path directory) {
    return open(directory, false);
  }

  private static DataDirectory open(Path directory, boolean isChecked) {
    synchronized (HELD) {
      try {
        if (!FileStatus.isDirectory(
            directory)) { // an existing directory may contain unrelated files
          PrivateDirectory.create(directory);
        }
        Path path = directory.toRealPath();
        // Checked first: closing any channel of a locked file would release this JVM's lock.
        if (HELD.containsKey(path)) {
          throw DataDirectoryException.locked(path, ownPid());
        }
        DataDirectory held = lock(path);
        if (isChecked) {
          held.checkFormat();
        }
        HELD.put(path, held);
        return held;
      } catch (IOException e) {
        throw new UncheckedIOException(
            "cannot open data directory " + directory + ": " + FileErrors.describe(e), e);
      }
    }
  }

  /**
   * Locks an existing directory so that no node can start on it. Does not modify it.
   *
   * @throws DataDirectoryException if another process holds it, or it has a different format
   * @throws IOException if it is not a data directory or cannot be read
   */
  static DataDirectory openToRead(Path directory) throws IOException {
    synchronized (HELD) {
      Path path = directory.toRealPath();
      if (HELD.containsKey(path)) {
        throw DataDirectoryException.locked(path, ownPid());
      }
      if (!FileStatus.exists(path.resolve(LOCK))) {
        throw new NoSuchFileException(
            path.toString(), null, "not a data directory: there is no file named " + LOCK);
      }
      FileChannel channel = FileChannel.open(path.resolve(LOCK), StandardOpenOption.READ);
      FileLock lock = channel.tryLock(0, Long.MAX_VALUE, true);
      DataDirectory held = new DataDirectory(path, channel, obtained(path, channel, lock));
      held.checkFormat();
      HELD.put(path, held);
      return held;
    }
  }

  /** Returns the directory if this JVM has it open and no store is using it; otherwise opens it. */
  static DataDirectory attach(Path directory) {
    synchronized (HELD) {
      DataDirectory held = held(directory);
      DataDirectory found = held == null ? open(directory) : held;
      found.claim();
      return found;
    }
  }

  /** Whether the directory is currently open in this JVM. */
  static boolean isHeld(Path directory) {
    synchronized (HELD) {
      return held(directory) != null;
    }
  }

  private static DataDirectory held(Path directory) {
    try {
      return FileStatus.exists(directory) ? HELD.get(directory.toRealPath()) : null;
    } catch (IOException e) {
      throw new UncheckedIOException(
          "cannot open data directory " + directory + ": " + FileErrors.describe(e), e);
    }
  }

  private static DataDirectory lock(Path path) throws IOException {
    FileChannel channel =
        FileChannel.open(
            path.resolve(LOCK),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE);
    FileLock lock = obtained(path, channel, channel.tryLock());
    channel.truncate(0);
    channel.write(ByteBuffer.wrap((ownPid() + "\n").getBytes(StandardCharsets.US_ASCII)), 0);
    return new DataDirectory(path, channel, lock);
  }

  /** Returns the lock, or fails with the ID of the process that holds it. */
  private static FileLock obtained(Path path, FileChannel channel, FileLock lock)
      throws IOException {
    if (lock == null) {
      var owner = ByteBuffer.allocate(32);
      channel.read(owner, 0);
      channel.close();
      String pid = new String(owner.array(), 0, owner.position(), StandardCharsets.US_ASCII);
      throw DataDirectoryException.locked(path, pid.strip());
    }
    return lock;
  }

  /** Rejects incomplete data or data in a different format, and releases the lock in that case. */
  private void checkFormat() throws IOException {
    if (FileStatus.exists(path.resolve(RESTORING))) {
      unlock();
      throw DataDirectoryException.partlyRestored(path);
    }
    Optional<String> format = format();
    boolean mayBeCompressed = format.equals(Optional.of(Integer.toString(FORMAT)));
    if (mayBeCompressed && FrameCodec.failure().isPresent()) {
      unlock(); // otherwise every compressed file would look damaged
      throw DataDirectoryException.compressed(path, FrameCodec.failure().get());
    }
    boolean isUncompressed = format.equals(Optional.of(Integer.toString(UNCOMPRESSED_FORMAT)));
    // A later format may keep its data where this release does not look.
    boolean isNumbered = format.filter(text -> text.matches("\\d{1,9}")).isPresent();
    if ((isNumbered || hasData()) && !mayBeCompressed && !isUncompressed) {
      unlock();
      throw DataDirectoryException.ofAnotherFormat(
          path,
          format
              .map(text -> isNumbered ? "format " + text : "a damaged format file")
              .orElse("data without a format number"));
    }
  }

  private Optional<String> format() throws IOException {
    Path file = formatFile();
    return FileStatus.exists(file)
        ? Optional.of(
            Files.readString(file, StandardCharsets.ISO_8859_1).strip()) // accepts any byte
        : Optional.empty();
  }

  private boolean hasData() throws IOException {
    for (Path directory : List.of(journal(), commit(), snapshots())) {
      if (!FileStatus.listIfExists(directory).isEmpty()) {
        return true;
      }
    }
    return false;
  }

  /** Makes the directory and its format file durable before any data is written. */
  void writeFormat(Storage storage) throws IOException {
    if (!hasData()) { // otherwise it was checked when the directory was opened
      declareFormat(storage, UNCOMPRESSED_FORMAT);
    }
  }

  /**
   * Writes the format file for data restored from a backup. No node can start on the directory
   * until this file exists.
   */
  void declareFormat(Storage storage, int format) throws IOException {
    makeNameDurable(storage);
    try (Storage.File file = storage.create(formatFile())) {
      file.writeFully(StandardCharsets.US_ASCII.encode(format + "\n"), 0);
      file.force();
    }
  }

  /** Durably raises the format. Overwrites one digit, which is atomic and needs no space. */
  void allowCompressedFiles(Storage storage) throws IOException {
    try (Storage.File file = storage.open(formatFile())) {
      file.writeFully(StandardCharsets.US_ASCII.encode(FORMAT + "\n"), 0);
      file.force();
    }
  }

  /**
   * Also fsyncs the parent directories: losing one of their entries in a power failure would lose
   * all data.
   */
  private void makeNameDurable(Storage storage) throws IOException {
    Object disk = Files.getAttribute(path, "unix:dev");
    Path above = path.getParent();
    while (above != null && Files.getAttribute(above, "unix:dev").equals(disk)) {
      try {
        storage.syncDirectory(above);
      } catch (AccessDeniedException e) {
        LOG.debug("Skipping fsync of directory {} because it is not readable", above);
      }
      above = above.getParent();
    }
  }

  private static String ownPid() {
    return Long.toString(ProcessHandle.current().pid());
  }

  private void claim() {
    if (attached) {
      throw DataDirectoryException.locked(path, ownPid());
    }
    attached = true;
  }

  void detach() {
    synchronized (HELD) {
      attached = false;
    }
  }

  /** The absolute path without symbolic links. */
  public Path path() {
    return path;
  }

  Path formatFile() {
    return path.resolve("format");
  }

  Path journal() {
    return path.resolve("journal");
  }

  Path commit() {
    return path.resolve("commit");
  }

  Path snapshots() {
    return path.resolve("snapshots");
  }

  Path cleanMark() {
    return path.resolve("clean");
  }

  Path trash() {
    return path.resolve("trash");
  }

  private void unlock() throws IOException {
    lock.release();
    channel.close();
  }

  /** Releases the lock. Idempotent. */
  @Override
  public void close() {
    synchronized (HELD) {
      if (!HELD.remove(path, this)) {
        return;
      }
      try {
        unlock();
      } catch (IOException e) {
        throw new UncheckedIOException("cannot release data directory " + path, e);
      }
    }
  }
}
