package io.herald.common.file;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * An open file with an exclusive lock, against other processes and other users in this process.
 *
 * <p>Closing any descriptor of a file releases all of the process's POSIX locks on it. This class
 * therefore never opens a file that it has locked, and the holder must use only {@link #channel}.
 */
public final class LockedFile implements AutoCloseable {
  /** The identities of the files that this process has locked. Guarded by itself. */
  private static final Set<Object> HELD = new HashSet<>();

  private final FileChannel channel;
  private final Object identity;
  private boolean isClosed; // guarded by HELD

  private LockedFile(FileChannel channel, Object identity) {
    this.channel = channel;
    this.identity = identity;
  }

  /**
   * Opens and locks a file. A new file is private, as with {@link PrivateFiles#open}.
   *
   * @param options must include {@code WRITE}
   * @return empty if the file is locked, or if its last holder has just moved it
   */
  public static Optional<LockedFile> tryOpen(Path path, OpenOption... options) throws IOException {
    synchronized (HELD) {
      Optional<Object> before = FileStatus.identity(path);
      if (before.filter(HELD::contains).isPresent()) {
        return Optional.empty();
      }
      FileChannel channel = PrivateFiles.open(path, options);
      Optional<Object> locked = Optional.empty();
      try {
        if (tryLock(channel, path)) {
          locked = FileStatus.identity(path).filter(now -> before.orElse(now).equals(now));
        }
      } finally {
        if (locked.isEmpty()) {
          channel.close();
        }
      }
      locked.ifPresent(HELD::add);
      return locked.map(identity -> new LockedFile(channel, identity));
    }
  }

  private static boolean tryLock(FileChannel channel, Path path) throws IOException {
    try {
      return FileSupport.tryLock(channel, path, false) != null;
    } catch (OverlappingFileLockException lockedWithoutThisClass) {
      return false;
    }
  }

  /** The open file. Close this object instead of the channel. */
  public FileChannel channel() {
    return channel;
  }

  /** Whether the path leads to this file, which it does not after a deletion or replacement. */
  public boolean isAt(Path path) throws IOException {
    return FileStatus.identity(path).filter(identity::equals).isPresent();
  }

  @Override
  public void close() throws IOException {
    synchronized (HELD) {
      if (!isClosed) {
        isClosed = true;
        HELD.remove(identity);
        channel.close();
      }
    }
  }
}
