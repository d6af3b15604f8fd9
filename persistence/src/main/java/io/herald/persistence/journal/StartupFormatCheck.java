package io.herald.persistence.journal;

import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import io.herald.common.format.LaterFormatException;
import java.io.IOException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the versions of a data directory's files before anything is changed, because startup
 * overwrites or deletes many of them. The files of each log are too many, and are checked when they
 * are read.
 */
final class StartupFormatCheck {
  private static final Logger LOG = LoggerFactory.getLogger(StartupFormatCheck.class);

  private static final Set<String> CHECKED_ON_USE = Set.of("journal", "snapshots");

  /** Herald never reads the files with these suffixes. */
  private static final Set<String> UNREAD = Set.of(".tmp", ".new", ".gone", ".old");

  private StartupFormatCheck() {}

  /**
   * Checks the files with these names, and everything below them. The lock file must not be among
   * them, because closing it would release the lock.
   */
  static void run(Path directory, Stream<String> names) throws LaterFormatException {
    for (String name : names.filter(each -> !CHECKED_ON_USE.contains(each)).sorted().toList()) {
      check(directory.resolve(name), name.equals("trash"));
    }
  }

  private static void check(Path path, boolean isTrash) throws LaterFormatException {
    try {
      if (UNREAD.stream().anyMatch(path.toString()::endsWith)) {
        return;
      } else if (FileStatus.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
        checkFile(path, isTrash);
      } else if (FileStatus.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
        for (Path child : FileStatus.list(path)) {
          check(child, isTrash);
        }
      }
    } catch (LaterFormatException later) {
      throw later;
    } catch (IOException unreadable) { // the file's reader decides whether the node can do without
      LOG.debug("Cannot check the version of {}", path, unreadable);
    }
  }

  private static void checkFile(Path path, boolean isTrash) throws IOException {
    if (isTrash && !path.endsWith(Trash.INTENT)) {
      return; // already deleted
    } else if (path.toString().endsWith(".json")) {
      var unused = FileFormat.readJson(path);
    } else if (path.toString().endsWith(CommitLog.SUFFIX)) {
      try (Storage.File file = Storage.Disk.openToRead(path)) {
        var unused = new CommitLog.Reader(file);
      }
    } else {
      FileFormat.check(path);
    }
  }
}
