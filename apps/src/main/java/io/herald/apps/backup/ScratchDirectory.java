package io.herald.apps.backup;

import io.herald.common.file.FileStatus;
import io.herald.common.file.PrivateFiles;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.PrivateDirectory;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** A temporary directory that only this user can read. It is also deleted after a signal. */
final class ScratchDirectory implements AutoCloseable {
  private final Path path;
  private final PrintStream err;
  private final Thread atExit = new Thread(this::delete, "herald-scratch-deletion");
  private int directories;

  ScratchDirectory(PrintStream err) throws IOException {
    this.path = Files.createTempDirectory(PrivateFiles.temporaryDirectory(), "herald-restore-");
    this.err = err;
    Runtime.getRuntime().addShutdownHook(atExit);
  }

  Path path() {
    return path;
  }

  Path newDirectory() throws IOException {
    return Files.createDirectory(path.resolve(Integer.toString(++directories)));
  }

  private synchronized void delete() {
    Path moved = path.resolveSibling(path.getFileName() + ".deleted");
    try {
      if (FileStatus.isDirectory(path)) {
        Files.move(path, moved);
        try {
          Files.createFile(path); // after a signal, a writer would create the directory again
        } finally {
          PrivateDirectory.delete(moved);
          PrivateDirectory.delete(path);
        }
      }
    } catch (IOException failure) {
      err.printf("warning: cannot delete %s*: %s%n", path, FileErrors.describe(failure));
    }
  }

  @Override
  public void close() {
    delete();
    removeHook(atExit);
  }

  static void removeHook(Thread hook) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException exiting) {
      // A signal has already started the hook.
    }
  }
}
