package io.herald.node.nsqd;

import java.io.Closeable;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The lock that nsqd holds on its directory, with flock(2). While Herald has it, nsqd cannot start
 * there. The JDK has only fcntl(2) locks, which conflict with it on macOS but not on Linux. A shell
 * therefore holds the lock if the {@code flock} command is installed, and exits with this process.
 */
final class NsqdLock {
  /** Ignores the signals to Herald's process group, so that the lock outlasts the shutdown. */
  private static final String HOLD =
      "trap '' HUP INT TERM; exec 9<\"$0\"; flock -n 9 || exit; echo; read -r line";

  private static final int LOCKED = 1;

  private NsqdLock() {}

  /** Takes the lock; empty if another process has it. */
  static Optional<Closeable> take(Path directory) throws IOException {
    Process shell =
        new ProcessBuilder("/bin/sh", "-c", HOLD, directory.toAbsolutePath().toString())
            .redirectError(Redirect.DISCARD)
            .start();
    Closeable release =
        () -> {
          shell.getOutputStream().close();
          shell.onExit().join();
        };
    if (shell.getInputStream().read() == '\n') {
      return Optional.of(release);
    }
    release.close();
    return shell.exitValue() == LOCKED ? Optional.empty() : withJdk(directory);
  }

  /** The lock is shared, because a directory cannot be opened for writing. */
  private static Optional<Closeable> withJdk(Path directory) throws IOException {
    FileChannel channel = FileChannel.open(directory);
    try {
      if (channel.tryLock(0, Long.MAX_VALUE, true) != null) {
        return Optional.of(channel);
      }
    } catch (OverlappingFileLockException heldByThisProcess) {
      // That counts as locked, too.
    }
    channel.close();
    return Optional.empty();
  }
}
