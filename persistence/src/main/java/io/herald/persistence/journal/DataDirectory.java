package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.format.DataFormat;
import io.herald.common.format.LaterFormatException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The exclusively locked data directory of one node. Open it before the actor system starts, so
 * that a second node on the same directory exits with a clear one-line error. Close it after the
 * actor system has terminated.
 *
 * <p>The directory may also contain the files of other programs. The format file is durable before
 * any other file is created, so without it, a file with one of the {@link #NAMES} is not Herald's.
 *
 * <pre>
 *   DIR/lock                            held by FileChannel.tryLock; contains the owner's PID as text
 *   DIR/format                          the format number as text; see {@link DataFormat}
 *   DIR/restoring                       exists during a restore and blocks startup
 *   DIR/restored                        the time and point of the last restore; see {@link RestoreMark}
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
  /** The format of a new directory: {@link DataFormat#V4} without compressed files. */
  static final int UNCOMPRESSED_FORMAT = 3;

  private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);

  static final String LOCK = "lock";
  static final String RESTORING = "restoring";
  static final String CLOCK = "clock";
  public static final String FORMAT_FILE = "format";
  public static final String NSQD_IMPORT = "nsqd-import";
  public static final String PROMOTING = "promoting";
  public static final String RAFT = "raft";

  /** Every file and subdirectory that Herald may create at the top level of a data directory. */
  public static final Set<String> NAMES =
      Set.of(
          "admin-token",
          "archive",
          "archive.tmp",
          "archive-claim",
          "archive-claim.tmp",
          "archive-owner",
          "archive-owner.tmp",
          "audit.json",
          "audit.json.tmp",
          "clean",
          "clean.tmp",
          CLOCK,
          "cluster-address",
          "cluster-members",
          "cluster-members.tmp",
          "cluster-settings.json",
          "cluster-settings.json.tmp",
          "commit",
          CopyCheck.CHECK,
          "copy-check.tmp",
          CopyCheck.STAMP,
          "copy-stamp.tmp",
          FORMAT_FILE,
          "format-in-use.json",
          "format-in-use.json.tmp",
          "history",
          "journal",
          LOCK,
          NSQD_IMPORT,
          PROMOTING,
          RAFT,
          "raft.gone",
          "raft.new",
          "raft.old",
          RestoreMark.FILE,
          "restored.tmp",
          RESTORING,
          "session",
          SiteIdFile.FILE,
          "site-id.tmp",
          "site-state.json",
          "site-state.json.tmp",
          "snapshots",
          "trash");

  /**
   * For each subdirectory, the depth down to which symbolic links are rejected. Herald deletes
   * files at these levels, and following a link could delete files outside the data directory.
   */
  private static final Map<String, Integer> LEVELS = Map.of("journal", 1, "snapshots", 1, RAFT, 2);

  // File locks are held per JVM, so a second store in the same JVM needs a separate guard.
  private static final NodeRuntime.Local<Map<Path, DataDirectory>> HELD =
      new NodeRuntime.Local<>(HashMap::new);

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
   * @throws DataDirectoryException if another process holds it, it is not Herald's, it has a
   *     different format or a symbolic link, or a restore into it was interrupted
   * @throws UncheckedIOException if it cannot be created or written
   */
  public static DataDirectory open(Path directory) {
    return open(directory, new Storage.Disk());
  }

  static DataDirectory open(Path directory, Storage storage) {
    return open(directory, storage, DataDirectory::checkUsable);
  }

  /** Like {@link #open}, but accepts an interrupted restore. */
  static DataDirectory openToRestore(Path directory) {
    return open(directory, new Storage.Disk(), held -> {});
  }

  private interface Check {
    void run(DataDirectory held) throws IOException;
  }

  private static DataDirectory open(Path directory, Storage storage, Check check) {
    synchronized (HELD.get()) {
      try {
        if (!FileStatus.isDirectory(directory)) { // keep an existing directory's permissions
          PrivateDirectory.create(directory);
        }
        Path path = directory.toRealPath();
        // Check this before opening the lock file. If this JVM already holds the lock, closing
        // a second channel to that file would release the lock.
        if (HELD.get().containsKey(path)) {
          throw DataDirectoryException.locked(path, ownPid());
        }
        if (checkFormat(path)) {
          writeFormat(path, storage);
        }
        return lock(path)
            .hold(
                held -> {
                  held.checkLevels();
                  check.run(held);
                });
      } catch (IOException e) {
        throw new UncheckedIOException(
            "cannot open data directory " + directory + ": " + FileErrors.describe(e), e);
      }
    }
  }

  private DataDirectory hold(Check check) throws IOException {
    try {
      checkVersions();
      check.run(this);
    } catch (IOException | RuntimeException rejected) {
      unlock();
      throw rejected;
    }
    HELD.get().put(path, this);
    return this;
  }

  /**
   * Locks an existing directory so that no node can start on it. Does not modify it.
   *
   * @throws DataDirectoryException if another process holds it, or it has a different format
   * @throws IOException if it is not a data directory or cannot be read
   */
  static DataDirectory openToRead(Path directory) throws IOException {
    synchronized (HELD.get()) {
      Path path = directory.toRealPath();
      if (HELD.get().containsKey(path)) {
        throw DataDirectoryException.locked(path, ownPid());
      }
      var unused = checkFormat(path);
      if (!FileStatus.exists(path.resolve(LOCK))) {
        throw new NoSuchFileException(
            path.toString(), null, "not a data directory: there is no file named " + LOCK);
      }
      FileChannel channel = FileChannel.open(path.resolve(LOCK), StandardOpenOption.READ);
      FileLock lock = FileSupport.tryLock(channel, path.resolve(LOCK), true);
      return new DataDirectory(path, channel, obtained(path, channel, lock))
          .hold(DataDirectory::checkUsable);
    }
  }

  /** Reserves a directory for one store. Opens the directory if this JVM has not yet done so. */
  static DataDirectory attach(Path directory) {
    synchronized (HELD.get()) {
      DataDirectory held = held(directory);
      DataDirectory found = held == null ? open(directory) : held;
      found.claim();
      return found;
    }
  }

  /** Whether a directory, which need not exist, has a store with any events. */
  public static boolean hasStore(Path directory) throws IOException {
    return FileStatus.isDirectory(directory)
        && FileStatus.exists(directory.resolve(FORMAT_FILE))
        && !FileStatus.listIfExists(directory.resolve("journal")).isEmpty();
  }

  static boolean isHeld(Path directory) {
    synchronized (HELD.get()) {
      return held(directory) != null;
    }
  }

  private static DataDirectory held(Path directory) {
    try {
      return FileStatus.exists(directory) ? HELD.get().get(directory.toRealPath()) : null;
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
    FileLock lock =
        obtained(path, channel, FileSupport.tryLock(channel, path.resolve(LOCK), false));
    try {
      channel.truncate(0);
      channel.write(ByteBuffer.wrap((ownPid() + "\n").getBytes(StandardCharsets.US_ASCII)), 0);
    } catch (IOException e) { // only an error message uses the ID, and a full disk must open
      LOG.debug("Cannot write the process ID to {}", path.resolve(LOCK), e);
    }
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

  /**
   * Rejects a directory that is not Herald's or has a different format, without changing it. Lists
   * the files before reading the format file: another process may be initializing the directory,
   * and it writes the format file first.
   *
   * @return whether the directory is new, or its first startup created nothing but the format file
   */
  private static boolean checkFormat(Path path) throws IOException {
    List<String> used = usedNames(path);
    Optional<String> format = format(path);
    // Reject an unknown format even if the directory looks empty: a later format may store its
    // data under names that this release does not know.
    if (format.filter(text -> text.matches("\\d{1,9}")).isPresent()) {
      int number = Integer.parseInt(format.get());
      if (number < UNCOMPRESSED_FORMAT) {
        throw DataDirectoryException.ofAnotherFormat(path, number);
      }
      try {
        var unused = DataFormat.of(number, "data directory " + path);
      } catch (LaterFormatException later) {
        throw DataDirectoryException.of(later);
      }
      return used.equals(List.of(FORMAT_FILE));
    }
    if (format.filter(text -> text.matches("\0{0,2}")).isPresent()) { // an interrupted write
      used.remove(FORMAT_FILE);
    }
    if (!used.isEmpty()) {
      throw DataDirectoryException.foreign(path, used);
    }
    return true;
  }

  /**
   * Lists Herald's files in the directory. Ignores an empty restore marker, which an operator may
   * have created by hand.
   */
  private static List<String> usedNames(Path path) throws IOException {
    List<String> used = new ArrayList<>();
    for (String name : NAMES.stream().sorted().toList()) {
      Optional<BasicFileAttributes> file = status(path.resolve(name));
      if (file.filter(BasicFileAttributes::isSymbolicLink).isPresent()) {
        throw DataDirectoryException.linked(path.resolve(name));
      }
      if (file.filter(found -> !name.equals(RestoreMark.FILE) || !isEmptyFile(found)).isPresent()) {
        used.add(name);
      }
    }
    return used;
  }

  private static boolean isEmptyFile(BasicFileAttributes file) {
    return file.isRegularFile() && file.size() == 0;
  }

  private static Optional<BasicFileAttributes> status(Path file) throws IOException {
    return FileStatus.of(file, LinkOption.NOFOLLOW_LINKS);
  }

  /** The content of the format file; empty if it is missing or too large to be a format file. */
  private static Optional<String> format(Path path) throws IOException {
    Path file = path.resolve(FORMAT_FILE);
    return status(file).filter(found -> found.isRegularFile() && found.size() < 16).isPresent()
        ? Optional.of(Files.readString(file, StandardCharsets.ISO_8859_1).strip())
        : Optional.empty();
  }

  private void checkVersions() {
    try {
      // Reading a file would release the lock that this process has on it.
      StartupFormatCheck.run(
          path, NAMES.stream().filter(name -> !name.equals(LOCK) && !name.equals(PROMOTING)));
    } catch (LaterFormatException later) {
      throw DataDirectoryException.of(later);
    }
  }

  private void checkLevels() throws IOException {
    for (String name : LEVELS.keySet().stream().sorted().toList()) {
      checkNoLink(path.resolve(name), LEVELS.get(name));
    }
  }

  private static void checkNoLink(Path file, int levels) throws IOException {
    Optional<BasicFileAttributes> found = status(file);
    if (found.filter(BasicFileAttributes::isSymbolicLink).isPresent()) {
      throw DataDirectoryException.linked(file);
    }
    if (levels > 0 && found.filter(BasicFileAttributes::isDirectory).isPresent()) {
      for (Path child : FileStatus.list(file)) {
        checkNoLink(child, levels - 1);
      }
    }
  }

  /** Rejects data that is incomplete, or that this process cannot decompress. */
  private void checkUsable() throws IOException {
    if (FileStatus.exists(path.resolve(RESTORING))) {
      throw DataDirectoryException.partlyRestored(path);
    }
    boolean isUncompressed = format(path).equals(Optional.of("" + UNCOMPRESSED_FORMAT));
    if (!isUncompressed && FrameCodec.failure().isPresent() && hasCompressedFile()) {
      // Without the zstd library, every compressed file would be mistaken for a damaged one.
      throw DataDirectoryException.compressed(path, FrameCodec.failure().get());
    }
  }

  private boolean hasCompressedFile() throws IOException {
    for (Path log : FileStatus.listIfExists(journal())) {
      for (Path file : FileStatus.isDirectory(log) ? FileStatus.list(log) : List.<Path>of()) {
        if (file.toString().endsWith(LogFile.SUFFIX)) {
          try (Storage.File stored = new Storage.ReadOnlyDisk().open(file)) {
            if (CompressedFile.open(stored).isPresent()) {
              return true;
            }
          }
        }
      }
    }
    return false;
  }

  /** Makes a new directory and its format file durable. */
  private static void writeFormat(Path path, Storage storage) throws IOException {
    makeNameDurable(path, storage);
    Path format = path.resolve(FORMAT_FILE);
    // Do not truncate an existing format file: another process may be starting on this directory.
    try (Storage.File file =
        FileStatus.exists(format) ? storage.open(format) : storage.create(format)) {
      file.writeFully(StandardCharsets.US_ASCII.encode(UNCOMPRESSED_FORMAT + "\n"), 0);
      file.force();
    }
    storage.syncDirectory(path);
  }

  /** The newest format that this directory may contain. Releases that lack it do not open it. */
  public DataFormat format() throws IOException {
    return DataFormat.of(formatNumber(), path);
  }

  private int formatNumber() throws IOException {
    return Integer.parseInt(
        format(path).orElseThrow(() -> new NoSuchFileException(formatFile().toString())));
  }

  /** Durably raises the {@link #format()}, unless it is that high already. */
  public void allow(DataFormat format) throws IOException {
    allow(format, new Storage.Disk());
  }

  /** Overwrites the number in place, which is atomic and needs no disk space. */
  synchronized void allow(DataFormat format, Storage storage) throws IOException {
    // The same number is written again, because the last fsync may have failed.
    int number = Math.max(formatNumber(), format.number());
    try (Storage.File file = storage.open(formatFile())) {
      file.writeFully(StandardCharsets.US_ASCII.encode(number + "\n"), 0);
      file.force();
    }
  }

  /**
   * Fsyncs all ancestor directories on the same file system, because losing one of their entries in
   * a power failure would lose all data.
   */
  private static void makeNameDurable(Path path, Storage storage) throws IOException {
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
    synchronized (HELD.get()) {
      attached = false;
    }
  }

  /** The absolute path without symbolic links. */
  public Path path() {
    return path;
  }

  Path formatFile() {
    return path.resolve(FORMAT_FILE);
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

  /** Deletes all events and snapshots of a store that is closed. */
  public void erase() throws IOException {
    // The commit log and the clean mark refer to the journal, so they go first.
    for (Path path : List.of(cleanMark(), commit(), snapshots(), journal(), trash())) {
      PrivateDirectory.delete(path);
    }
  }

  private void unlock() throws IOException {
    lock.release();
    channel.close();
  }

  /** Releases the lock. Idempotent. */
  @Override
  public void close() {
    synchronized (HELD.get()) {
      if (!HELD.get().remove(path, this)) {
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
